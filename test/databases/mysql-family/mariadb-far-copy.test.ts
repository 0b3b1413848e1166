// Tests MariaDB's copies over a link that is slow or breaks.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { MysqlTrial } from './mysql-trial.ts';
import { MARIADB } from './server-kind.ts';

const test = skipIfMissing(anyTest.serial, MARIADB.missing);

function slowDown({ network }: MysqlTrial, rate: string): void {
  const limit = `tc qdisc add dev eth0 root tbf rate ${rate} burst 128k latency 1s`;
  network.run('a', 'env', ...limit.split(' '));
}

test('D10: clients do not wait for a copy whose link has broken', async (t) => {
  const trial = await MysqlTrial.openFor(t, MARIADB, { 'read-replicas': ['c'] });
  trial.run('a', 'start');
  trial.mustPromote('a');
  // The backup reads such a table under its lock.
  const table =
    "create table bulk engine = MyISAM select repeat('x', 1000) text from seq_1_to_80000";
  trial.sql('a', `create database shop; use shop; ${table}`);
  slowDown(trial, '100mbit');
  const copy = join(trial.files.folder, 'c/data/koi.new');
  await trial.until('the table arrives', () => existsSync(join(copy, 'shop/bulk.MYD')), ['a', 'c']);
  trial.network.unplug('c');
  t.is(
    trial.sql(
      'a',
      "set lock_wait_timeout = 20; insert into shop.bulk values ('y'); select row_count()",
    ),
    '1',
  );
  t.true(existsSync(copy), 'the copy is not complete');
});

test('a copy arrives whole although its end is on the way long after the primary has sent it', async (t) => {
  const trial = await MysqlTrial.openFor(t, MARIADB);
  trial.run('a', 'start');
  trial.mustPromote('a');
  // The kernel takes the whole copy at once, and needs seconds to deliver it, as it does to a slow disk.
  trial.network.run('a', 'sysctl', '-w', 'net.ipv4.tcp_wmem=4096 67108864 67108864');
  slowDown(trial, '20mbit');
  const hasEnded = () =>
    /incomplete/.test(trial.said('b')) || trial.leader.set?.members.length === 2;
  await trial.until('the copy ends', hasEnded, ['a', 'b']);
  t.notRegex(trial.said('b'), /incomplete/);
  t.notRegex(trial.said('a'), /cannot (send|tell whether)/);
});

test("the primary's agent outlives a copy whose receiver dies, and says so", async (t) => {
  const trial = await MysqlTrial.openFor(t, MARIADB);
  trial.run('a', 'start');
  trial.mustPromote('a');
  const agent = trial.agentOf('a');
  slowDown(trial, '20mbit');
  const copy = join(trial.files.folder, 'b/data/koi.new');
  await trial.until('the copy begins', () => existsSync(join(copy, 'ibdata1')), ['a', 'b']);
  trial.kill('b');
  const hasEnded = () =>
    /cannot (send a copy to|tell whether) b/.test(trial.said('a')) || trial.agentOf('a') !== agent;
  await trial.until('the copy ends', hasEnded, ['a']);
  t.is(trial.agentOf('a'), agent, trial.said('a'));
});
