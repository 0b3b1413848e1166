// The decisions for Redis. Its writes wait for no replica, so it has rule tables of its own. The first rule that
// applies decides.
import type { Duration, Instant } from '@koi/lib/base/time';
import type { Decision, Decisions } from '../../core/decisions.ts';
import { callFactsOf, withOutcome } from '../../core/facts/call-memory.ts';
import type { Invocation } from '../../core/facts/invocation.ts';
import type { End } from '../../core/facts/move.ts';
import { replicaChecks } from '../../core/rules/replica-checks.ts';
import { end } from '../../core/rules/rule-moves.ts';
import { firstRule, type Tables } from '../../core/rules/rule-table.ts';
import { inSyncOf } from '../../core/stored/stored-value.ts';
import { redisChecksOf } from './checks.ts';
import { REDIS_PROMOTE_RULES } from './promote-rules.ts';
import { redisReplicaStateOf } from './read-replica-rules.ts';
import { failedBeforeLinkOf, keyDifferenceOf } from './replica-differences.ts';
import { hasUnreportedStandby, samplesOf } from './replica-lag.ts';
import { REDIS_MASTER_CHANGED_RULES } from './replica-rules.ts';
import { dataAndPositionOf, estimateTakeover, progressOf } from './reports.ts';
import { fullerHostAfter } from './restarted-data.ts';
import type { RedisMemory, RedisSituation, SteadyValue } from './situation.ts';
import type { RedisSnapshot } from './snapshot.ts';
import { REDIS_START_RULES } from './start-rules.ts';
import { REDIS_STATUS_RULES } from './status-rules.ts';
import type { RedisFindings, RedisStep } from './step.ts';
import { REDIS_DEMOTE_RULES, REDIS_FAILED_RULES, REDIS_STOP_RULES } from './stop-rules.ts';
import { laggardsAfter, REDIS_BEFORE_DEMOTE_RULES } from './switchover-rules.ts';
import { redisValueIn } from './value.ts';

const TABLES: Tables<RedisSituation, RedisStep> = {
  start: REDIS_START_RULES,
  status: REDIS_STATUS_RULES,
  'master-changed': REDIS_MASTER_CHANGED_RULES,
  promote: REDIS_PROMOTE_RULES,
  'before-demote': REDIS_BEFORE_DEMOTE_RULES,
  demote: REDIS_DEMOTE_RULES,
  stop: REDIS_STOP_RULES,
  failed: REDIS_FAILED_RULES,
};

/** The time between two statuses of a settled server. The agent asks for one as soon as something changes. */
const IDLE_STATUS_INTERVAL: Duration = 10_000;

/** The changes that need a restart, for each state of the password. */
const PENDING = {
  given: [],
  new: ['the new password'],
  both: ['the removal of the old password'],
} as const;

/** Returns the value with the time since which it has not changed. */
function steady(before: SteadyValue | undefined, value: bigint, now: Instant): SteadyValue {
  return before?.value === value ? before : { value, since: now };
}

/**
 * Chooses the next move of a call for Redis, by the first rule of the action's table that applies. Returns the move,
 * the rule's name and the updated memory.
 */
export function decideRedis(
  snapshot: RedisSnapshot,
  invocation: Invocation,
  before: RedisMemory,
  now: Instant,
): Decision<RedisStep, RedisMemory> {
  const answer = snapshot.server.kind === 'answering' ? snapshot.server : undefined;
  const memory = {
    ...before,
    silentSince: snapshot.server.kind === 'silent' ? (before.silentSince ?? now) : undefined,
    savedAt: before.outcomes.at(-1)?.step.kind === 'save' ? now : before.savedAt,
    keyDifference: keyDifferenceOf(snapshot, before.keyDifference),
    failedBeforeLink: failedBeforeLinkOf(snapshot, before.failedBeforeLink),
    keyAccesses: answer && steady(before.keyAccesses, answer.keyAccesses, now),
    stuckOffset:
      answer?.isLinked && answer.unapplied > 0n && answer.hasBlockedClients
        ? steady(before.stuckOffset, answer.offset, now)
        : undefined,
    samples: samplesOf(snapshot, before.samples, now),
    unreportedSince: hasUnreportedStandby(snapshot, invocation)
      ? (before.unreportedSince ?? now)
      : undefined,
    laggards: laggardsAfter(invocation, before, now),
  };
  const situation: RedisSituation = {
    ...snapshot,
    ...callFactsOf(invocation, memory, now),
    clusterValue: redisValueIn(invocation.value),
    inSync: inSyncOf(invocation),
  };
  const { rule, move } = firstRule(TABLES[invocation.action] ?? [], situation);
  const endsStatus = move.kind === 'end' && invocation.action === 'status';
  return {
    rule,
    move: endsStatus ? endOfStatus(situation, move) : move,
    memory: { ...memory, fuller: fullerHostAfter(situation) },
  };
}

/** Adds what every status reports, whichever rule has ended it. */
function endOfStatus(situation: RedisSituation, { ending, say, reports }: End): End {
  const { server, password, invocation, now } = situation;
  const readReplica = redisReplicaStateOf(situation);
  const common = {
    ...reports,
    ...(readReplica && { readReplica }),
    checks: [
      ...(situation.diskChecks ?? []),
      ...redisChecksOf(situation),
      ...replicaChecks(invocation, now),
    ],
  };
  if (server.kind !== 'answering') return end(ending, say, common);
  const answered = { ...situation, server };
  const isSettled =
    server.refusal === undefined && (server.source === undefined || server.isLinked);
  const lines = [server.refusal && `the server refuses writes: ${server.refusal}`, say];
  return end(ending, lines.filter(Boolean).join('\n') || undefined, {
    ...common,
    ...progressOf(answered),
    data: dataAndPositionOf(answered).data,
    pending: [...PENDING[password], ...situation.pending],
    checks: [...common.checks, ...situation.warnings],
    ...(ending === 'standby' && { takeover: estimateTakeover(server) }),
    ...(isSettled && { rest: IDLE_STATUS_INTERVAL }),
  });
}

export const REDIS_DECISIONS: Decisions<RedisSnapshot, RedisStep, RedisFindings, RedisMemory> = {
  tables: TABLES,
  noMemory: {
    startedAt: 0,
    outcomes: [],
    silentSince: undefined,
    savedAt: undefined,
    keyDifference: undefined,
    failedBeforeLink: 0n,
    keyAccesses: undefined,
    stuckOffset: undefined,
    samples: [],
    unreportedSince: undefined,
    fuller: undefined,
    laggards: undefined,
  },
  decide: decideRedis,
  withOutcome,
  hasServer: ({ server }) => server.kind !== 'stopped',
  mayTakeWrites: ({ server, promotion }, { epoch }) =>
    promotion?.epoch === epoch &&
    (server.kind === 'answering' ? server.source === undefined : server.kind === 'silent'),
  hasJob: () => false,
  isReported: ({ kind }) => kind === 'correct' || kind === 'give-password',
};
