// The adapter for PostgreSQL.
import { appendFileSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { missingNetwork, type TestNetwork } from '../../daemons/cluster/test-network.ts';
import { asPostgres, BIN, PostgresFiles } from '../postgresql/postgres-files.ts';
import { CLIENT_HOST, type Database, type Servers, TABLE } from './database.ts';
import type { Client } from './writer.ts';

/** A host without power closes no connection, so a client needs timeouts of its own. */
export const TIMEOUTS =
  'connect_timeout=2 tcp_user_timeout=2000 keepalives_idle=1 keepalives_interval=1';

/** Where psql writes, and as who. */
const SHOP = { programs: BIN, login: 'user=shop dbname=shop', table: 'request' };

/** psql on one host, for the servers of these. Among several, it looks for the one that takes writes. */
export function psqlOn(
  network: TestNetwork,
  name: string,
  servers: readonly string[],
  { programs, login, table } = SHOP,
): Client {
  const hosts = new Map(servers.map((host) => [network.addressOf(host), host]));
  const wanted = hosts.size > 1 ? 'read-write' : 'any';
  const source = `host=${[...hosts.keys()].join()} ${login} target_session_attrs=${wanted} ${TIMEOUTS}`;
  return {
    name,
    hosts,
    // Debian's own `psql` is a script that looks for this program, and takes several times as much CPU.
    command: [...network.enter(name), `${programs}/psql`, '-XAtqd', source],
    insert: (row) => `insert into ${table} values ('${row}') returning *, inet_server_addr();`,
    ...(hosts.size > 1 && { fatal: /^ERROR/, reconnectAfter: 50 }),
  };
}

/** psql on the clients' host with libpq's default settings, so it waits for ever. */
export function patientPsql(
  network: TestNetwork,
  address: string,
  { programs, login, table } = SHOP,
): Client {
  const psql = [`${programs}/psql`, '-XAtqd', `host=${address} ${login}`];
  return {
    name: CLIENT_HOST,
    command: [...network.enter(CLIENT_HOST), ...psql],
    insert: (row) => `insert into ${table} values ('${row}') returning *;`,
    fatal: /^ERROR/,
  };
}

export interface PostgresServers extends Servers {
  readonly files: PostgresFiles;
  ask(host: string, statement: string, database?: string): string;
  /** Adds lines to postgresql.conf. */
  configure(host: string, lines: string): void;
}

function install(all: readonly string[], network: TestNetwork): PostgresServers {
  const files = new PostgresFiles(all);
  const place = (host: string, name: string) => join(files.folder, host, name);
  const configure = (host: string, lines: string) =>
    appendFileSync(place(host, 'configuration/postgresql.conf'), `${lines}\n`);
  const ask = (host: string, statement: string, database = 'postgres') =>
    asPostgres(`${BIN}/psql`, '-XAtqh', place(host, 'sockets'), '-c', statement, database).trim();
  for (const host of all) {
    configure(host, 'max_connections = 100');
    appendFileSync(place(host, 'configuration/pg_hba.conf'), 'host shop shop all trust\n');
  }
  return {
    files,
    ask,
    configure,
    prepare(master) {
      ask(master, 'create database shop');
      // The refused writes would fill the standbys' logs.
      const role = 'create role shop login; alter role shop set log_min_messages = log';
      ask(master, `${role}; create schema authorization shop ${TABLE}`, 'shop');
    },
    clients: (hosts) => [
      ...hosts.map((host) => psqlOn(network, host, [host])),
      psqlOn(network, CLIENT_HOST, hosts),
    ],
    patientClient: (address) => patientPsql(network, address),
    reportOn: (standby) => ({
      session: [
        ...['runuser', '-u', 'postgres', '--', `${BIN}/psql`],
        '-XAtqh',
        place(standby, 'sockets'),
        'shop',
      ],
      begin: 'begin; lock shop.request in access share mode',
      conflictOn: (master) => ask(master, 'begin; lock shop.request; commit', 'shop'),
    }),
    keys: (host) => ask(host, 'select id from shop.request', 'shop').split('\n'),
    position: (master) => ask(master, 'select pg_current_wal_flush_lsn()'),
    haveReplayed(master, standbys, position) {
      const question = `select client_addr from pg_stat_replication
        where state = 'streaming' and replay_lsn >= '${position}'`;
      const addresses = ask(master, question).split('\n');
      return standbys.every((host) => addresses.includes(network.addressOf(host)));
    },
    processOf: (host) =>
      Number.parseInt(readFileSync(place(host, 'data/postmaster.pid'), 'utf8'), 10),
    wipe(host) {
      for (const name of ['data', 'data.koi'])
        rmSync(place(host, name), { recursive: true, force: true, maxRetries: 20 });
    },
  };
}

export const POSTGRESQL: Database<PostgresServers> = {
  agent: 'postgresql',
  port: 5432,
  missing: missingNetwork(),
  waitingCommits: "select count(*) from pg_stat_activity where wait_event = 'SyncRep'",
  write: (key) => `insert into request values ('${key}') on conflict do nothing`,
  install,
};
