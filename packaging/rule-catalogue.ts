// All tables of rules that the database agents have, for the page of the rules and the test that each rule decides.
import type { NamedRule } from '../services/agent/src/core/rules/rule-table.ts';
import { DRBD_DECISIONS } from '../services/agent/src/drbd/core/decisions.ts';
import { FILES_DECISIONS } from '../services/agent/src/files/core/decisions.ts';
import { MYSQL_DECISIONS } from '../services/agent/src/mysql/core/decisions.ts';
import { JOINING_RULES } from '../services/agent/src/mysql/core/joining-rules.ts';
import {
  FIRST_PRIMARY_RULES,
  PROMOTION_RULES,
} from '../services/agent/src/mysql/core/promote-rules.ts';
import { STANDBY_FATE_RULES } from '../services/agent/src/mysql/core/standby-fate-rules.ts';
import { POOLER_DECISIONS } from '../services/agent/src/pgbouncer/core/decisions.ts';
import { BACKUP_RULES } from '../services/agent/src/postgresql/core/backup-rules.ts';
import { POSTGRES_DECISIONS } from '../services/agent/src/postgresql/core/decisions.ts';
import { OLD_DATA_RULES } from '../services/agent/src/postgresql/core/old-data-rules.ts';
import { REPAIR_RULES } from '../services/agent/src/postgresql/core/repair-rules.ts';
import { SLOT_RULES } from '../services/agent/src/postgresql/core/slot-rules.ts';
import { REDIS_DECISIONS } from '../services/agent/src/redis/core/decisions.ts';

export interface ListedRule extends NamedRule<never, unknown> {
  /** The only kind of server to which the rule applies; absent if it applies to all. */
  readonly server?: string;
}

/** A database's rule tables, by the name of an action, or of a choice within a step or a repair. */
type RuleTables = Readonly<Record<string, readonly ListedRule[]>>;

export const RULE_CATALOGUE: Readonly<Record<string, RuleTables>> = {
  PostgreSQL: {
    ...POSTGRES_DECISIONS.tables,
    'rewind or copy': REPAIR_RULES,
    'old data at a copy': OLD_DATA_RULES,
    'a restored backup': BACKUP_RULES,
    'replication slots': SLOT_RULES,
  },
  'MariaDB and MySQL': {
    ...MYSQL_DECISIONS.tables,
    'the first primary': FIRST_PRIMARY_RULES,
    'the relay log at a promotion': PROMOTION_RULES,
    'follow or copy': STANDBY_FATE_RULES,
    'data from before koi': JOINING_RULES,
  },
  Redis: REDIS_DECISIONS.tables,
  PgBouncer: POOLER_DECISIONS.tables,
  Files: FILES_DECISIONS.tables,
  DRBD: DRBD_DECISIONS.tables,
};
