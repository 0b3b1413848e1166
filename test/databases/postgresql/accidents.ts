// Tests accidents that PostgreSQL clusters have had, with real servers: no confirmed row is lost, and no server that
// has one is replaced by a copy.
import { spawn } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '@koi/lib/base/until.fixture';
import type { ExecutionContext } from 'ava';
import { signalProcess } from '../../daemons/cluster/host-processes.ts';
import { test } from './namespaced-test.ts';
import { beginServer } from './own-server.ts';
import { asPostgres, BIN } from './postgres-files.ts';
import { type SettledTrial, settledTrial } from './shared-trial.ts';

test('the primary dies: the next one has every confirmed row, and the old one follows it', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.write(a, '1');
  trial.kill(a);
  trial.mustPromote(b);
  await trial.untilFollows(c);
  trial.write(b, '2');
  t.is(trial.rows(b), '1 2');
  await trial.untilFollows(a);
  await trial.untilInStep(a, b, c);
  t.is(await trial.replayedRows(a), '1 2');
});

test('a copy that was away is not promoted, until somebody accepts the loss', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.kill(c);
  await trial.untilInStep(a, b);
  trial.write(a, '1');
  trial.kill(a);
  trial.kill(b);
  trial.master = '';
  await trial.untilStatus(c, 91);
  const { code, said } = trial.promote(c);
  t.is(code, 94);
  const [, first, second] = /is waiting for (\w) and (\w): .* --accept-loss"$/m.exec(said) ?? [];
  t.deepEqual([first, second].toSorted(), [a, b].toSorted(), said);
  const [, number = ''] = trial.value.split(' ');
  t.is(trial.promote(c, { KOI_SET_ACCEPT_LOSS: `${number}9` }).code, 94);
  // With one of the hosts that have everything, the cluster continues, and gets the row from it.
  await trial.untilStatus(b, 91);
  trial.mustPromote(b);
  t.is(trial.rows(b), '1');
  trial.kill(b);
  trial.master = '';
  trial.mustPromote(c, { KOI_SET_ACCEPT_LOSS: trial.value.split(' ')[1] ?? '' });
});

test('a restored server becomes the primary, although its recovery has begun a timeline', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.write(a, '1');
  for (const host of [b, c]) trial.kill(host);
  trial.run(a, 'stop');
  trial.master = '';
  const data = join(trial.files.folder, a, 'data');
  writeFileSync(join(data, 'postgresql.auto.conf'), "restore_command = 'false'\n");
  trial.files.write(join(data, 'recovery.signal'), '');
  beginServer(trial, a);
  await trial.untilAnswers(a, 'select pg_is_in_recovery()', 'f');
  asPostgres(`${BIN}/pg_ctl`, 'stop', '-D', data);
  await trial.untilStatus(a, 91);
  const accepted = { KOI_SET_ACCEPT_LOSS: trial.value.split(' ')[1] ?? '' };
  // The host has not failed, so koi asks it again at once.
  const { code, said } = trial.promote(a, accepted);
  t.is(code, 94);
  t.regex(said, /already has a timeline, .* the next epoch, which gets a new one/);
  trial.mustPromote(a, accepted);
  await trial.untilFollows(b, c);
  await trial.untilInStep(a, b, c);
  t.is(trial.rows(b), '1');
});

test('two primaries promoted without knowing each other have different timelines', async (t) => {
  const { trial, a, b, c } = await settledTrial(t, { synchronous: 'off' });
  const { value } = trial;
  trial.kill(a);
  trial.mustPromote(b);
  trial.write(b, 'lost');
  trial.kill(b);
  // The cluster has not learned of the last promotion.
  trial.value = value;
  trial.mustPromote(c);
  trial.write(c, 'kept');
  await trial.untilFollows(a, b);
  trial.write(c, 'later');
  await trial.untilInStep(a, b, c);
  for (const host of [a, b, c]) t.is(await trial.replayedRows(host), 'kept later');
});

test('the remains of a killed server do not stop the next one', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  const file = join(trial.files.folder, b, 'data/postmaster.pid');
  const [id] = readFileSync(file, 'utf8').split('\n');
  // Its other processes continue, and keep its shared memory.
  signalProcess(Number(id), 'SIGKILL');
  await trial.untilStatus(b, 91);
  trial.kill(b);
  // After a boot, another process may have the number.
  trial.files.write(file, readFileSync(file, 'utf8').replace(/^\d+/, String(process.pid)));
  // A power cut may leave a file without its content.
  trial.files.write(trial.fileOf(b, 'sockets/.s.PGSQL.5432.lock'), '');
  await trial.untilStatus(b, 91);
  await trial.untilFollows(b);
  trial.write(a, '1');
  t.is(trial.rows(a), '1');
});

test('a standby that needs removed WAL is copied again', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.kill(c);
  await trial.untilInStep(a, b);
  const limits = ['wal_keep_size', 'max_slot_wal_keep_size'];
  for (const name of limits) trial.sql(a, `alter system set ${name} = 0`);
  trial.sql(a, 'select pg_reload_conf()');
  for (const _ of [1, 2, 3]) {
    trial.sql(a, 'select pg_switch_wal()');
    // The other standby confirms this, so it no longer needs the file that the checkpoint removes.
    trial.write(a, 'x');
    trial.sql(a, 'checkpoint');
  }
  for (const name of limits) trial.sql(a, `alter system reset ${name}`);
  trial.sql(a, 'select pg_reload_conf()');
  const before = trial.said(c).length;
  await trial.untilFollows(c);
  const said = trial.said(c).slice(before);
  t.regex(said, new RegExp(`needs WAL that ${a} has already removed`));
  t.regex(said, new RegExp(`copies all data from ${a} to`));
  t.notRegex(said, /running pg_rewind/);
  // An earlier test may have left a restore_command. Then the archive gets one try.
  t.notRegex(said, /from the archive.*from the archive/s);
  await trial.untilInStep(a, b, c);
  t.is(trial.rows(c), 'x x x');
});

test('a standby that was made and started by hand is taken over without a copy', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.run(b, 'stop');
  rmSync(join(trial.files.folder, b, 'data.koi'));
  beginServer(trial, b);
  const before = trial.said(b).length;
  trial.run(b, 'start');
  await trial.untilFollows(b);
  await trial.untilInStep(a, b, c);
  trial.write(a, '1');
  await trial.untilAnswers(b, 'select count(*) from deed', '1');
  t.notRegex(trial.said(b).slice(before), /copies all data/);
});

test('a standby with changes that the new primary lacks confirms nothing, and comes back', async (t) => {
  const { trial, a, b, c } = await settledTrial(t, { synchronous: 'off' });
  trial.network.dropBetween(a, b);
  trial.write(a, 'on c alone');
  await trial.untilAnswers(c, 'select count(*) from deed', '1');
  promoteWithout(t, { trial, a, b, c });
  await trial.untilFollows(a, c);
  await trial.untilInStep(a, b, c);
  for (const host of [a, b, c]) t.is(await trial.replayedRows(host), 'kept');
});

test('WAL that a standby has not replayed yet counts before it follows a new primary', async (t) => {
  const { trial, a, b, c } = await settledTrial(t, { synchronous: 'off' });
  trial.sql(c, 'select pg_wal_replay_pause()');
  trial.network.dropBetween(a, b);
  trial.write(a, 'on c alone');
  const end = trial.sql(a, 'select pg_current_wal_flush_lsn()');
  await trial.untilAnswers(c, `select pg_last_wal_receive_lsn() >= '${end}'`, 't');
  promoteWithout(t, { trial, a, b, c });
  trial.sql(c, 'select pg_wal_replay_resume()');
  await trial.untilFollows(a, c);
  await trial.untilInStep(a, b, c);
  for (const host of [a, b, c]) t.is(await trial.replayedRows(host), 'kept');
});

test('a primary that dies while its status changes its configuration has failed', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  const [id = ''] = readFileSync(join(trial.files.folder, a, 'data/postmaster.pid'), 'utf8').split(
    '\n',
  );
  // A server with a broken configuration never goes back to the names that the status wants.
  trial.sql(a, "alter system set synchronous_standby_names = 'somebody'");
  trial.sql(a, 'select pg_reload_conf()');
  await trial.untilAnswers(a, 'show synchronous_standby_names', 'somebody');
  const configuration = join(trial.files.folder, a, 'configuration/postgresql.conf');
  const before = readFileSync(configuration, 'utf8');
  writeFileSync(configuration, `${before}\nbroken\n`);
  const killer = spawn('sh', ['-c', `sleep 1; kill -s KILL ${id}`], { stdio: 'ignore' });
  t.teardown(() => killer.kill('SIGKILL'));
  const failedStatus = () => {
    const end = trial.run(a, 'status');
    return end.code !== 90 && end;
  };
  const end = await until(failedStatus, { what: `the status of ${a} fails`, every: 0 });
  writeFileSync(configuration, before);
  t.is(end.code, 1, end.said);
  t.regex(end.said, /the server has exited: /);
  trial.kill(a);
  trial.mustPromote(b);
});

/** a dies, and b is promoted without the changes that only c has: c must not follow b. */
function promoteWithout(t: ExecutionContext, { trial, a, b, c }: SettledTrial): void {
  trial.kill(a);
  trial.network.dropBetween(b, c);
  trial.mustPromote(b);
  trial.network.passAll();
  trial.write(b, 'kept');
  trial.run(c, 'master-changed');
  // PostgreSQL would count c's reports as confirmations of new commits.
  const followers = `select count(*) from pg_stat_replication where application_name = '${c}'`;
  for (const _ of [1, 2, 3, 4, 5]) t.is(trial.sql(b, followers), '0');
}
