// Finds the primary's tables that its standbys lack. No server reports the writes of a session with `sql_log_bin = 0`.
// But if the session has created or replaced a table, the standbys lack that table. So the primary's agent compares the
// lists, in the background: they may be long.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import * as v from 'valibot';
import { becomesTrue, now } from '../io/waiting.ts';
import {
  compareTables,
  mayDefineTable,
  type TableIds,
  type TablePairs,
} from './core/missed-changes.ts';
import type { MysqlInstance } from './server/instance.ts';
import { connectionsOf, queryServerStatus } from './server/questions.ts';
import { type MysqlSession, Text } from './server/session.ts';

const PAUSE_MIN: Duration = 3_000;
const PAUSE_MAX: Duration = 600_000;
const LIST_MAX: Duration = 60_000;

/** The time that a standby gets to catch up. One that is further behind is compared the next time. */
const EXECUTION_MAX: Duration = 2_000;

/**
 * The number of comparisons after a change. The server counts a statement when it begins, so the first comparison may
 * come too early.
 */
const ROUNDS = 2;

export class TableWatch {
  readonly #instance: MysqlInstance;
  #circumstances = '';
  #roundsDue = 0;
  #last = { end: Number.NEGATIVE_INFINITY, duration: 0 };
  #isComparing = false;
  #failures = 0;
  /**
   * The tables that each of the last two comparisons has found missing. One comparison is not enough: a table may be
   * dropped and created again during it.
   */
  #missed: readonly [readonly string[], readonly string[]] = [[], []];
  readonly #pairs = new Map<string, TablePairs>();

  constructor(instance: MysqlInstance) {
    this.#instance = instance;
  }

  /** Discards all results. Called when the server is no longer the primary. */
  forget(): void {
    this.#circumstances = '';
    this.#missed = [[], []];
    this.#pairs.clear();
  }

  /**
   * Returns the tables that these standbys are known to lack, as "crm.customer on b". Starts a comparison if one is
   * due, but does not wait for it.
   */
  lacking(hosts: readonly string[], tableChanges: string): readonly string[] {
    const circumstances = `${tableChanges} ${hosts}`;
    if (circumstances !== this.#circumstances) this.#roundsDue = ROUNDS;
    this.#circumstances = circumstances;
    const [earlier, latest] = this.#missed;
    const isDue = this.#roundsDue > 0 || latest.length > 0;
    // With very many tables, the servers spend at most a fiftieth of their time on this.
    const pause = isDue ? Math.max(PAUSE_MIN, 50 * this.#last.duration) : PAUSE_MAX;
    if (hosts.length > 0 && !this.#isComparing && now() - this.#last.end >= pause) {
      // No table was created, so any other id comes from a rebuild.
      if (!isDue) this.#pairs.clear();
      void this.#compare(hosts);
    }
    const before = new Set(earlier);
    return latest.filter(
      (one) => before.has(one) && hosts.some((host) => one.endsWith(` on ${host}`)),
    );
  }

  async #compare(hosts: readonly string[]): Promise<void> {
    const instance = this.#instance;
    this.#isComparing = true;
    this.#roundsDue -= 1;
    this.#last.duration = 0;
    try {
      const missed = await (await instance.openLocal()).use((own) => this.#missedBy(hosts, own));
      this.#missed = [this.#missed[1], missed];
      this.#failures = 0;
    } catch (error) {
      this.#roundsDue = ROUNDS;
      this.#failures += 1;
      // A single failure is normal when a host leaves, or the roles change.
      if (this.#failures === 3)
        instance.agent.log(
          `cannot compare its tables with those of the standbys: ${messageOf(error)}`,
        );
    }
    this.#last.end = now();
    this.#isComparing = false;
  }

  /** Compares each host's tables with the primary's once, and returns those that are missing or outdated. */
  async #missedBy(hosts: readonly string[], own: MysqlSession): Promise<readonly string[]> {
    const instance = this.#instance;
    const before = await this.#tablesOf(own);
    if ((await connectionsOf(own)).some(mayDefineTable)) {
      this.#roundsDue = ROUNDS;
      const earlier = new Set(this.#missed[0]);
      return this.#missed[1].filter((one) => earlier.has(one));
    }
    const { logged } = await queryServerStatus(own, instance.dialect);
    const missed: string[][] = [];
    for (const host of hosts) {
      const hasExecuted = async () =>
        instance.contains(
          instance.progressOfPeer(await instance.peerStatus(host)).executed,
          logged,
        );
      const signal = new AbortController().signal;
      if (await becomesTrue(hasExecuted, { limit: EXECUTION_MAX, signal, every: 200 })) {
        const theirs = await (await instance.openPeer(host)).use((peer) => this.#tablesOf(peer));
        const lists = { before, standby: theirs, after: await this.#tablesOf(own) };
        const { missed: names, pairs } = compareTables(this.#pairs.get(host) ?? new Map(), lists);
        this.#pairs.set(host, pairs);
        missed.push(names.map((name) => `${name.replace('/', '.')} on ${host}`));
      } else {
        missed.push(this.#missed[1].filter((one) => one.endsWith(` on ${host}`)));
        this.#roundsDue = ROUNDS;
      }
    }
    return missed.flat();
  }

  async #tablesOf(session: MysqlSession): Promise<TableIds> {
    const start = now();
    const query = `select name \`name\`, table_id id from ${this.#instance.dialect.innodbTables}`;
    const rows = await session.rows(query, v.object({ name: Text, id: Text }), LIST_MAX);
    this.#last.duration = Math.max(this.#last.duration, now() - start);
    return new Map(rows.map(({ name, id }) => [name, id]));
  }
}
