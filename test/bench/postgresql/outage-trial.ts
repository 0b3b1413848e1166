// Causes faults in a PostgreSQL cluster under any manager, and observes them at the application and at the servers.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration, Instant } from '@koi/lib/base/time';
import { pauseHost } from '../../daemons/cluster/host-pause.ts';
import { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { type Confirmation, longestPause } from '../../databases/common/confirmations.ts';
import { psqlOn } from '../../databases/common/postgresql.ts';
import { Writer } from '../../databases/common/writer.ts';
import { type Fault, playFault, type Scene } from '../database-faults.ts';
import { ROWS, startApplication } from './application.ts';
import {
  type ManagedPostgres,
  type PostgresManager,
  SERVER_HOSTS,
  SETTINGS_QUERY,
  untilReplayed,
} from './managed-postgres.ts';
import { fillDatabase, type Load, startLoad } from './pgbench-load.ts';

/** The longest time to wait until a server accepts writes. */
const PATIENCE: Duration = 180_000;
/** How long a host stays cut off after another one has taken over. */
const WATCHED_FOR: Duration = 10_000;
/** A statement is one argument of psql, and Linux limits its length. */
const ROWS_PER_STATEMENT = 5_000;

/** How long two servers confirmed rows at the same time after `since`. */
function bothSince(confirmed: readonly Confirmation[], since: Instant, primary: string): Duration {
  const next = confirmed.find(({ at, host }) => at > since && host !== primary)?.at;
  const last = confirmed.findLast(({ host }) => host === primary)?.at;
  return next === undefined || last === undefined ? 0 : Math.max(0, last - next);
}

/** The time without a confirmed row in one round. */
export interface Outage {
  readonly application: Duration;
  /** Without the time that a client needs to notice the fault and to find the primary. */
  readonly servers: Duration;
}

export class Trial {
  readonly #network: TestNetwork;
  readonly #servers: ManagedPostgres;
  readonly cycle: Duration;
  readonly #writer: Writer;
  readonly #applications: Writer[] = [];
  /** The size of the database once it is filled. */
  #size: string | undefined;

  private constructor(network: TestNetwork, servers: ManagedPostgres, cycle: Duration) {
    this.cycle = cycle;
    this.#network = network;
    this.#servers = servers;
    this.#writer = new Writer(...SERVER_HOSTS.map((host) => psqlOn(network, host, [host], ROWS)));
  }

  static async open(manager: PostgresManager): Promise<Trial> {
    const network = await TestNetwork.open([...SERVER_HOSTS, 'client']);
    let servers: ManagedPostgres | undefined;
    try {
      servers = await manager.open(network);
      servers.sql(
        await servers.untilReady(),
        'create table row (text text); grant all on row to app; grant create on schema public to app',
      );
      return new Trial(network, servers, manager.cycle);
    } catch (error) {
      await servers?.close();
      network.close();
      throw error;
    }
  }

  async close(): Promise<void> {
    this.#writer.end();
    try {
      await this.#servers.close();
    } finally {
      this.#network.close();
    }
  }

  /** The version and the settings, as the primary reports them. */
  async describe(): Promise<string> {
    return this.#servers.sql(await this.#writingHost(), SETTINGS_QUERY);
  }

  /** Fills the database unless it is filled. All later faults happen under pgbench. */
  async fill(): Promise<void> {
    if (this.#size !== undefined) return;
    await fillDatabase(this.#network, (await this.untilCalm()).primary);
    // Otherwise the first round would pay for writing the new data to the disks.
    this.#servers.sql(await this.#writingHost(), 'checkpoint');
    const { primary } = await this.untilCalm();
    for (const host of SERVER_HOSTS) this.#servers.sql(host, 'checkpoint');
    this.#size = this.#servers.sql(primary, "select pg_size_pretty(pg_database_size('postgres'))");
  }

  /**
   * A cluster becomes ready at a fixed point of its manager's cycle, but real faults come at any point. This delay
   * spreads the rounds evenly over the cycle.
   */
  delayOf(round: number, rounds: number): Duration {
    return (this.cycle * (round + 0.5)) / rounds;
  }

  /** Causes a fault, `delay` after the cluster and its clients are ready. */
  async play(fault: Fault, delay: Duration, note: (text: string) => void): Promise<Outage> {
    const scene = await this.untilCalm();
    const application = this.#startApplication(scene.primary);
    let load: Load | undefined;
    try {
      await sleep(delay);
      if (this.#size !== undefined) load = await startLoad(this.#network, scene.primary);
      const outage = await observe(fault, scene, application);
      const times = `${outage.application.toFixed(0)} ms at the application, ${outage.servers.toFixed(0)} ms`;
      const rate =
        load === undefined ? '' : `; ${this.#size}, ${load.rate.toFixed(0)} transactions a second`;
      note(`${times} at the servers${rate}`);
      return outage;
    } finally {
      load?.end();
      application.end();
    }
  }

  /** Pauses the primary's host. The application is also watched after the host has woken. */
  async pause(length: Duration): Promise<Outage> {
    const { writer, primary } = await this.untilCalm();
    const application = this.#startApplication(primary);
    try {
      const before = await application.untilRow();
      const at = performance.now();
      const paused = pauseHost(this.#network, primary);
      await sleep(length);
      paused.wake();
      await sleep(WATCHED_FOR);
      await application.untilRow();
      const next = await writer.untilRow(({ host }) => host !== primary, at, PATIENCE);
      return { application: longestPause(application.confirmed, before.at), servers: next.at - at };
    } finally {
      application.end();
    }
  }

  /** Cuts the primary off, and lets its manager hang if `stops` is set. */
  async cut(stops: boolean): Promise<Duration> {
    const { writer, primary } = await this.untilCalm();
    const at = performance.now();
    this.#network.unplug(primary);
    if (stops) this.#servers.stopManager(primary);
    await writer.untilRow(({ host }) => host !== primary, at, PATIENCE);
    await sleep(WATCHED_FOR);
    const both = bothSince(writer.confirmed, at, primary);
    // An administrator would reset a host whose manager hangs.
    if (stops) this.#servers.killHost(primary);
    this.#network.plug(primary);
    if (stops) this.#servers.startHost(primary);
    return both;
  }

  /** Counts the rows that were confirmed since the last count, and those of them that no longer exist. */
  async countRows(): Promise<{ readonly confirmed: number; readonly lost: number }> {
    // An old primary may confirm rows until it follows the new one.
    const { primary } = await this.untilCalm();
    const rows = [
      ...this.#writer.confirmed.splice(0),
      ...this.#applications.splice(0).flatMap(({ confirmed }) => confirmed),
    ].map(({ row }) => row);
    let lost = 0;
    for (let start = 0; start < rows.length; start += ROWS_PER_STATEMENT) {
      const some = rows.slice(start, start + ROWS_PER_STATEMENT).join();
      const missing = `select unnest('{${some}}'::text[]) except select text from row`;
      lost += Number(this.#servers.sql(primary, `select count(*) from (${missing}) as missing`));
    }
    return { confirmed: rows.length, lost };
  }

  /** The time from now until both other hosts follow the primary. */
  async timeUntilAllFollow(): Promise<Duration> {
    const start = performance.now();
    await this.#servers.untilReady();
    return performance.now() - start;
  }

  async untilCalm(): Promise<Scene & { readonly servers: ManagedPostgres }> {
    const primary = await this.#servers.untilReady();
    // A promotion waits for the replay, so no round may inherit WAL from the previous one.
    await untilReplayed(this.#servers, primary);
    await this.#writer.untilRow(({ host }) => host === primary);
    // Patroni switches over only to its synchronous standby. With a quorum, each standby will do.
    const synchronous = this.#servers
      .sql(
        primary,
        "select client_addr from pg_stat_replication where sync_state in ('sync', 'quorum')",
      )
      .split('\n');
    const standby = SERVER_HOSTS.find((host) =>
      synchronous.includes(this.#network.addressOf(host)),
    );
    if (standby === undefined) throw new Error(`commits on ${primary} wait for no standby`);
    return {
      network: this.#network,
      servers: this.#servers,
      writer: this.#writer,
      primary,
      standby,
    };
  }

  #startApplication(primary: string): Writer {
    const application = startApplication(this.#network, primary);
    this.#applications.push(application);
    return application;
  }

  async #writingHost(): Promise<string> {
    return (await this.#writer.untilRow()).host;
  }
}

async function observe(fault: Fault, scene: Scene, application: Writer): Promise<Outage> {
  const { confirmed } = application;
  const before = await application.untilRow();
  if (before.host !== scene.primary) throw new Error('the primary has changed without a fault');
  const isNew = ({ connection }: Confirmation) => connection !== before.connection;
  // A host that boots resets old connections, so it stays down until the application has helped itself.
  const servers = await playFault(fault, scene, () => application.untilRow(isNew));
  // Killing a host blocks this process, so the host's last row may be recorded late and shorten the pause.
  const rows = fault.name.endsWith('host-killed') ? confirmed.filter(isNew) : confirmed;
  return { application: longestPause(rows, before.at), servers };
}
