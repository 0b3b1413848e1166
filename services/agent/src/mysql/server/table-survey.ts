// Finds the tables that replicate badly. With many tables that takes long, so it runs rarely, and no look waits for it.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import * as v from 'valibot';
import { now } from '../../io/waiting.ts';
import { type SqlSession, Text } from './sql-session.ts';

const surveyEvery: Duration = 600_000;

/** While there is a warning, or no result. */
const retryEvery: Duration = 30_000;

const OF_USERS = "table_schema not in ('mysql', 'sys', 'information_schema', 'performance_schema')";

const UNSAFE = `select concat(table_schema, '.', table_name) name from information_schema.tables
  where engine in ('MEMORY', 'MyISAM', 'Aria') and ${OF_USERS} limit 4`;

/** A standby reads all of a table without an index for each changed row, and fails at a row that MEMORY has lost. */
const BAD_FOR_ROWS = `select table_name name from information_schema.tables
  where ${OF_USERS} and (engine = 'MEMORY' or table_rows > 1000 and (table_schema, table_name) not in
    (select table_schema, table_name from information_schema.statistics)) limit 1`;

export class TableSurvey {
  readonly #open: () => Promise<SqlSession>;
  readonly #log: (text: string) => void;
  #dueAt = Number.NEGATIVE_INFINITY;
  /** Some tables that are not InnoDB. */
  unsafe: readonly string[] = [];
  /** Whether `binlog_format = ROW` is known to harm no table. */
  suitsRows = false;

  constructor(open: () => Promise<SqlSession>, log: (text: string) => void) {
    this.#open = open;
    this.#log = log;
  }

  /** Resolves when the survey has ended, or at once if none is due. It never rejects. */
  async refresh(asksAboutRows: boolean, isPrimary: boolean): Promise<void> {
    const start = now();
    if (start < this.#dueAt || !(asksAboutRows || isPrimary)) return;
    this.#dueAt = start + surveyEvery;
    try {
      await (await this.#open()).use((session) => this.#survey(session, asksAboutRows));
      if (isPrimary && this.unsafe.length > 0) this.#dueAt = now() + retryEvery;
    } catch (error) {
      this.#dueAt = now() + retryEvery;
      this.#log(`cannot list the tables that replicate badly: ${messageOf(error)}`);
    }
  }

  /** The next refresh asks again. */
  forget(): void {
    this.#dueAt = Number.NEGATIVE_INFINITY;
  }

  async #survey(session: SqlSession, asksAboutRows: boolean): Promise<void> {
    const namesOf = async (query: string) =>
      (await session.rows(query, v.object({ name: Text }), surveyEvery)).map(({ name }) => name);
    this.unsafe = await namesOf(UNSAFE);
    if (asksAboutRows) this.suitsRows = (await namesOf(BAD_FOR_ROWS)).length === 0;
  }
}
