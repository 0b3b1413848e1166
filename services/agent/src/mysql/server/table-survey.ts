// Finds the tables that replicate badly. With many tables that takes long, so it runs rarely, and no look waits for it.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import * as v from 'valibot';
import { now } from '../../io/waiting.ts';
import { type SqlSession, Text } from './sql-session.ts';

const surveyEvery: Duration = 600_000;

/** While there is a warning, or no result. */
const retryEvery: Duration = 30_000;

const UNSAFE = `select concat(table_schema, '.', table_name) name from information_schema.tables
  where engine in ('MEMORY', 'MyISAM', 'Aria')
    and table_schema not in ('mysql', 'sys', 'information_schema', 'performance_schema') limit 4`;

export class TableSurvey {
  readonly #open: () => Promise<SqlSession>;
  readonly #log: (text: string) => void;
  #dueAt = Number.NEGATIVE_INFINITY;
  /** Some tables that are not InnoDB. */
  unsafe: readonly string[] = [];

  constructor(open: () => Promise<SqlSession>, log: (text: string) => void) {
    this.#open = open;
    this.#log = log;
  }

  /** Resolves when the survey has ended, or at once if none is due. It never rejects. */
  async refresh(): Promise<void> {
    if (now() < this.#dueAt) return;
    this.#dueAt = now() + surveyEvery;
    try {
      const session = await this.#open();
      const rows = await session.use(() =>
        session.rows(UNSAFE, v.object({ name: Text }), surveyEvery),
      );
      this.unsafe = rows.map(({ name }) => name);
      if (this.unsafe.length > 0) this.#dueAt = now() + retryEvery;
    } catch (error) {
      this.#dueAt = now() + retryEvery;
      this.#log(`cannot list the tables that are not InnoDB: ${messageOf(error)}`);
    }
  }
}
