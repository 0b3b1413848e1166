// Tests settings that administrators, other tools and restored backups leave in a server's configuration: they break
// no guarantee, and no standby counts as ready that could not take over.
import { existsSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { test } from './namespaced-test.ts';
import { settledTrial } from './shared-trial.ts';

test('a standby ignores settings that a restored backup or a copy has left', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.run(b, 'stop');
  const file = join(trial.files.folder, b, 'data/postgresql.auto.conf');
  const before = readFileSync(file, 'utf8');
  const left = {
    recovery_target_time: '2024-01-01 00:00:00+00',
    recovery_target_action: 'promote',
    recovery_min_apply_delay: '1h',
    primary_slot_name: 'gone',
    default_transaction_isolation: 'serializable',
  };
  const lines = Object.entries(left).map(([name, value]) => `${name} = '${value}'\n`);
  writeFileSync(file, `${before}${lines.join('')}`);
  await trial.untilStatus(b, 91);
  await trial.untilInStep(a, b, c);
  trial.write(a, '1');
  writeFileSync(file, before);
  // Clients could run no other statement there while every transaction is serializable.
  trial.sql(b, 'set transaction_isolation = "read committed"; select pg_reload_conf()');
  await trial.untilAnswers(b, 'select count(*) from deed', '1');
  t.is(trial.sql(b, 'select pg_is_in_recovery()'), 't');
});

test('a standby whose replay is paused confirms nothing and is not ready', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.sql(b, 'select pg_wal_replay_pause()');
  await trial.untilStatus(b, 93);
  t.regex(trial.said(b), /replay is paused, so this host cannot take over/);
  trial.write(a, '1');
  await trial.untilInStep(a, c);
  // It receives the rows anyway.
  const end = trial.sql(a, 'select pg_current_wal_flush_lsn()');
  await trial.untilAnswers(b, `select pg_last_wal_receive_lsn() >= '${end}'`, 't');
  trial.sql(b, 'select pg_wal_replay_resume()');
  await trial.untilInStep(a, b, c);
  await trial.untilStatus(b, 91);
});

test('the only standby takes over although its replay was paused a moment before', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.kill(c);
  await trial.untilInStep(a, b);
  trial.sql(b, 'select pg_wal_replay_pause()');
  trial.write(a, '1');
  trial.kill(a);
  trial.mustPromote(b);
  t.regex(trial.said(b), /resuming the manually paused replay/);
  t.is(trial.rows(b), '1');
});

test('a standby follows nobody on its own, even if its configuration names a primary', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  // Patroni writes it there.
  const file = join(trial.files.folder, b, 'configuration/postgresql.conf');
  const before = readFileSync(file, 'utf8');
  const source = `host=${trial.network.addressOf(a)} user=koi passfile=${trial.files.passfile}`;
  writeFileSync(file, `${before}primary_conninfo = '${source} application_name=${b}'\n`);
  trial.run(b, 'stop');
  await trial.untilFollows(b);
  // Its last position on disk is final: from now on it must not confirm anything to the old primary.
  trial.run(b, 'status', { KOI_SEAL: '1' });
  for (let looks = 0; looks < 15; looks += 1) {
    t.is(trial.sql(b, 'select count(*) from pg_stat_wal_receiver'), '0');
    await sleep(100);
  }
  writeFileSync(file, before);
  await trial.untilFollows(b);
  await trial.untilInStep(a, b, c);
});

test('a standby has at least as many connections as its primary, until a planned switchover', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const fileOf = (host: string) => join(trial.files.folder, host, 'configuration/postgresql.conf');
  const before = readFileSync(fileOf(a), 'utf8');
  // c has the new values in its file, and runs with the old ones.
  for (const host of [a, c]) {
    writeFileSync(fileOf(host), `${before}max_connections = 60\nmax_prepared_transactions = 5\n`);
  }
  trial.kill(a);
  trial.master = '';
  await trial.untilStatus(a, 91);
  trial.mustPromote(a);
  // A standby follows until it replays the new values. Then it is restarted, and confirms nothing for a moment.
  for (const host of [b, c])
    await trial.untilSaid(host, /needs max_connections = 60: koi is restarting/);
  await trial.untilInStep(a, b, c);
  trial.write(a, '1');
  for (const host of [b, c]) {
    await trial.untilStatus(host, 91);
    await trial.untilAnswers(host, 'select count(*) from deed', '1');
    t.is(trial.sql(host, 'show max_connections'), '60');
  }
  for (const host of [a, c]) writeFileSync(fileOf(host), before);
  // b has started without this line, as before a copy-config.
  writeFileSync(fileOf(b), `${before}max_prepared_transactions = 5\n`);
  trial.run(a, 'demote', { KOI_REASON: 'planned' });
  trial.mustPromote(b);
  t.is(trial.sql(b, 'show max_connections'), '40');
  t.is(trial.sql(b, 'show max_prepared_transactions'), '5');
  await trial.untilFollows(a, c);
  trial.write(b, '2');
  for (const host of [a, c]) {
    await trial.untilAnswers(host, 'select count(*) from deed', '2');
    trial.run(host, 'stop');
    await trial.untilStatus(host, 91);
    t.is(trial.sql(host, 'show max_connections'), '40');
  }
  // A switchover to a would lower it, so koi is not ready.
  t.regex(
    await trial.untilCheck(a, 'serves-same-clients', 'failed', [a, b]),
    /^max_prepared_transactions is 0 in this host's configuration, but 5 on .* koi-setup copy-config/,
  );
  for (const host of [a, c]) writeFileSync(fileOf(host), readFileSync(fileOf(b)));
  for (const host of [a, c])
    await trial.untilCheck(host, 'serves-same-clients', 'passed', [host, b]);
  await trial.untilInStep(a, b, c);
});

test('a replaced pg_hba.conf does not shut out the other servers', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  const file = join(trial.files.folder, b, 'configuration/pg_hba.conf');
  const before = readFileSync(file, 'utf8');
  writeFileSync(file, 'local all all peer\nhost all app all trust\n');
  trial.sql(b, 'select pg_reload_conf()');
  t.is(trial.run(b, 'status').code, 91);
  t.regex(trial.said(b), /pg_hba\.conf now admits the role koi from: 192\.0\.2\.1\/32 /);
  t.is(readFileSync(file, 'utf8'), before);
  trial.kill(a);
  trial.mustPromote(b);
});

test('a working primary stays primary although koi gets no answer', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  // Every new session in this database waits for this lock, but not a statement that was prepared before.
  const lock = 'begin; lock table pg_proc in access exclusive mode';
  // No session could ask the server for this lock, so the client writes a file once it has the lock.
  const sign = trial.fileOf(a, 'locked');
  const commands = ['-c', lock, '-c', `\\! touch ${sign}`, '-c', 'select pg_sleep(600)'];
  const holder = trial.startClient(t, a, 'psql', '-Xqh', trial.fileOf(a, 'sockets'), ...commands);
  await trial.untilSeen('the catalog is locked', () => existsSync(sign));
  const locked = trial.run(a, 'status');
  t.is(locked.code, 90, locked.said);
  t.regex(locked.said, /the server is running, but is not responding to koi/);
  // Only this signal makes psql cancel its statement. Otherwise the lock would outlast the test.
  holder.kill('SIGINT');
  await trial.untilInStep(a, b, c);
  trial.write(a, '1');
  for (const host of [b, c]) await trial.untilAnswers(host, 'select count(*) from deed', '1');
});

test('a standby that starts does not ask the archive, however long ago koi has configured it', async (t) => {
  const { trial, b } = await settledTrial(t);
  const file = (name: string) => join(trial.recordOf(b), name);
  for (const name of ['settings', 'up']) utimesSync(file(name), 0, 0);
  trial.kill(b);
  const rules = trial.fileOf(b, 'configuration/pg_hba.conf');
  const before = readFileSync(rules, 'utf8');
  // So it does not answer koi, as before its data are consistent.
  writeFileSync(rules, `local all postgres reject\n${before}`);
  trial.run(b, 'start');
  await trial.untilStatus(b, 93);
  t.false(existsSync(file('missing')));
  writeFileSync(rules, before);
  trial.run(b, 'stop');
});
