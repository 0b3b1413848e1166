// Booted hosts with Debian's PostgreSQL under koi, and the programs of newer versions next to it.
import { cpSync, existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Missing } from '@koi/lib/base/needs.fixture';
import { PooledClient } from '../databases/pgbouncer/pooled-client.ts';
import { MarkedPage } from '../static/man/marked-page.ts';
import { NEWEST_POSTGRESQL } from '../suite/lanes.ts';
import type { Debian } from './debian-release.ts';
import type { Spoken } from './guest.ts';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster, guestNames, LONG_LEASES } from './guest-cluster.ts';
import { ADMIT, DATABASE, PostgresGuests, passfileLine } from './postgres-guests.ts';
import { trialPackage } from './trial-package.ts';

const PAGE = new MarkedPage('operation/postgresql-upgrade.md');

export const NEWEST_HOME = dirname(NEWEST_POSTGRESQL);

export function missingForUpgrades(homes: readonly string[] = [NEWEST_HOME]): Missing {
  const absent = homes.find((home) => !existsSync(join(home, 'bin/pg_upgrade')));
  return missingForGuests() ?? (absent && `PostgreSQL in ${absent}`);
}

type Mark = 'check' | 'upgrade' | 'finish' | 'go-back' | 'adopt';

interface Setup {
  readonly debian?: Debian;
  /** The directories of the newer versions, the newest last. */
  readonly homes?: readonly string[];
  /** Typed on each host before koi gets its server. */
  readonly before?: string;
  /** Returns further lines of the service, for the version that the distribution has. */
  readonly settings?: (version: string) => string;
  readonly times?: string;
}

/** An upgrade makes a trial of the schema on each host, and the hosts share two processors. */
const upgradeMax = 600_000;

export class UpgradeCluster extends PostgresGuests {
  /** The version that the commands name: at first the newest. */
  version = 0;

  /** Three hosts with a role `app`, its tables `row` and `pooled`, and a pooler on each host. */
  static async open(setup: Setup): Promise<UpgradeCluster> {
    const { times = LONG_LEASES, debian } = setup;
    const guests = await GuestCluster.openReady(trialPackage(), times, undefined, debian);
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

  /** Gives all hosts the programs in a directory of this machine. The commands then name their version. */
  async addVersion(home: string): Promise<void> {
    const { guests } = this;
    const copy = join(guests.shared, basename(home));
    cpSync(home, copy, { recursive: true, verbatimSymlinks: true });
    const said = await guests.guest('a').type(`${copy}/bin/postgres --version`);
    this.version = Number(/\d+/.exec(said)?.[0]);
    // The programs know the place of their other files.
    await guests.typeEverywhere(
      () => `ln -s ${copy} ${home} && ln -s ${copy} ${dirname(this.bin)}`,
    );
  }

  async #install({
    before = '',
    settings = () => '',
    homes = [NEWEST_HOME],
  }: Setup): Promise<void> {
    const { guests } = this;
    await this.installServers('pgbouncer');
    await guests.typeEverywhere(
      () => `set -e
        apt-get install -y --no-install-recommends pgbouncer
        ${passfileLine('secret')}
        sed -i -e '/^\\[databases\\]/a postgres =' -e '/^\\[pgbouncer\\]/a pool_mode = transaction' \\
          -e 's/^listen_addr.*/listen_addr = */' /etc/pgbouncer/pgbouncer.ini
        echo '"app" "secret"' >>/etc/pgbouncer/userlist.txt
        ${before}`,
    );
    for (const home of homes) await this.addVersion(home);
    guests.untilMax = upgradeMax / 2;
    await guests.guest('a').type('koi-admin promote a --wait');
    await guests.addService('50-postgresql', `${DATABASE}${settings(this.packaged)}`);
    await guests.addService('pgbouncer', 'agent: pgbouncer\n');
    await guests.guest('a').type('koi-admin reconfigure --all');
    await this.untilInSync();
    // A server that koi has created has other rules than Debian's.
    for (const name of guestNames) {
      await guests.guest(name).type(`echo '${ADMIT}' >>${await this.sql(name, 'show hba_file')}`);
      await this.sql(name, 'select pg_reload_conf()');
    }
    await this.createTable('a');
    await this.sql(
      'a',
      'set role app; create table pooled (at timestamptz default clock_timestamp())',
    );
    await this.clearColumnOptions('a');
  }

  /**
   * Makes the present tables fit for an upgrade. PostgreSQL 17.12 gives each column the option pg_attver, which the
   * 18.6 of .ci/install refuses.
   */
  async clearColumnOptions(primary: string): Promise<void> {
    await this.sql(primary, 'update pg_attribute set attoptions = null where attoptions notnull');
  }

  /** A marked command of the page, for this version and without its question. */
  command(mark: Mark): string {
    return `${PAGE.line(mark).replace(' 18', ` ${this.version}`)} --yes`;
  }

  /** Types that on a host. */
  attempt(mark: Mark, host = 'a', more = ''): Promise<Spoken> {
    return this.guests.guest(host).attempt(`${this.command(mark)} ${more}`, upgradeMax);
  }

  type(mark: Mark, host = 'a', more = ''): Promise<string> {
    return this.guests.guest(host).type(`${this.command(mark)} ${more}`, upgradeMax);
  }

  /** Four clients outside of the hosts that write through the pooler of one. pgbench ends at the first error. */
  pooledClients(host: string): PooledClient {
    const { network } = this.guests;
    const words = ['--host', network.addressOf(host), '-n', '-c4', '-R40', '-T3000', '--file=-'];
    return new PooledClient(network.enter('client'), 'pgbench', words)
      .type('insert into pooled default values')
      .endInput();
  }
}
