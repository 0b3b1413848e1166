// Tests a read replica of MariaDB or MySQL with koi: a and b can be the primary, and c only follows. Each test
// continues the one before.

import { execFileSync, spawnSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ReadReplicaState } from '@koi/gen/koi/cluster/v1/service_pb';
import anyTest from 'ava';
import { signalProcess } from '../../daemons/cluster/host-processes.ts';
import { MarkedPage, type TypedLine, WORKSTATION } from '../../static/man/marked-page.ts';
import { type MysqlServers, mysqlFamily } from '../common/mysql-family.ts';
import { ReplicaCluster } from '../common/replica-cluster.ts';
import { testsOn } from '../common/shared-cluster.ts';
import type { MysqlFiles } from './mysql-files.ts';
import type { ServerKind } from './server-kind.ts';

/** The GTID that the pages use as an example. */
const EXAMPLE = /0-\d+-511|[0-9a-f-]{36}:511/;

let files: MysqlFiles;
let cluster: ReplicaCluster<MysqlServers>;

/** The answer, or the error: a change of its role ends a server's connections. */
function ask(host: string, statement: string): string {
  try {
    return files.sql(host, statement);
  } catch (error) {
    return String(error);
  }
}

function rows(host: string): string {
  return ask(host, 'select group_concat(number order by number) from shop.deed');
}

/** A column of the replica's connection to its source, by MariaDB's name. Empty if it does not answer. */
function channel(name: string): string {
  const [command = '', ...words] = files.clientOf('c', 'show replica status');
  const { stdout } = spawnSync(command, [...words, '--column-names', '--vertical'], {
    encoding: 'utf8',
  });
  const renamed = stdout.replaceAll('Source_', 'Master_').replaceAll('Replica_', 'Slave_');
  return new RegExp(`^ *${name}: (.*)$`, 'm').exec(renamed)?.[1] ?? '';
}

/** Waits until the replica has received all of the primary's log. */
async function untilReceived(primary: string): Promise<void> {
  const status = files.kind.agent === 'mariadb' ? 'master' : 'binary log';
  const [file, offset] = files.sql(primary, `show ${status} status`).split('\t');
  await cluster.koi.until(`c has received the log of ${primary}`, () => {
    const follows = channel('Master_Host') === cluster.network.addressOf(primary);
    return (
      follows &&
      channel('Master_Log_File') === file &&
      Number(channel('Read_Master_Log_Pos')) >= Number(offset)
    );
  });
}

/** Types a line of a page, in which e is the replica. All hosts share their files. */
function type({ host, line }: TypedLine, gtid = ''): string {
  if (host === WORKSTATION) return '';
  const place = join(files.folder, host === 'e' ? 'c' : host);
  const command = line
    .replace(/^\S+/, `$& --no-defaults --user=root --socket=${place}/socket`)
    .replace('/var/lib/mysql', `${place}/data`)
    .replace('/root', files.folder)
    .replace(EXAMPLE, gtid);
  const env = { PATH: `${dirname(files.kind.client)}:${process.env['PATH']}` };
  return execFileSync('sh', ['-c', command], { encoding: 'utf8', env, timeout: 30_000 });
}

export function testReplica(kind: ServerKind): void {
  cluster = new ReplicaCluster(mysqlFamily(kind));
  const test = testsOn(cluster);
  anyTest.before(() => {
    files = cluster.servers.files;
  });

  test('D10: it follows from afar with a known lag, confirms nothing, and may come and go', async (t) => {
    await cluster.untilReady('a', ReadReplicaState.SERVING);
    await t.throwsAsync(cluster.koi.admin.of('a').promoteRunner({ runner: 'c' }), {
      message: /read replica/,
    });
    cluster.network.slowDown('c', 50);
    files.sql('a', 'create database shop; create table shop.deed (number int primary key)');
    files.sql('a', 'insert into shop.deed values (1)');
    await cluster.koi.until('c has the row', () => rows('c') === '1');
    await cluster.untilLag((bytes) => bytes === 0n);
    t.regex(files.sql('a', `show status like 'rpl_semi_sync_${kind.source}_clients'`), /\t1$/);
    t.is(channel('Master_User'), 'koi');
    cluster.network.setCarrier('c', false);
    files.sql('a', 'insert into shop.deed values (2)');
    await cluster.switchOver('b');
    files.sql('b', 'insert into shop.deed values (3)');
    cluster.network.setCarrier('c', true);
    await cluster.koi.until('c has all rows', () => rows('c') === '1,2,3');
  });

  test('D10: its delay outlasts a failover', async (t) => {
    for (const host of cluster.koi.others())
      await cluster.change(host, { 'delayed-replicas': ['c'], delay: '1h' });
    await cluster.koi.until('c is delayed', () => channel('SQL_Delay') === '3600');
    await cluster.untilReady('b', ReadReplicaState.DELAYED);
    files.sql('b', 'insert into shop.deed values (4)');
    await untilReceived('b');
    await cluster.untilLag((bytes) => bytes > 0n);
    cluster.killServer('b');
    await cluster.untilReady('a', ReadReplicaState.DELAYED);
    files.sql('a', 'insert into shop.deed values (5)');
    await untilReceived('a');
    t.is(channel('SQL_Delay'), '3600');
    t.is(rows('c'), '1,2,3');
  });

  test("D10: the page's commands get rows back, and the pause outlasts a restart", async (t) => {
    const page = new MarkedPage('operation/restoring.md');
    const [pause, list, ...rest] = page.lines(`rows-${kind.agent}`);
    if (pause === undefined || list === undefined) throw new Error('the page has too few commands');
    files.sql('a', 'drop table shop.deed');
    await untilReceived('a');
    type(pause);
    await cluster.untilReady('a', ReadReplicaState.PAUSED);
    const server = files.serverOf('c');
    signalProcess(server, 'SIGKILL');
    await cluster.koi.until(
      'c runs again',
      () => rows('c') === '1,2,3' && files.serverOf('c') !== server,
    );
    await cluster.koi.until('c receives', () => channel('Slave_IO_Running') === 'Yes');
    await untilReceived('a');
    t.is(channel('Slave_SQL_Running'), 'No');
    const [before = ''] = type(list).split(/^drop table/im);
    const gtid = before.match(/(?<=GTID |GTID_NEXT= ')[0-9a-f:-]{5,}/g)?.at(-2);
    for (const typed of rest) {
      // koi has time to interfere.
      if (typed.line.includes('dump')) await sleep(2_000);
      type(typed, gtid);
    }
    t.is(rows('a'), '1,2,3,4,5');
    await cluster.koi.until('c is delayed again', () => channel('SQL_Delay') === '3600');
    await cluster.untilReady('a', ReadReplicaState.DELAYED);
  });

  test('D10: it keeps a relay log that the next primary cannot send again', async (t) => {
    // It fills several relay logs.
    for (const statement of [
      'create table shop.late (number int)',
      'insert into shop.late values (4)',
      'update shop.late set number = 5',
      'update shop.late set number = 6',
    ]) {
      files.sql('a', statement);
      await untilReceived('a');
      files.sql('c', 'flush local relay logs');
    }
    await cluster.koi.until('b has the row', () => ask('b', 'select * from shop.late') === '6');
    files.sql('b', 'flush local binary logs');
    const logs = () => files.sql('b', 'show binary logs').split('\n');
    await cluster.koi.until('b has purged its logs', () => {
      files.sql('b', `purge binary logs to '${logs().at(-1)?.split('\t')[0]}'`);
      return logs().length === 1;
    });
    await cluster.switchOver('b');
    await cluster.untilCheck('follows', /is executing its relay log first/);
    t.regex(ask('c', 'select * from shop.late'), /doesn't exist/);
  });

  test('D10: after an accepted loss it executes all that it has, and is the primary', async (t) => {
    files.sql('c', `stop ${kind.replica} sql_thread`);
    await cluster.loseMainSite();
    await cluster.untilState(ReadReplicaState.PAUSED);
    await t.throwsAsync(cluster.acceptLoss(), { message: /paused/ });
    files.sql('c', `start ${kind.replica}`);
    await cluster.untilState(ReadReplicaState.DELAYED);
    await cluster.acceptLoss();
    t.is(rows('c'), '1,2,3,4,5');
    t.is(
      files.sql('c', 'insert into shop.late values (7); select sum(number) from shop.late'),
      '13',
    );
    t.is(
      cluster.koi
        .host('c')
        .lines('runner')
        .filter((line) => line.includes('copies all data')).length,
      1,
    );
    t.deepEqual(cluster.koi.faults(), []);
  });
}
