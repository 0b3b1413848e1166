// Finds the tables that are not InnoDB.
import type { Duration } from '@koi/lib/base/time';
import * as v from 'valibot';
import { RepeatedProbe } from '../../io/repeated-probe.ts';
import { now } from '../../io/waiting.ts';
import { literal, type MysqlSession, Text } from './session.ts';

const SURVEY_EVERY: Duration = 600_000;

/** The interval of the survey while it finds such tables, and so fails a check. */
const RETRY_EVERY: Duration = 30_000;

/** After a table has been created or altered, the pause is this multiple of the survey's duration, or the minimum. */
const AFTER_A_CHANGE = { factor: 50, min: 2_000 };

/** The number of surveys after such a change. The server counts a statement at its start, so one may be too early. */
const ROUNDS = 2;

const OF_USERS = "table_schema not in ('mysql', 'sys', 'information_schema', 'performance_schema')";

/** These engines store rows, and have no transactions. */
const IS_UNSAFE = "engine in ('MEMORY', 'MyISAM', 'Aria', 'CSV', 'ARCHIVE')";

/** Returns up to four users' tables that match an SQL condition, as SCHEMA.TABLE. */
async function someTables(session: MysqlSession, condition: string, limit?: Duration) {
  const query = `select concat(table_schema, '.', table_name) name from information_schema.tables
    where ${condition} and ${OF_USERS} limit 4`;
  return (await session.rows(query, v.object({ name: Text }), limit)).map(({ name }) => name);
}

/**
 * Returns the names of up to four tables whose rows MySQL's clone plugin would leave out, since they are not InnoDB. A
 * locked table counts, because its number of rows is unknown.
 */
export async function unclonedTablesOf(session: MysqlSession): Promise<readonly string[]> {
  await session.run('set information_schema_stats_expiry = 0');
  const hasRows = `if(${IS_UNSAFE} and engine <> 'MEMORY', ifnull(table_rows, 1), 0) > 0`;
  return await someTables(session, hasRows, SURVEY_EVERY);
}

/** Returns the name of a non-transactional table that a statement is using now, or undefined if there is none. */
export async function unsafeTableInUse(session: MysqlSession): Promise<string | undefined> {
  const Open = v.object({ Database: Text, Table: Text });
  for (const one of await session.rows('show open tables where In_use > 0', Open)) {
    // Only with both names does MariaDB not read all definitions.
    const isNamed = `table_schema = ${literal(one.Database)} and table_name = ${literal(one.Table)}`;
    const [name] = await someTables(session, `${isNamed} and ${IS_UNSAFE}`);
    if (name !== undefined) return name;
  }
  return undefined;
}

/**
 * Looks for non-transactional tables in the background. With many tables that takes long, so it runs rarely, and no
 * observation waits for it.
 */
export class TableSurvey {
  readonly #probe: RepeatedProbe;
  #tableChanges = '';
  #roundsDue = 0;
  #duration: Duration = 0;
  /** Some tables that are not InnoDB. */
  unsafe: readonly string[] = [];

  constructor(open: () => Promise<MysqlSession>, log: (text: string) => void) {
    this.#probe = new RepeatedProbe(
      async () => (await open()).use((session) => this.#survey(session)),
      () => {
        const why = this.#probe.result?.failure?.why;
        if (why !== undefined) log(`cannot list the tables that are not InnoDB: ${why}`);
      },
    );
  }

  /** `tableChanges` is a text that changes with each statement that defines a table. */
  refresh(tableChanges = this.#tableChanges): void {
    if (tableChanges !== this.#tableChanges) this.#roundsDue = ROUNDS;
    this.#tableChanges = tableChanges;
    const usual = this.unsafe.length > 0 ? RETRY_EVERY : SURVEY_EVERY;
    const soon = Math.max(AFTER_A_CHANGE.min, AFTER_A_CHANGE.factor * this.#duration);
    void this.#probe.refresh(this.#roundsDue > 0 ? Math.min(soon, usual) : usual);
  }

  async #survey(session: MysqlSession): Promise<void> {
    const start = now();
    this.#roundsDue -= 1;
    this.unsafe = await someTables(session, IS_UNSAFE, SURVEY_EVERY);
    this.#duration = now() - start;
  }
}
