// The adapter for MariaDB and MySQL.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import type { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { MysqlFiles } from '../mysql-family/mysql-files.ts';
import type { ServerKind } from '../mysql-family/server-kind.ts';
import { CLIENT_HOST, type Database, type ForeignData, type Servers, TABLE } from './database.ts';
import type { Client } from './writer.ts';

const ACCOUNT = 'create user shop; grant select, insert, update on shop.* to shop';
const OPTIONS =
  '--no-defaults -ushop -Dshop -NB --connect-timeout=2 --unbuffered --force --skip-reconnect'.split(
    ' ',
  );
const SESSIONS = 'select count(*) from information_schema.processlist';
const CAUGHT_UP_STANDBYS = `${SESSIONS} where user like 'koi-%' and state like '%has sent all%'`;
export const WAITING_COMMITS = `${SESSIONS} where state like '%semi-sync ACK%'`;

export interface MysqlServers extends Servers {
  readonly files: MysqlFiles;
}

function install(kind: ServerKind, all: readonly string[], network: TestNetwork): MysqlServers {
  const files = new MysqlFiles(kind, all);
  const position = (host: string) => files.sql(host, `select ${kind.executed}`);
  const client = (name: string, address: string): Client => ({
    name,
    command: [...network.enter(name), kind.client, ...OPTIONS, '-h', address],
    // A refused or interrupted INSERT has no row count.
    insert: (row) =>
      `insert into request values ('${row}'); select '${row}' from dual where row_count() = 1;`,
    // Only a server that refuses writes keeps the connection.
    fatal: /^ERROR (?!1290 )/,
  });
  return {
    files,
    ask: (host, statement) => files.sql(host, statement),
    prepare: (master) => files.sql(master, `create database shop; ${TABLE}; ${ACCOUNT}`),
    clients: (hosts) => hosts.map((name) => client(name, network.addressOf(name))),
    patientClient: (address) => client(CLIENT_HOST, address),
    reportOn: (standby) => ({
      session: [...files.sessionOf(standby), '--unbuffered', '--skip-reconnect'],
      begin: 'flush tables with read lock',
    }),
    keys: (host) => files.sql(host, 'select id from shop.request').split('\n'),
    position,
    haveReplayed: (master, standbys, end) =>
      Number(files.sql(master, CAUGHT_UP_STANDBYS)) === standbys.length &&
      standbys.every((host) => kind.hasAll(position(host), end)),
    processOf: (host) => files.serverOf(host),
    wipe: (host) => files.wipe(host),
  };
}

export function mysqlFamily(kind: ServerKind): Database<MysqlServers> {
  return {
    agent: kind.agent,
    port: 3306,
    missing: kind.missing,
    waitingCommits: WAITING_COMMITS,
    write: (key) => `insert into request values ('${key}') on duplicate key update id = id`,
    install: (hosts, network) => install(kind, hosts, network),
  };
}

/** A new installation with a further database. */
export const FOREIGN_DATA: ForeignData<MysqlServers> = {
  put({ files }, host) {
    files.install(host);
    const data = join(files.folder, host, 'data');
    execFileSync('cp', ['-a', join(data, 'mysql'), join(data, 'ledger')]);
    return join(data, 'ledger/general_log.CSM');
  },
  refusal: /contains databases that a copy would replace: ledger/,
};
