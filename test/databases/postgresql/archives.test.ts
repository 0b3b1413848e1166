// Tests that the archive stays complete and usable through changes of the primary.
import { appendFileSync, existsSync, readdirSync, readFileSync, rmSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { HOSTS } from '../../programs/agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import { asPostgres, BIN } from './postgres-files.ts';
import { PostgresTrial } from './postgres-trial.ts';

/** A cluster with one archive that takes no second file of a name. It is out of reach while the file `away` exists. */
async function archivingTrial(t: ExecutionContext) {
  const trial = await PostgresTrial.openFor(t);
  const [archive, away] = [trial.fileOf('a', 'sockets'), trial.fileOf('a', 'away')];
  const store = `if test -e ${archive}/%f; then cmp %p ${archive}/%f; else cp $PGDATA/%p ${archive}/%f; fi`;
  const lines = `archive_mode = on
archive_command = 'test ! -e ${away} && ${store}'
restore_command = 'cp ${archive}/%f %p'
`;
  for (const host of HOSTS)
    appendFileSync(trial.fileOf(host, 'configuration/postgresql.conf'), lines);
  await trial.settle();
  return { trial, archive, away };
}

test('an archive_command that does not exist gets a warning, although the server counts no failure', async (t) => {
  const { trial } = await archivingTrial(t);
  trial.sql('a', "alter system set archive_command = 'no-such-tool %p'");
  trial.sql('a', 'select pg_reload_conf()');
  await trial.untilAnswers('a', 'show archive_command', 'no-such-tool %p');
  trial.write('a', '1');
  const segment = trial.sql('a', 'select pg_walfile_name(pg_switch_wal())');
  // This saves the wait of a minute.
  trial.sql('a', "select pg_stat_reset_shared('archiver')");
  utimesSync(trial.fileOf('a', `data/pg_wal/archive_status/${segment}.ready`), 0, 0);
  t.regex(await trial.untilCheck('a', 'archives', 'warning'), /cannot archive \w{24}/);
  t.is(trial.sql('a', 'select failed_count from pg_stat_archiver'), '0');
  trial.sql('a', 'alter system reset archive_command');
  trial.sql('a', 'select pg_reload_conf()');
  await trial.untilCheck('a', 'archives', 'passed');
});

test('a new primary takes no timeline that another server has put into the archive', async (t) => {
  const { trial, archive } = await archivingTrial(t);
  const foreign = '1\t0/1500000\tbefore a moment in the past\n';
  trial.files.write(join(archive, '00000002.history'), foreign);
  trial.run('a', 'demote', { KOI_REASON: 'planned' });
  trial.mustPromote('b');
  await trial.untilFollows('a', 'c');
  trial.write('b', '1');
  const segment = trial.sql('b', 'select pg_walfile_name(pg_switch_wal())');
  await trial.until('b archives', () => readdirSync(archive).includes(segment));
  t.notRegex(segment, /^00000002/);
  t.is(readFileSync(join(archive, '00000002.history'), 'utf8'), foreign);
  trial.run('b', 'demote', { KOI_REASON: 'planned' });
  trial.mustPromote('c');
  await trial.untilFollows('a', 'b');
  t.is(trial.rows('c'), '1');
});

test('I11: a woken promotion takes no timeline above that of its successor', async (t) => {
  const { trial, archive } = await archivingTrial(t);
  const { value } = trial;
  trial.kill('a');
  // b was elected for this epoch, and has been paused since.
  const epoch = trial.epoch + 1;
  trial.epoch = epoch;
  trial.mustPromote('c');
  const histories = ['00000002.history', '00000003.history'];
  const areArchived = () => histories.every((name) => existsSync(join(archive, name)));
  await trial.until('c archives its timeline', areArchived, ['c']);
  Object.assign(trial, { master: 'b', epoch, value });
  const resumed = () => {
    const { code, said } = trial.run('b', 'promote');
    return `${code} ${said}`;
  };
  t.regex(resumed(), /^94 .*a later epoch has already skipped timeline 2/s);
  // A standby that fetches from c gets these files first, and a segment of the new timeline only after its replay.
  for (const name of histories)
    asPostgres('mv', join(archive, name), trial.fileOf('b', 'data/pg_wal'));
  t.regex(resumed(), /^94 .*a later epoch has already skipped timeline 2/s);
});

test('an old primary that stops at once archives its last WAL, or says that it could not', async (t) => {
  const { trial, archive, away } = await archivingTrial(t);
  const planned = { KOI_REASON: 'planned' };
  trial.files.write(away, '');
  trial.write('a', '1');
  const segment = trial.sql('a', 'select pg_walfile_name(pg_current_wal_lsn())');
  trial.run('a', 'demote', planned);
  trial.run('a', 'start');
  const inVain = trial.run('a', 'stop', planned);
  t.is(inVain.code, 0);
  t.regex(inVain.said, /\w{24} will be missing from the archive until this host runs again/);
  rmSync(away);
  t.is(trial.run('a', 'stop', planned).code, 0);
  t.true(existsSync(join(archive, segment)));
});

test('a standby from a backup does not replay what the old primary archived after the histories parted', async (t) => {
  const { trial, archive } = await archivingTrial(t);
  const backup = trial.fileOf('a', 'backup');
  asPostgres('mkdir', '-m', '700', backup);
  const socket = trial.fileOf('a', 'sockets');
  const reset = trial.configure('a', 'pg_hba.conf', 'local replication all peer');
  asPostgres(`${BIN}/pg_basebackup`, '-h', socket, '-D', backup, '-c', 'fast', '--no-sync');
  reset();
  trial.write('a', '1');
  for (const host of ['b', 'c'] as const) trial.kill(host);
  trial.sql('a', "set synchronous_commit = local; insert into deed values ('lost')");
  const segment = trial.sql('a', 'select pg_walfile_name(pg_switch_wal())');
  await trial.until('a archives', () => existsSync(join(archive, segment)), []);
  trial.kill('a');
  for (const host of ['b', 'c'] as const) await trial.untilStatus(host, 91);
  trial.mustPromote('b');

  trial.kill('c');
  trial.files.write(trial.fileOf('c', 'data.koi'), 'broken\n');
  trial.enter('c', [], { restore: `cp -aT ${backup}` });
  await trial.untilFollows('c');
  t.regex(trial.said('c'), /restoring a backup to /);
  t.notRegex(trial.said('c'), /backup cannot be used/);
  t.is(trial.rows('c'), '1');
});

test('a standby from a backup passes two forks, one of them at the first byte of a segment', async (t) => {
  const { trial, archive } = await archivingTrial(t);
  const backup = trial.fileOf('a', 'backup');
  asPostgres('mkdir', '-m', '700', backup);
  const socket = trial.fileOf('a', 'sockets');
  const reset = trial.configure('a', 'pg_hba.conf', 'local replication all peer');
  asPostgres(`${BIN}/pg_basebackup`, '-h', socket, '-D', backup, '-c', 'fast', '--no-sync');
  reset();
  trial.write('a', '1');
  const end = trial.sql('a', 'select pg_switch_wal()');
  for (const host of ['b', 'c'] as const)
    await trial.untilAnswers(host, `select pg_last_wal_replay_lsn() >= '${end}'`, 't');
  for (const host of ['b', 'c'] as const) trial.kill(host);
  trial.sql('a', "set synchronous_commit = local; insert into deed values ('lost')");
  const segment = trial.sql('a', 'select pg_walfile_name(pg_switch_wal())');
  await trial.until('a archives', () => existsSync(join(archive, segment)), []);
  trial.kill('a');
  for (const host of ['b', 'c'] as const) await trial.untilStatus(host, 91);
  trial.mustPromote('b');
  await trial.untilFollows('c');
  trial.write('b', '2');
  trial.run('b', 'demote', { KOI_REASON: 'planned' });
  trial.mustPromote('c');

  trial.files.write(trial.fileOf('a', 'data.koi'), 'broken\n');
  trial.enter('a', [], { restore: `cp -aT ${backup}` });
  await trial.untilFollows('a');
  t.regex(trial.said('a'), /restoring a backup to /);
  t.notRegex(trial.said('a'), /backup cannot be used/);
  t.is(trial.rows('a'), '1 2');
});
