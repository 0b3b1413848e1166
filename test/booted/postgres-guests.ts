// Debian's PostgreSQL on booted hosts, with a client that writes all the time and a watch for two primaries.
import type { Duration, Instant } from '@koi/lib/base/time';
import type { ExecutionContext } from 'ava';
import { stayInSync } from '../daemons/cluster/in-sync.ts';
import { SteadyWriter } from '../databases/postgresql/steady-writer.ts';
import { DEBIANS } from './debian-release.ts';
import { type GuestCluster, guestNames } from './guest-cluster.ts';
import { fetchPackages } from './guest-packages.ts';
import { WritableWatch } from './writable-watch.ts';

export const ADMIT = 'host all app all trust';

/** The koi-service.yaml. */
export const DATABASE =
  'agent: postgresql\nfirst-host: a\npassfile: /etc/koi/postgresql.pass\nstatus: { every: 1s }\n';

/** Longer than a switchover on a busy machine, and shorter than a failover with `LONG_LEASES`. */
export const SWITCHOVER_MAX: Duration = 8_000;

/** A host without power closes no connection. */
const PATIENCE = 'connect_timeout=2 tcp_user_timeout=3000 keepalives_idle=1 keepalives_interval=1';

export function passfileLine(password: string): string {
  return `echo '*:*:*:koi:${password}' | install -o postgres -m 600 /dev/stdin /etc/koi/postgresql.pass`;
}

export class PostgresGuests {
  readonly guests: GuestCluster;
  #writer: SteadyWriter | undefined;
  #watch: WritableWatch | undefined;

  constructor(guests: GuestCluster) {
    this.guests = guests;
  }

  /** The version that the hosts' Debian has. */
  get packaged(): string {
    return DEBIANS[this.guests.debian].postgresql;
  }

  /** Installs the server on all hosts. `more`: other packages that they can install afterwards. */
  async installServers(...more: readonly string[]): Promise<void> {
    await fetchPackages(this.guests, 'postgresql', ...more);
    await this.guests.typeEverywhere(
      () => `apt-get install -y --no-install-recommends postgresql &&
        echo '${ADMIT}' >>/etc/postgresql/${this.packaged}/main/pg_hba.conf`,
    );
  }

  /** Creates the writer's role `app` and its table `row`. */
  async createTable(primary: string): Promise<void> {
    await this.sql(
      primary,
      `create role app login; grant all on schema public to app;
      set role app; create table row (number bigint primary key)`,
    );
  }

  async sql(host: string, statement: string, database = 'postgres'): Promise<string> {
    const program = `/usr/lib/postgresql/${this.packaged}/bin/psql`;
    const psql = `runuser -u postgres -- ${program} -XAtq -v ON_ERROR_STOP=1 ${database}`;
    return (
      await this.guests.guest(host).type(`cd / && ${psql} <<'END'\n${statement}\nEND`)
    ).trim();
  }

  async versionOn(host: string): Promise<number> {
    return Number.parseInt(await this.sql(host, 'show server_version'), 10);
  }

  /** Resolves with the primary once exactly these hosts are in sync, and have replayed what it has. */
  async untilInSync(names: readonly string[] = guestNames): Promise<string> {
    const areInSync = stayInSync(names);
    const { master } = await this.guests.until(`${names.join(', ')} are in sync`, (cluster) => {
      const [set] = cluster.replicated;
      const own = cluster.runners.find(({ name }) => name === cluster.master)?.services ?? [];
      const isInForce = own.some(({ replication }) => replication?.inForce === set?.number);
      return areInSync(cluster) && isInForce;
    });
    const end = await this.sql(master, 'select pg_current_wal_lsn()');
    for (const name of names.filter((one) => one !== master)) {
      await this.guests.untilTrue(`${name} has replayed`, async () => {
        // An old primary stays in sync while it restarts.
        const answer = await this.sql(name, `select pg_last_wal_replay_lsn() >= '${end}'`).catch(
          String,
        );
        return answer === 't' || undefined;
      });
    }
    return master;
  }

  /** A client outside of the hosts that writes row after row to whichever server takes them. */
  get writer(): SteadyWriter {
    const { network } = this.guests;
    const hosts = this.guests.others().map(({ name }) => network.addressOf(name));
    this.#writer ??= new SteadyWriter(
      network.enter('client'),
      `host=${hosts.join()} user=app dbname=postgres target_session_attrs=read-write ${PATIENCE}`,
    );
    return this.#writer;
  }

  /** Starts the writer and the watch. All servers must know the writer's role by then. */
  async startClients(): Promise<void> {
    this.#watch = new WritableWatch(this.guests);
    await this.writer.untilWrites(0, 60_000);
  }

  /** Of these rows, those that a host lacks. */
  async missingRows(host: string, rows: readonly { row: number }[]): Promise<readonly number[]> {
    const there = new Set((await this.sql(host, 'select number from row')).split('\n').map(Number));
    return rows.map(({ row }) => row).filter((row) => !there.has(row));
  }

  /**
   * Checks that clients write again, that these hosts are in sync and have all rows that were confirmed after `since`,
   * and that there were never two primaries or masters. Resolves with the primary.
   */
  async assertNoLoss(
    t: ExecutionContext,
    hosts: readonly string[],
    { since = 0, log = '' }: { readonly since?: Instant; readonly log?: string } = {},
  ): Promise<string> {
    await this.writer.untilWrites(performance.now(), 120_000);
    const rows = this.writer.confirmed.filter(({ at }) => at > since);
    const primary = await this.untilInSync(hosts);
    for (const host of hosts)
      t.deepEqual(await this.missingRows(host, rows), [], `the rows on ${host}\n${log}`);
    await this.assertOnePrimary(t, primary, log);
    return primary;
  }

  /** Checks that there were never two primaries or masters, and that the watch sees the present one. */
  async assertOnePrimary(t: ExecutionContext, primary: string, log = ''): Promise<void> {
    if (this.#watch === undefined) throw new Error('the clients have not been started');
    t.deepEqual([...this.#watch.faults, ...this.guests.faults()], [], log);
    await this.#watch.untilSees(primary);
  }

  async close(): Promise<void> {
    this.#writer?.end();
    try {
      await this.#watch?.end();
    } finally {
      await this.guests.close();
    }
  }
}
