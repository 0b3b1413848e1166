// The decisions for PgBouncer. A fault of the pooler only fails a check: a failed script would take the database of
// its host down, too, and the same wrong file on all hosts would leave none.
import type { Duration, Instant } from '@koi/lib/base/time';
import type { Decisions } from '../../core/decisions.ts';
import {
  type CallFacts,
  type CallMemory,
  callFactsOf,
  type Outcome,
  withOutcome,
} from '../../core/facts/call-memory.ts';
import type { Move } from '../../core/facts/move.ts';
import { differenceChecks } from '../../core/rules/differences.ts';
import { end, once, waitUpTo } from '../../core/rules/rule-moves.ts';
import { firstRule, type Rule, type Tables } from '../../core/rules/rule-table.ts';
import { inheritanceChecks } from '../../core/rules/turned-roles.ts';
import { poolerChecksOf, whyUnserved } from './checks.ts';
import { hostIn, poolerDifferences, poolerValueOf } from './differences.ts';
import type { Pool, PoolerSnapshot, PoolerStep } from './snapshot.ts';

export interface PoolerMemory extends CallMemory<Outcome<PoolerStep>> {
  /** Since when clients wait without any server. PgBouncer's own `maxwait` leaves out those that log in. */
  readonly unservedSince?: Instant | undefined;
}

type PoolerMove = Move<PoolerStep>;

type PoolerSituation = PoolerSnapshot & CallFacts<PoolerMemory>;

const START_EVERY: Duration = 3_000;

/** PgBouncer has one thread: if it does not answer koi, it serves nobody. */
const SILENCE_MAX: Duration = 10_000;

/** The time between two statuses. The agent asks for one earlier if something changes. */
const IDLE_STATUS_INTERVAL: Duration = 10_000;

/** The share of its time limit for which `before-switchover` waits. The rest is for reporting the open transactions. */
const DRAIN_SHARE = 0.9;

type PoolerRule = Rule<PoolerSituation, PoolerStep>;

const FOLLOW_THE_PRIMARY: PoolerRule = {
  name: 'follow-the-primary',
  about: 'If the primary is promoted, koi sends the clients there, and lets held ones continue.',
  move: follow,
};

/** The rules that `start` and `status` share: they keep PgBouncer running, configured and pointed at the primary. */
const UPKEEP: readonly PoolerRule[] = [
  {
    name: 'restart-a-silent-pooler',
    about: 'If PgBouncer has not answered for 10 s, koi kills it.',
    move: (situation) => {
      const { pooler, now } = situation;
      if (pooler.kind !== 'silent' || now - pooler.since < SILENCE_MAX) return undefined;
      const why = `PgBouncer is not responding, so koi is restarting it: ${pooler.why}`;
      return once(situation, { kind: 'kill-pooler' }, why);
    },
  },
  FOLLOW_THE_PRIMARY,
  {
    name: 'load-files',
    about: 'If its files have changed, koi checks and loads them, unless PgBouncer is silent.',
    move: (situation) =>
      situation.hasNewFiles && situation.pooler.kind !== 'silent'
        ? once(situation, { kind: 'load-files' })
        : undefined,
  },
  {
    name: 'start-pooler',
    about: 'If PgBouncer is down and has good files, koi starts it, at most every 3 s.',
    move: (situation) => {
      const { pooler, isConfigured, now } = situation;
      if (pooler.kind !== 'stopped' || !isConfigured) return undefined;
      const isDue = pooler.failedStart === undefined || now - pooler.failedStart.at >= START_EVERY;
      return isDue ? once(situation, { kind: 'start-pooler' }) : undefined;
    },
  },
];

const DONE: PoolerRule = {
  name: 'done',
  about: 'Then the call ends, and fails if one of its steps has.',
  move: endByOutcomes,
};

const NOTHING_TO_DO: PoolerRule = {
  name: 'nothing-to-do',
  about: 'The call succeeds.',
  move: () => end('ok'),
};

const TABLES: Tables<PoolerSituation, PoolerStep> = {
  start: [
    {
      name: 'begin',
      about: 'First koi notes that PgBouncer has to run.',
      move: (situation) => once(situation, { kind: 'begin' }),
    },
    ...UPKEEP,
    NOTHING_TO_DO,
  ],
  status: [
    {
      name: 'not-started',
      about: 'Before its start, the service is stopped.',
      move: ({ isWanted }) => (isWanted ? undefined : end('stopped')),
    },
    ...UPKEEP,
    {
      name: 'report',
      about:
        "Otherwise it reports its checks, and stores its configuration or compares it with the master's.",
      move: report,
    },
  ],
  'before-switchover': [
    {
      name: 'hold-clients',
      about: 'koi holds new queries, and waits for the end of open transactions.',
      move: drain,
    },
  ],
  'master-promoted': [FOLLOW_THE_PRIMARY, DONE],
  stop: [
    {
      name: 'stop',
      about: 'PgBouncer is stopped.',
      move: (situation) => once(situation, { kind: 'end' }),
    },
    DONE,
  ],
};

/**
 * Ends a status with the checks. The master stores a description of its configuration, and other hosts compare theirs
 * with it. A new master keeps its predecessor's description for as long as it would turn that host's clients away.
 */
function report(situation: PoolerSituation): PoolerMove {
  const { pending, memory, now, invocation, isConfigured, ini, users, differs } = situation;
  const checks = poolerChecksOf(situation, now - (memory.unservedSince ?? now), now);
  if (!isConfigured) return end('ok', undefined, { checks, pending, rest: IDLE_STATUS_INTERVAL });
  const { state, value } = invocation;
  if (state === 'master') {
    const from = hostIn(value) ?? invocation.host;
    const differences = from === invocation.host ? [] : poolerDifferences(ini, users, value);
    const inheritance = { from, differences: differences.filter(({ turnsAway }) => turnsAway) };
    const inherited = inheritanceChecks(inheritance, differs, now);
    const keep = inherited.length > 0 ? value : poolerValueOf(ini, users, invocation.host);
    return end('ok', undefined, {
      checks: [...checks, ...inherited],
      pending,
      rest: IDLE_STATUS_INTERVAL,
      ...(keep !== value && { keep }),
    });
  }
  const comparison = {
    differences: poolerDifferences(ini, users, value),
    madeAt: now,
    uncomparedFor: 0,
  };
  const compared =
    value === '' ? [] : differenceChecks(comparison, { differs, isReadReplica: false }, now);
  return end('ok', undefined, {
    checks: [...checks, ...compared],
    pending,
    rest: IDLE_STATUS_INTERVAL,
  });
}

/** Ends the call with the first failure of its steps, or with success. */
function endByOutcomes({ memory }: PoolerSituation): PoolerMove {
  const failure = memory.outcomes.find((one) => one.failure !== undefined)?.failure;
  return end(failure === undefined ? 'ok' : 'failed', failure);
}

/** Returns the move that points PgBouncer at the primary and ends a pause, or undefined if that is not due. */
function follow(situation: PoolerSituation): PoolerMove | undefined {
  const { pooler, primary, target, isPaused, isNewEpoch, memory } = situation;
  if (
    pooler.kind !== 'answering' ||
    primary === undefined ||
    (primary === target && !isPaused && !isNewEpoch)
  )
    return undefined;
  if (memory.outcomes.some(({ step }) => step.kind === 'point')) return undefined;
  // A server that shuts down closes its connections. Those that are left wait for a dead host.
  const left = primary === target || !isNewEpoch ? [] : pooler.pools.filter(({ busy }) => busy > 0);
  const stuck = [...new Set(left.map(({ database }) => database))];
  const dropped =
    stuck.length === 0
      ? ''
      : `, and disconnecting the clients of ${stuck.join(', ')} from ${target}`;
  return {
    kind: 'step',
    step: { kind: 'point', address: primary, stuck },
    say: `koi is sending clients to ${primary}${dropped}`,
  };
}

/** Returns the next move of `before-switchover`: pause PgBouncer, then wait for open transactions to end. */
function drain(situation: PoolerSituation): PoolerMove {
  const { pooler, invocation, isPaused } = situation;
  if (pooler.kind === 'stopped') return end('ok');
  if (pooler.kind === 'silent') return end('failed', `PgBouncer is not responding: ${pooler.why}`);
  const pause = once(situation, { kind: 'pause' });
  if (pause !== undefined) return pause;
  // A client in session mode keeps its server even while it is idle, so waiting would only hold the others longer.
  const open = pooler.pools.filter(({ busy, isSessionMode }) => busy > 0 && !isSessionMode);
  if (open.length === 0 || !isPaused) return endByOutcomes(situation);
  return (
    waitUpTo(situation, DRAIN_SHARE * invocation.timeLimit) ?? end('failed', describeOpen(open))
  );
}

function describeOpen(pools: readonly Pool[]): string {
  const list = pools
    .map(({ busy, user, database }) => `${busy} of user ${user} in database ${database}`)
    .join(', ');
  const remedy = 'To give them more time, raise the timeout of before-switchover';
  return `the switchover will abort the transactions that are still open: ${list}. ${remedy}`;
}

export const POOLER_DECISIONS: Decisions<PoolerSnapshot, PoolerStep, object, PoolerMemory> = {
  tables: TABLES,
  noMemory: { startedAt: 0, outcomes: [] },
  decide: (snapshot, invocation, memory, now) => ({
    ...firstRule(TABLES[invocation.action] ?? [NOTHING_TO_DO], {
      ...snapshot,
      ...callFactsOf(invocation, memory, now),
    }),
    memory: {
      ...memory,
      unservedSince:
        whyUnserved(snapshot) === undefined ? undefined : (memory.unservedSince ?? now),
    },
  }),
  withOutcome,
  hasServer: ({ isWanted }) => isWanted,
  mayTakeWrites: () => false,
  hasJob: () => false,
  isReported: ({ kind }) => kind === 'start-pooler',
};
