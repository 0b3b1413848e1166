// Three booted hosts with Debian's PostgreSQL under koi, and the programs of newer versions next to it.
import { cpSync, existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Missing } from '@koi/lib/base/needs.fixture';
import { MarkedPage } from '../man/marked-page.ts';
import { NEWEST_POSTGRESQL } from '../parts.ts';
import { PooledClient } from '../pgbouncer/pooled-client.ts';
import { SteadyWriter } from '../postgresql/steady-writer.ts';
import type { Spoken } from './guest.ts';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster, guestNames, PATIENT_TIMES } from './guest-cluster.ts';
import { fetchPackages } from './guest-packages.ts';
import { trialPackage } from './trial-package.ts';

export const ADMIT = 'host all app all trust';

const PAGE = new MarkedPage('operation/postgresql-upgrade.md');

/** Version 17 is the first whose logical slots an upgrade keeps. */
const HOMES = [`${dirname(NEWEST_POSTGRESQL)}-17`, dirname(NEWEST_POSTGRESQL)];

export function missingForUpgrades(): Missing {
  const absent = HOMES.find((home) => !existsSync(join(home, 'bin/pg_upgrade')));
  return missingForGuests() ?? (absent && `PostgreSQL in ${absent}`);
}

type Mark = 'check' | 'upgrade' | 'finish' | 'go-back' | 'adopt';

interface Setup {
  /** Typed on each host before koi gets its server. */
  readonly before?: string;
  /** Further lines of the service. */
  readonly settings?: string;
  readonly times?: string;
}

export class UpgradeCluster {
  readonly guests: GuestCluster;
  /** The version that the commands name: at first the newest. */
  version = 0;
  #writer: SteadyWriter | undefined;

  private constructor(guests: GuestCluster) {
    this.guests = guests;
  }

  /** With a role `app`, its tables `row` and `pooled`, and a pooler on each host. */
  static async open(setup: Setup): Promise<UpgradeCluster> {
    const guests = await GuestCluster.openReady(trialPackage(), setup.times ?? PATIENT_TIMES);
    guests.untilMax = 180_000;
    const cluster = new UpgradeCluster(guests);
    await cluster.#install(setup).catch(async (error) => {
      await guests.close();
      throw error;
    });
    return cluster;
  }

  /** Where the distribution would have the programs of that version. */
  get bin(): string {
    return `/usr/lib/postgresql/${this.version}/bin`;
  }

  async #install({ before = '', settings: more = '' }: Setup): Promise<void> {
    const { guests } = this;
    await fetchPackages(guests, 'postgresql', 'pgbouncer');
    await guests.typeEverywhere(
      () => `set -e
        apt-get install -y --no-install-recommends postgresql pgbouncer
        echo '*:*:*:koi:secret' | install -o postgres -m 600 /dev/stdin /etc/koi/postgresql.pass
        sed -i -e '/^\\[databases\\]/a postgres =' -e '/^\\[pgbouncer\\]/a pool_mode = transaction' \\
          -e 's/^listen_addr.*/listen_addr = */' /etc/pgbouncer/pgbouncer.ini
        echo '"app" "secret"' >>/etc/pgbouncer/userlist.txt
        ${before}`,
    );
    for (const home of HOMES) {
      const copy = join(guests.shared, basename(home));
      cpSync(home, copy, { recursive: true, verbatimSymlinks: true });
      const said = await guests.guest('a').type(`${copy}/bin/postgres --version`);
      this.version = Number(/\d+/.exec(said)?.[0]);
      // The programs know the place of their other files.
      await guests.typeEverywhere(
        () => `ln -s ${copy} ${home} && ln -s ${copy} ${dirname(this.bin)}`,
      );
    }
    await guests.guest('a').type('koi-admin promote a --wait');
    const settings = 'first-host: a\npassfile: /etc/koi/postgresql.pass\nstatus: { every: 1s }\n';
    await guests.addService('50-postgresql', `agent: postgresql\n${settings}${more}`);
    await guests.addService('pgbouncer', 'agent: pgbouncer\n');
    await guests.guest('a').type('koi-admin reconfigure --all');
    await this.untilInSync();
    for (const name of guestNames) {
      await guests.guest(name).type(`echo '${ADMIT}' >>${await this.sql(name, 'show hba_file')}`);
      await this.sql(name, 'select pg_reload_conf()');
    }
    await this.sql('a', 'create role app login; grant all on schema public to app');
    await this.sql('a', 'set role app; create table row (number bigint primary key)');
    await this.sql(
      'a',
      'set role app; create table pooled (at timestamptz default clock_timestamp())',
    );
  }

  /** A marked command of the page, for this version and without its question. */
  command(mark: Mark): string {
    return `${PAGE.line(mark).replace(' 18', ` ${this.version}`)} --yes`;
  }

  /** Types that on a host. */
  attempt(mark: Mark, host = 'a', more = ''): Promise<Spoken> {
    return this.guests.guest(host).attempt(`${this.command(mark)} ${more}`);
  }

  type(mark: Mark, host = 'a', more = ''): Promise<string> {
    return this.guests.guest(host).type(`${this.command(mark)} ${more}`);
  }

  async sql(host: string, statement: string, database = 'postgres'): Promise<string> {
    const psql = `runuser -u postgres -- /usr/lib/postgresql/15/bin/psql -XAtq -v ON_ERROR_STOP=1 ${database}`;
    return (
      await this.guests.guest(host).type(`cd / && ${psql} <<'END'\n${statement}\nEND`)
    ).trim();
  }

  async versionOn(host: string): Promise<number> {
    return Number.parseInt(await this.sql(host, 'show server_version'), 10);
  }

  /** Resolves with the primary once exactly these hosts are in sync, and have replayed what it has. */
  async untilInSync(names: readonly string[] = guestNames): Promise<string> {
    const { master } = await this.guests.until(`${names.join(', ')} are in sync`, (cluster) => {
      const [set] = cluster.replicated;
      const own = cluster.runners.find(({ name }) => name === cluster.master)?.services ?? [];
      const isInForce = own.some(({ replication }) => replication?.inForce === set?.number);
      return isInForce && `${set?.inSync.toSorted()}` === `${names}`;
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
    const hosts = guestNames.map((name) => network.addressOf(name)).join();
    const patience =
      'connect_timeout=2 tcp_user_timeout=3000 keepalives_idle=1 keepalives_interval=1';
    this.#writer ??= new SteadyWriter(
      network.enter('client'),
      `host=${hosts} user=app dbname=postgres target_session_attrs=read-write ${patience}`,
    );
    return this.#writer;
  }

  /** Four clients outside of the hosts that write through the pooler of one. pgbench ends at the first error. */
  pooledClients(host: string): PooledClient {
    const { network } = this.guests;
    const words = ['--host', network.addressOf(host), '-n', '-c4', '-R40', '-T3000', '--file=-'];
    return new PooledClient(network.enter('client'), 'pgbench', words)
      .type('insert into pooled default values')
      .endInput();
  }

  /** Of these rows, those that a host lacks. */
  async missingRows(host: string, rows: readonly { row: number }[]): Promise<readonly number[]> {
    const there = new Set((await this.sql(host, 'select number from row')).split('\n').map(Number));
    return rows.map(({ row }) => row).filter((row) => !there.has(row));
  }

  async close(): Promise<void> {
    this.#writer?.end();
    await this.guests.close();
  }
}
