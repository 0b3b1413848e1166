// Tests that planned work cuts no file short in the archive. Most commands never replace such a file.
import { appendFileSync, existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '@koi/lib/base/until.fixture';
import type { ExecutionContext } from 'ava';
import { test } from './namespaced-test.ts';
import { asPostgres } from './postgres-files.ts';
import { PostgresTrial } from './postgres-trial.ts';

const FIRST_BYTES = 100;
const PLANNED = { KOI_REASON: 'planned' };

function startArchivingPrimary(trial: PostgresTrial, lines: string): void {
  const file = trial.fileOf('a', 'configuration/postgresql.conf');
  appendFileSync(file, `archive_mode = on\n${lines}\n`);
  trial.files.copyTemplate('a');
  trial.run('a', 'start');
  trial.mustPromote('a');
}

/** The primary a, with a backlog. Its command pauses in each file: for a second, and while the file `held` exists. */
async function primaryWithBacklog(t: ExecutionContext, segments: number) {
  const trial = await PostgresTrial.openFor(t);
  const [archive, held] = [trial.fileOf('a', 'archive'), trial.fileOf('a', 'held')];
  const pause = `for _ in $(seq 200); do sleep 1; test -e ${held} || break; done`;
  const copy = `head -c ${FIRST_BYTES} %p; ${pause}; tail -c +${FIRST_BYTES + 1} %p`;
  const store = `if test -e ${archive}/%f; then cmp %p ${archive}/%f; else (${copy}) >${archive}/%f; fi`;
  asPostgres('mkdir', archive);
  trial.files.write(held, '');
  startArchivingPrimary(trial, `archive_command = '${store}'`);
  for (let count = 0; count < segments; count += 1)
    trial.sql('a', "select pg_create_restore_point('work'), pg_switch_wal()");
  await until(() => readdirSync(archive).length > 0);
  const isCut = (name: string) =>
    !name.includes('.') && statSync(join(archive, name)).size <= FIRST_BYTES;
  return {
    trial,
    archive,
    release: () => rmSync(held),
    cutFiles: () => readdirSync(archive).filter(isCut),
  };
}

test('a client that connects to a demoted primary does not end its archiver', async (t) => {
  const { trial, release, cutFiles } = await primaryWithBacklog(t, 1);
  t.is(trial.run('a', 'demote', PLANNED).code, 0);
  // The server starts a process to refuse this client, which stays because the client says nothing.
  const connect = `exec 3<>/dev/tcp/${trial.network.addressOf('a')}/5432 && echo && exec sleep 200`;
  const client = trial.network.start('b', 'bash', '-c', connect);
  await until(() => client.stdout?.read() !== null);
  t.is(trial.run('a', 'demote', { ...PLANNED, KOI_TIME: '5000' }).code, 0);
  t.true(existsSync(trial.fileOf('a', 'data/postmaster.pid')), 'the archiver still works');
  client.kill();
  release();
  t.is(trial.run('a', 'start').code, 0);
  t.deepEqual(cutFiles(), []);
});

test('a backlog that outlasts a start and a stop leaves only whole files', async (t) => {
  const { trial, archive, release, cutFiles } = await primaryWithBacklog(t, 25);
  trial.run('a', 'demote', PLANNED);
  release();
  t.notRegex(trial.run('a', 'start', { KOI_TIME: '120000' }).said, /koi is killing it/);
  t.true(readdirSync(archive).length < 25, 'the start has not waited for the backlog');
  const stop = trial.run('a', 'stop', { ...PLANNED, KOI_TIME: '10000' });
  t.deepEqual(cutFiles(), [], 'the host may be switched off now');
  const [, lacking = ''] = /(\w{24}) will be missing from the archive/.exec(stop.said) ?? [];
  t.false(existsSync(join(archive, lacking)), stop.said);
});

test('a stop names the unarchived WAL although the configuration has a mistake', async (t) => {
  const { trial, release, cutFiles } = await primaryWithBacklog(t, 25);
  trial.run('a', 'demote', PLANNED);
  release();
  appendFileSync(trial.fileOf('a', 'configuration/postgresql.conf'), 'no_such_setting = 1\n');
  const { code, said } = trial.run('a', 'stop', { ...PLANNED, KOI_TIME: '10000' });
  t.is(code, 0, said);
  t.deepEqual(cutFiles(), []);
  t.regex(said, /cannot read archive_mode: .*\w{24} will be missing from the archive/s);
});

test('an archive_library gets the whole time of a stop, since koi cannot archive its rest', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  const archive = trial.fileOf('a', 'archive');
  asPostgres('mkdir', archive);
  const library = `archive_library = basic_archive\nbasic_archive.archive_directory = '${archive}'`;
  startArchivingPrimary(trial, library);
  const query = "select pid from pg_stat_activity where backend_type = 'archiver'";
  const archiver = await until(() => Number(trial.sql('a', query)) || undefined);
  process.kill(archiver, 'SIGSTOP');
  const segment = trial.sql('a', 'select pg_walfile_name(pg_switch_wal())');
  // It continues in the second half of the stop's time.
  trial.network.start('a', 'sh', '-c', `sleep 11; kill -CONT ${archiver}`);
  trial.run('a', 'stop', { ...PLANNED, KOI_TIME: '20000' });
  t.true(existsSync(join(archive, segment)));
});

test('a stop waits for the file that koi archives for an old primary', async (t) => {
  const { trial, release, cutFiles } = await primaryWithBacklog(t, 25);
  trial.run('a', 'demote', PLANNED);
  release();
  trial.run('a', 'start', { KOI_TIME: '12000' });
  trial.master = '';
  await trial.untilSaid('a', /archived \w+ from the old primary/);
  trial.run('a', 'stop', { ...PLANNED, KOI_TIME: '10000' });
  t.deepEqual(cutFiles(), []);
});

test('an old primary keeps its unarchived WAL through a stop and a boot, and no longer than needed', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  const [archive, away] = [trial.fileOf('a', 'sockets'), trial.fileOf('a', 'away')];
  const lines = `archive_mode = on\narchive_command = 'test ! -e ${away} && cp %p ${archive}/%f'\n`;
  appendFileSync(trial.fileOf('a', 'configuration/postgresql.conf'), lines);
  await trial.settle();
  trial.configure('a', 'postgresql.conf', 'wal_keep_size = 16MB');
  const fillSegment = (host: 'a' | 'b') => {
    trial.write(host, 'row');
    return trial.sql(host, 'select pg_walfile_name(pg_switch_wal())');
  };
  trial.files.write(away, '');
  const segment = fillSegment('a');
  trial.run('a', 'demote', PLANNED);
  trial.mustPromote('b');
  await trial.untilSaid('a', /archive_command failed/);
  await trial.untilSettled();
  for (let count = 0; count < 3; count += 1) fillSegment('b');
  // A standby removes old WAL when it shuts down after the primary's checkpoint.
  trial.sql('b', 'checkpoint');
  await trial.untilHas('a', 'b');
  trial.run('a', 'stop', PLANNED);
  t.true(existsSync(trial.fileOf('a', `data/pg_wal/${segment}`)));

  trial.cutPower('a');
  trial.run('a', 'start');
  const kept = () => trial.sql('a', 'show wal_keep_size');
  const answer = async () => kept();
  t.not(await until(() => answer().catch(() => undefined), { every: 100 }), '16MB');
  rmSync(away);
  await trial.until('a keeps no more than its owner wants', () => kept() === '16MB', ['a']);
  t.true(existsSync(join(archive, segment)));
});

test('an old primary names the unarchived WAL that its server removes because of ALTER SYSTEM', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  const lines = "archive_mode = on\narchive_command = 'false'\nmax_slot_wal_keep_size = 0\n";
  appendFileSync(trial.fileOf('a', 'configuration/postgresql.conf'), lines);
  await trial.settle();
  trial.sql('a', 'alter system set wal_keep_size = 0');
  trial.sql('a', "select pg_create_restore_point('work'), pg_switch_wal()");
  trial.run('a', 'demote', PLANNED);
  trial.mustPromote('b');
  await trial.untilSaid('a', /ALTER SYSTEM RESET wal_keep_size.*archive_command failed/s);
  await trial.untilSettled();
  trial.sql('b', 'select pg_switch_wal()');
  trial.sql('b', 'checkpoint');
  await trial.untilHas('a', 'b');
  trial.sql('a', 'checkpoint');
  const removal = /(\w+) was removed before this host could archive it/;
  await trial.untilSaid('a', removal);
  const [, segment = ''] = removal.exec(trial.said('a')) ?? [];
  t.false(existsSync(trial.fileOf('a', `data/pg_wal/${segment}`)), segment);
});
