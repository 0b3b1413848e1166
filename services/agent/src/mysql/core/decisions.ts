// The decisions for MariaDB and MySQL: their own rules among the common ones. The first rule that applies decides.
import { ofServer, type Tables } from '../../core/rules/rule-table.ts';
import { decisionsBy } from '../../core/synchronous/decide.ts';
import type { Situation } from '../../core/synchronous/facts/agent-situation.ts';
import type { Dbms } from '../../core/synchronous/facts/dbms.ts';
import type { CommonSnapshot, Standby } from '../../core/synchronous/facts/snapshot.ts';
import {
  FOLLOW_A_RESUMED_PRIMARY,
  FOLLOW_RULES,
} from '../../core/synchronous/rules/follow-rules.ts';
import { PRIMARY_RULES } from '../../core/synchronous/rules/primary-rules.ts';
import {
  ELIGIBILITY_RULES,
  LEAVE_THE_SOURCE,
  NO_ANSWER,
  PREPARING_RULES,
  PROMOTE,
  PROMOTING_RULES,
  SAME_DATABASE,
} from '../../core/synchronous/rules/promote-rules.ts';
import { checksOf } from '../../core/synchronous/rules/readiness.ts';
import {
  COMPARE_AGAIN,
  COUNT_THE_COPY,
  copyForRemovedLog,
  END_A_PAUSE,
  findOutWhyLost,
  REWIND_CHANGES_BY_HAND,
  SEALING_RULES,
  STAND_BY_RULES,
  WAIT_FOR_THE_CONNECTION,
} from '../../core/synchronous/rules/standby-rules.ts';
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
import {
  DEMOTE_IN_PLACE,
  FETCH_WHAT_A_POWER_CUT_TOOK,
  type MysqlRule,
  type MysqlStep,
  UNBLOCK_BEFORE_FOLLOWING,
  UNBLOCK_BEFORE_THE_PROMOTION,
} from './rules.ts';

const MYSQL_FAMILY: Dbms = {
  offsetUnit: 'transactions',
  usualReplay: { transactions: 1_000, bytes: 10e6 },
  promotionTime: 200,
  inSyncMax: 3,
  numbersByEpoch: true,
  stepsAwaitReplay: true,
  housekeeping: HOUSEKEEPING,
  promotionEndsSessions: true,
  historyName: 'history',
  logName: 'a binary log',
  keepingSetting: 'binlog_expire_logs_seconds',
};

function ofStandby(...rules: readonly MysqlRule<Standby>[]): readonly MysqlRule[] {
  return ofServer('standby', rules);
}

const TABLES: Tables<Situation, MysqlStep> = {
  start: [START_FAILED, INSPECT_THE_HOST, ...START_RULES],
  status: [
    ...STATUS_RULES,
    ...ofServer('silent', [SILENT_STANDBY, ...SILENT_PRIMARY_RULES]),
    ...ofServer('primary', PRIMARY_RULES),
    ...ofStandby(
      COUNT_THE_COPY,
      FETCH_WHAT_A_POWER_CUT_TOOK,
      END_A_PAUSE,
      ...SEALING_RULES,
      REWIND_CHANGES_BY_HAND,
      FOLLOW_A_RESUMED_PRIMARY,
      UNBLOCK_BEFORE_FOLLOWING,
      ...FOLLOW_RULES,
      WAIT_FOR_THE_CONNECTION,
      COMPARE_AGAIN,
      findOutWhyLost(copyForRemovedLog),
      ...STAND_BY_RULES,
    ),
  ],
  'master-changed': [
    ...MASTER_CHANGED_RULES,
    ...ofStandby(FOLLOW_A_RESUMED_PRIMARY, UNBLOCK_BEFORE_FOLLOWING, ...FOLLOW_RULES),
    LEAVE_THE_REST,
  ],
  promote: [
    ...PROMOTING_RULES,
    ...ELIGIBILITY_RULES,
    ...ofStandby(
      SAME_DATABASE,
      UNBLOCK_BEFORE_THE_PROMOTION,
      ...PREPARING_RULES,
      LEAVE_THE_SOURCE,
      PROMOTE,
    ),
    NO_ANSWER,
  ],
  'before-demote': BEFORE_DEMOTE_RULES,
  demote: [DEMOTE_IN_PLACE, ...DEMOTE_RULES],
  stop: STOP_RULES,
  failed: FAILED_RULES,
};

export const MYSQL_DECISIONS = decisionsBy<CommonSnapshot, MysqlStep>({
  dbms: MYSQL_FAMILY,
  tables: TABLES,
  checksOf,
});
