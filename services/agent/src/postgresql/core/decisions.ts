// The decisions for PostgreSQL: its own rules among the common ones. In each table the first rule that applies decides.
import type { Instant } from '@koi/lib/base/time';
import type { Decisions } from '../../core/decisions.ts';
import { withOutcome } from '../../core/facts/call-memory.ts';
import { ofServer, type Tables } from '../../core/rules/rule-table.ts';
import { decisionsBy } from '../../core/synchronous/decide.ts';
import type { CommonMemory } from '../../core/synchronous/facts/agent-memory.ts';
import type { Dbms } from '../../core/synchronous/facts/dbms.ts';
import type { Findings } from '../../core/synchronous/facts/step.ts';
import {
  FOLLOW_A_RESUMED_PRIMARY,
  FOLLOW_RULES,
} from '../../core/synchronous/rules/follow-rules.ts';
import { PRIMARY_RULES } from '../../core/synchronous/rules/primary-rules.ts';
import {
  CONTINUE_THE_PROMOTION,
  ELIGIBILITY_RULES,
  LEAVE_THE_SOURCE,
  NO_ANSWER,
  PREPARING_RULES,
  PROMOTE,
  PROMOTING_RULES,
  PROMOTION_UNDER_WAY,
  SAME_DATABASE,
} from '../../core/synchronous/rules/promote-rules.ts';
import { checksOf } from '../../core/synchronous/rules/readiness.ts';
import {
  INSPECT_THE_HOST,
  START_FAILED,
  START_RULES,
} from '../../core/synchronous/rules/start-rules.ts';
import {
  LEAVE_THE_REST,
  MASTER_CHANGED_RULES,
  SILENT_PRIMARY_RULES,
  SILENT_STANDBY,
  STATUS_RULES,
} from '../../core/synchronous/rules/status-rules.ts';
import { DEMOTE_RULES, FAILED_RULES, STOP_RULES } from '../../core/synchronous/rules/stop-rules.ts';
import { BEFORE_DEMOTE_RULES } from '../../core/synchronous/rules/switchover-rules.ts';
import { HOUSEKEEPING } from './chore-rules.ts';
import { FOLLOW_AFTER_A_SHUTDOWN, LET_THE_NEXT_PRIMARY_GO_FIRST } from './handover-rules.ts';
import { HELD_AT_PROMOTE, HELD_AT_START, HELD_AT_STATUS } from './hold-rules.ts';
import {
  CONTINUE_ALONE,
  FETCH_LACKED_WAL,
  FOLLOW_AFTER_A_REWIND,
  REPLAY_FIRST,
  RESTART_A_DEAD_RECOVERY,
  SESSIONLESS_FOLLOW_RULES,
  SESSIONLESS_RULES,
  withoutSession,
} from './sessionless-rules.ts';
import type {
  PostgresRule,
  PostgresSilent,
  PostgresSituation,
  PostgresSnapshot,
  PostgresStandby,
  PostgresStep,
} from './situation.ts';
import { POSTGRES_STANDBY_RULES } from './standby-rules.ts';

const POSTGRESQL: Dbms = {
  offsetUnit: 'bytes',
  usualReplay: { bytes: 50e6 },
  promotionTime: 200,
  inSyncMax: Number.POSITIVE_INFINITY,
  numbersByEpoch: false,
  stepsAwaitReplay: false,
  housekeeping: HOUSEKEEPING,
  keepsOutdated: true,
  historyName: 'timeline',
  logName: 'WAL',
  keepingSetting: 'wal_keep_size',
  adoption: 'If pg_upgrade created them, run: koi-setup upgrade-postgresql VERSION --adopt',
};

function ofSilent(...rules: readonly PostgresRule<PostgresSilent>[]): readonly PostgresRule[] {
  return ofServer('silent', rules);
}

function ofStandby(...rules: readonly PostgresRule<PostgresStandby>[]): readonly PostgresRule[] {
  return ofServer('standby', rules);
}

const TABLES: Tables<PostgresSituation, PostgresStep> = {
  start: [
    START_FAILED,
    LET_THE_NEXT_PRIMARY_GO_FIRST,
    INSPECT_THE_HOST,
    HELD_AT_START,
    ...START_RULES,
  ],
  status: [
    PROMOTION_UNDER_WAY,
    HELD_AT_STATUS,
    ...STATUS_RULES,
    RESTART_A_DEAD_RECOVERY,
    ...withoutSession(SESSIONLESS_RULES),
    ...ofSilent(
      FOLLOW_AFTER_A_REWIND,
      FETCH_LACKED_WAL,
      SILENT_STANDBY,
      CONTINUE_ALONE,
      ...SILENT_PRIMARY_RULES,
    ),
    ...ofServer('primary', PRIMARY_RULES),
    ...ofStandby(...POSTGRES_STANDBY_RULES),
  ],
  'master-changed': [
    ...MASTER_CHANGED_RULES,
    ...ofStandby(FOLLOW_A_RESUMED_PRIMARY, FOLLOW_AFTER_A_SHUTDOWN, ...FOLLOW_RULES),
    ...withoutSession(SESSIONLESS_FOLLOW_RULES),
    LEAVE_THE_REST,
  ],
  promote: [
    CONTINUE_THE_PROMOTION,
    ...PROMOTING_RULES,
    HELD_AT_PROMOTE,
    ...ELIGIBILITY_RULES,
    ...ofStandby(SAME_DATABASE, ...PREPARING_RULES, LEAVE_THE_SOURCE, PROMOTE),
    ...withoutSession([SAME_DATABASE, ...PREPARING_RULES, REPLAY_FIRST, LEAVE_THE_SOURCE, PROMOTE]),
    NO_ANSWER,
  ],
  'before-demote': BEFORE_DEMOTE_RULES,
  demote: DEMOTE_RULES,
  stop: STOP_RULES,
  failed: FAILED_RULES,
};

const COMMON = decisionsBy<PostgresSnapshot, PostgresStep>({
  dbms: POSTGRESQL,
  tables: TABLES,
  // The server that runs while the data are held is pg_upgrade's.
  checksOf: (situation) =>
    situation.data.hold && !situation.invocation.isPromoted ? [] : checksOf(situation),
});

interface PostgresMemory extends CommonMemory {
  readonly usesArchive: boolean;
}

/** If a standby turns to the archive or leaves it, the wait for its progress starts anew. */
function rememberArchive(
  { server }: PostgresSnapshot,
  memory: PostgresMemory,
  now: Instant,
): PostgresMemory {
  if (server.kind !== 'standby') return memory;
  const usesArchive = server.archive === 'used';
  if (usesArchive === memory.usesArchive) return memory;
  const following = memory.following && { ...memory.following, progressedAt: now };
  return { ...memory, usesArchive, following };
}

export const POSTGRES_DECISIONS: Decisions<
  PostgresSnapshot,
  PostgresStep,
  Findings,
  PostgresMemory
> = {
  ...COMMON,
  noMemory: { ...COMMON.noMemory, usesArchive: false },
  mayDoze: true,
  decide: (snapshot, invocation, before, now) => {
    const own = rememberArchive(snapshot, before, now);
    const decision = COMMON.decide(snapshot, invocation, own, now);
    return { ...decision, memory: { ...own, ...decision.memory } };
  },
  withOutcome,
  // Clients wait for the end of a hold.
  hasServer: (snapshot) => COMMON.hasServer(snapshot) || snapshot.data.hold !== undefined,
};
