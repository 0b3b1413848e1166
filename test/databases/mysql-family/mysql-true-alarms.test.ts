// Tests that the checks which only MySQL can fail are no false alarms. mariadb-true-alarms.test.ts has the common ones.
import { randomUUID } from 'node:crypto';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { MysqlTrial } from './mysql-trial.ts';
import { MYSQL } from './server-kind.ts';

const test = skipIfMissing(anyTest.serial, MYSQL.missing);

test('is-online: the next primary turns clients away', async (t) => {
  const trial = await MysqlTrial.openFor(t, MYSQL);
  await trial.settle();
  trial.sql('a', 'create user clerk');
  await trial.untilSettled();
  trial.sql('b', 'set global offline_mode = ON');
  await trial.untilCheck('b', 'is-online', 'failed');
  trial.kill('a');
  trial.mustPromote('b');
  const client = [...trial.files.clientOf('b', 'select 1'), '--user=clerk'];
  t.throws(() => trial.network.run('b', 'env', ...client), { message: /offline mode/ });
});

test('logs-everything: the standbys lack an imported row, and cannot take over', async (t) => {
  const trial = await MysqlTrial.openFor(t, MYSQL);
  await trial.settle();
  const dump = `set sql_log_bin = 0; set global gtid_purged = '+${randomUUID()}:1-3';
    insert into shop.deed values ('imported'); do sleep(300)`;
  trial.begin(t, 'a', dump);
  await trial.untilAnswer('a', 'select text from shop.deed', 'imported');
  await trial.untilCheck('a', 'logs-everything', 'failed');
  await trial.until('a is alone', () => trial.leader.set?.members.join() === 'a', ['a']);
  trial.kill('a');
  for (const host of ['b', 'c'] as const) t.is(trial.rows(host), '');
  t.regex(
    trial.promote('b').said,
    /is waiting for a: the last confirmed commits may exist only there/,
  );
});
