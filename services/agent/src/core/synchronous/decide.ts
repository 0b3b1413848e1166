// One decision for a database with synchronous commits: from what the agent sees, what koi asks and what it remembers,
// to the next move.
import type { Instant } from '@koi/lib/base/time';
import type { Decision, Decisions } from '../decisions.ts';
import { callFactsOf, withOutcome } from '../facts/call-memory.ts';
import type { Check } from '../facts/check.ts';
import type { Invocation } from '../facts/invocation.ts';
import type { AnyStep, End } from '../facts/move.ts';
import { firstHostChecks } from '../rules/first-host.ts';
import { replicaChecks } from '../rules/replica-checks.ts';
import { firstRule, type Tables } from '../rules/rule-table.ts';
import { clusterIdentityIn, inSyncOf } from '../stored/stored-value.ts';
import { type CommonMemory, NO_MEMORY } from './facts/agent-memory.ts';
import { type Context, mayTakeWrites, type Situation } from './facts/agent-situation.ts';
import type { Dbms } from './facts/dbms.ts';
import type { CommonSnapshot } from './facts/snapshot.ts';
import type { Findings } from './facts/step.ts';
import { replicaStateOf } from './rules/replica-state.ts';
import { rememberProgress } from './rules/replication-progress.ts';

/** What a database contributes. Its tables put its own rules among the common ones. */
interface Rulebook<Snapshot, Step extends AnyStep> {
  readonly dbms: Dbms;
  readonly tables: Tables<Snapshot & Context, Step>;
  readonly checksOf: (situation: Snapshot & Context) => readonly Check[];
}

/**
 * Builds the `Decisions` that the agent's loop needs from the rule tables and checks of a database with synchronous
 * commits.
 */
export function decisionsBy<Snapshot extends CommonSnapshot, Step extends AnyStep>(
  rulebook: Rulebook<Snapshot, Step>,
): Decisions<Snapshot, Step, Findings, CommonMemory> {
  return {
    tables: rulebook.tables,
    noMemory: NO_MEMORY,
    decide: (snapshot, invocation, memory, now) =>
      decide(rulebook, snapshot, invocation, memory, now),
    withOutcome,
    hasServer: ({ server, data }) => server.kind !== 'stopped' && data.mark.state !== 'none',
    mayTakeWrites,
    hasJob: ({ repair }) => repair !== undefined,
    isReported: ({ kind }) => kind === 'chore' || kind === 'set-confirmers',
  };
}

/** Updates the memory from the snapshot, and returns the move of the action's first rule that applies. */
function decide<Snapshot extends CommonSnapshot, Step extends AnyStep>(
  { dbms, tables, checksOf }: Rulebook<Snapshot, Step>,
  snapshot: Snapshot,
  invocation: Invocation,
  before: CommonMemory,
  now: Instant,
): Decision<Step, CommonMemory> {
  const context: Context = {
    ...callFactsOf(invocation, before, now),
    dbms,
    clusterIdentity: clusterIdentityIn(invocation.value),
    inSync: inSyncOf(invocation),
  };
  const memory = rememberProgress({ ...snapshot, ...context });
  const situation = { ...snapshot, ...context, memory };
  const { rule, move } = firstRule(tables[invocation.action] ?? [], situation);
  if (move.kind !== 'end' || invocation.action !== 'status') return { rule, move, memory };
  const status = endOfStatus(situation, move, checksOf(situation));
  return { rule, move: status, memory: { ...memory, said: move.say } };
}

/** Adds what every status reports, whichever rule has ended it. */
function endOfStatus(
  situation: Situation,
  { ending, say, reports }: End,
  checks: readonly Check[],
): End {
  const { data, repair, invocation, memory } = situation;
  // D8: koi need not wait for a host without usable data. A directory without its file system is not empty for good.
  const isEmpty = !data.isThere && data.mark.state === 'none' && data.absence === undefined;
  const hasNothing = invocation.isSealing && (isEmpty || data.mark.state === 'broken');
  const readReplica = replicaStateOf(situation, reports);
  const isNews = ending === 'failed' || say !== memory.said;
  return {
    kind: 'end',
    ending,
    ...(say !== undefined && isNews && { say }),
    reports: {
      ...reports,
      ...(hasNothing && { position: '0' }),
      ...(repair && { progress: repair }),
      ...(readReplica && { readReplica }),
      checks: [
        ...checks,
        ...firstHostChecks(invocation, situation.now),
        ...replicaChecks(invocation, situation.now),
        ...(reports?.checks ?? []),
      ],
    },
  };
}
