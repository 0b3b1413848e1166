// Finds the tables that are not InnoDB. With many tables that takes long, so it runs rarely, and no look waits for it.
import type { Duration } from '@koi/lib/base/time';
import * as v from 'valibot';
import { RepeatedProbe } from '../../io/repeated-probe.ts';
import { type MysqlSession, Text } from './mysql-session.ts';

const surveyEvery: Duration = 600_000;

/** While there is a warning. */
const retryEvery: Duration = 30_000;

const OF_USERS = "table_schema not in ('mysql', 'sys', 'information_schema', 'performance_schema')";

const UNSAFE = `select concat(table_schema, '.', table_name) name from information_schema.tables
  where engine in ('MEMORY', 'MyISAM', 'Aria') and ${OF_USERS} limit 4`;

export class TableSurvey {
  readonly #probe: RepeatedProbe;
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

  refresh(): void {
    void this.#probe.refresh(this.unsafe.length > 0 ? retryEvery : surveyEvery);
  }

  async #survey(session: MysqlSession): Promise<void> {
    const rows = await session.rows(UNSAFE, v.object({ name: Text }), surveyEvery);
    this.unsafe = rows.map(({ name }) => name);
  }
}
