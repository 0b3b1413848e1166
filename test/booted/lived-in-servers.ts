// Debian 13's PostgreSQL and MariaDB as an administrator has them after some years on the host a, and the application
// that writes to both.
import type { ExecutionContext } from 'ava';
import { type Client, Writer } from '../databases/common/writer.ts';
import { MARIADB } from '../databases/mysql-family/server-kind.ts';
import { BIN } from '../databases/postgresql/postgres-files.ts';
import { DEBIANS } from './debian-release.ts';
import { PostgresGuests } from './postgres-guests.ts';
import { PAIR, type Workstation } from './workstation.ts';

export const VERSION = DEBIANS.trixie.postgresql;
export const SERVER_PACKAGES = ['postgresql', `postgresql-${VERSION}-pgvector`, 'mariadb-server'];
export const INSTALL = 'apt-get install -y --no-install-recommends';
export const POSTGRESQL_FILE = `/etc/postgresql/${VERSION}/main/conf.d/shop.conf`;
export const MARIADB_FILE = '/etc/mysql/mariadb.conf.d/90-shop.cnf';
export const ARCHIVE = '/var/backups/wal';

/** The next call of the archive script removes this file, and pauses in the middle of its work. */
export const SLOW_ARCHIVE = `${ARCHIVE}/slow`;

export function newCertificate(name: string): string {
  return `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} \\
    -keyout /etc/ssl/shop.key -out /etc/ssl/shop.crt && chown postgres /etc/ssl/shop.*`;
}

/** What PostgreSQL needs on a host, and no package brings. */
export const HANDMADE_PARTS = `set -e
${newCertificate('first')}
localedef -i sv_SE -f UTF-8 sv_SE.UTF-8
install -d -o postgres ${ARCHIVE}
install -m 755 /dev/stdin /usr/local/bin/archive-wal <<'END'
#!/bin/sh
file=${ARCHIVE}/$2.gz
if [ -f $file ]; then zcat $file | cmp - $1; exit; fi
{ head -c 1M; if [ -f ${SLOW_ARCHIVE} ]; then rm ${SLOW_ARCHIVE}; sleep 15; fi; cat; } <$1 | gzip -1 >$file
END`;

const configuration = (address: string) => `set -e
cat >${POSTGRESQL_FILE} <<'END'
listen_addresses = 'localhost,${address}'
work_mem = 12MB
ssl_cert_file = '/etc/ssl/shop.crt'
ssl_key_file = '/etc/ssl/shop.key'
archive_mode = on
archive_command = '/usr/local/bin/archive-wal %p %f'
END
echo 'hostssl shop shop samenet scram-sha-256' >>/etc/postgresql/${VERSION}/main/pg_hba.conf
install -m 644 /dev/stdin ${MARIADB_FILE} <<'END'
[mysqld]
bind-address = 0.0.0.0
skip-name-resolve
event_scheduler = ON
max_connections = 173
innodb_buffer_pool_size = 64M
END
systemctl restart postgresql@${VERSION}-main mariadb`;

const POSTGRESQL_SCHEMA = `create role shop login password 'secret';
create database shop owner shop template template0 encoding 'UTF8' locale 'sv_SE.UTF-8';
\\connect shop
create extension vector;
set role shop;
create table sale (number bigint primary key, taste vector(2) default '[1,2]');
create table job (host text);`;

const MARIADB_SCHEMA = `create database shop;
grant all on shop.* to shop identified by 'secret';
create table shop.sale (number bigint primary key);
create table shop.tick (number serial, host text);
create event shop.ticking on schedule every 2 second do insert into shop.tick (host) values (@@hostname);`;

/** A host without power closes no connection. */
const PATIENCE = 'connect_timeout=2 tcp_user_timeout=3000 keepalives_idle=1 keepalives_interval=1';

/** Leaves the processors to the hosts. */
const PACE = { pause: 50, reconnectAfter: 500 };

type Database = 'postgresql' | 'mariadb';

export class LivedInServers {
  readonly #desk: Workstation;
  readonly #writers = { postgresql: new Writer(), mariadb: new Writer() };

  constructor(desk: Workstation) {
    this.#desk = desk;
  }

  /** Installs both servers on a, and starts the application. */
  async start(): Promise<void> {
    const { guests } = this.#desk;
    const { network } = guests;
    await guests.guest('a').type(`${INSTALL} ${SERVER_PACKAGES.join(' ')}`, 600_000);
    await guests.guest('a').type(HANDMADE_PARTS);
    await guests.guest('a').type(configuration(network.addressOf('a')));
    await new PostgresGuests(guests).sql('a', POSTGRESQL_SCHEMA);
    await this.mariadb('a', MARIADB_SCHEMA);
    const hosts = PAIR.map((host) => network.addressOf(host));
    const login = `host=${hosts} user=shop password=secret target_session_attrs=read-write ${PATIENCE}`;
    this.#writers.postgresql.add({
      ...PACE,
      name: 'client',
      command: [...network.enter('client'), `${BIN}/psql`, '-XAtqd', login],
      insert: (row) => `insert into sale values (${row}) returning number;`,
      fatal: /^ERROR/,
    });
    for (const host of PAIR) this.connectToMariadb(host);
  }

  /** MariaDB's client has no time limit, so it needs a successor after a power cut of its server. */
  connectToMariadb(host: string): void {
    const { network } = this.#desk.guests;
    const options = `--no-defaults -h${network.addressOf(host)} -ushop -psecret -Dshop -NB
      --connect-timeout=2 --unbuffered --force --skip-reconnect`;
    const client: Client = {
      ...PACE,
      name: host,
      command: [...network.enter('client'), MARIADB.client, ...options.split(/\s+/)],
      // A refused or interrupted INSERT has no row count.
      insert: (row) =>
        `insert into sale values (${row}); select ${row} from dual where row_count() = 1;`,
      // Only a server that refuses writes keeps the connection.
      fatal: /^ERROR (?!1290 )/,
    };
    this.#writers.mariadb.add(client);
  }

  postgresql(host: string, statement: string): Promise<string> {
    return new PostgresGuests(this.#desk.guests).sql(host, statement, 'shop');
  }

  async mariadb(host: string, statement: string): Promise<string> {
    return (await this.#desk.host(host).type(`mariadb -N <<'END'\n${statement}\nEND`)).trim();
  }

  /** Waits until the application writes, and these servers have each row that was ever confirmed to it. */
  async assertNoLoss(
    t: ExecutionContext,
    hosts = PAIR,
    databases: readonly Database[] = ['postgresql', 'mariadb'],
  ): Promise<void> {
    for (const database of databases) {
      await this.#writers[database].untilWrites();
      const rows = this.#writers[database].confirmed.map(({ row }) => `${row}`);
      const all = `select number from ${database === 'mariadb' ? 'shop.sale' : 'sale'}`;
      for (const host of hosts) {
        const server = `${database} on ${host}`;
        const present = await this.#desk.guests.untilTrue(
          `${server} has the last row`,
          async () => {
            const found = new Set((await this[database](host, all).catch(String)).split('\n'));
            return found.has(rows.at(-1) ?? '') ? found : undefined;
          },
        );
        const missing = rows.filter((row) => !present.has(row));
        t.deepEqual(missing, [], `the rows that ${server} lacks`);
      }
    }
  }

  end(): void {
    for (const writer of Object.values(this.#writers)) writer.end();
  }
}
