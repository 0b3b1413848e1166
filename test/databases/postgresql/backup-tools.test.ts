// Tests that backups and archives of other tools can be restored after a change of the primary.

import { spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { missingNetwork } from '../../daemons/cluster/test-network.ts';
import { HOSTS, type Host } from '../../programs/agents/replicated-trial.ts';
import { askRestored } from '../restores/restored-server.ts';
import { asPostgres, BIN, PROGRAMS } from './postgres-files.ts';
import { PostgresTrial } from './postgres-trial.ts';

const PLANNED = { KOI_REASON: 'planned' };
const ROWS = "select string_agg(text, ' ' order by text) from deed";

// pgBackRest refuses a version that is newer than itself.
const missingVersion = PROGRAMS === '' ? undefined : "Debian's PostgreSQL";
const test = skipIfMissing(anyTest, missingNetwork(), missingVersion);

test('Barman and pgBackRest restore a backup through a change of the primary, whose archive hung', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  const place = (name: string): string => join(trial.files.folder, name);
  const directories = ['barman', 'barman/shop', 'barman/shop/incoming', 'repository', 'restored'];
  spawnSync('install', ['-d', '-o', 'postgres', ...directories.map(place)]);
  for (const host of HOSTS) {
    trial.files.write(place(`${host}/pgbackrest`), pgBackRestFile(trial, host));
    // Each tool has its own copy. While the file `hang` exists, the archive does not answer.
    const command = [
      `while test -e ${place('hang')}; do sleep 0.1; done`,
      `cp %p ${place('barman/shop/incoming')}/%f`,
      `pgbackrest --config=${place(`${host}/pgbackrest`)} --stanza=shop archive-push %p`,
    ].join(' && ');
    const lines = `archive_mode = on\narchive_command = '${command}'\n`;
    appendFileSync(place(`${host}/configuration/postgresql.conf`), lines);
    appendFileSync(place(`${host}/configuration/pg_hba.conf`), 'local replication all peer\n');
  }
  const backRest = (...words: string[]): string =>
    asPostgres('pgbackrest', `--config=${place('a/pgbackrest')}`, '--stanza=shop', ...words);
  const barman = (...words: string[]): string =>
    asPostgres('env', `PATH=${BIN}:/usr/bin:/bin`, 'barman', '-c', place('barman.conf'), ...words);
  trial.files.write(place('barman.conf'), barmanFile(trial));

  trial.files.copyTemplate('a');
  for (const host of ['a', 'b'] as const) trial.run(host, 'start');
  trial.mustPromote('a');
  backRest('stanza-create');
  trial.sql('a', 'create table deed (text text)');
  await trial.untilFollows('b');
  await trial.untilInStep('a', 'b');
  backRest('backup');
  trial.sql('a', 'select pg_switch_wal()');
  barman('archive-wal', 'shop');
  barman('backup', 'shop');
  trial.write('a', '1');

  trial.files.write(place('hang'), '');
  trial.sql('a', 'select pg_switch_wal()');
  const before = performance.now();
  t.is(trial.run('a', 'demote', PLANNED).code, 0);
  t.true(performance.now() - before < 20_000, 'it does not spend its 30 s on the archive');
  // Two epochs have had no primary.
  trial.epoch += 2;
  trial.mustPromote('b');
  rmSync(place('hang'));
  await trial.untilFollows('a');
  trial.write('b', '2');
  // In one statement: the server may begin the next file at any moment.
  const last = trial.sql('b', 'select pg_walfile_name(pg_switch_wal())');
  const isArchived = () =>
    existsSync(place(`barman/shop/incoming/${last}`)) && !hasUnarchived(trial);
  await trial.until('the archive has everything', isArchived, ['a', 'b']);

  barman('archive-wal', 'shop');
  barman('show-backup', 'shop', 'latest');
  const timeline = trial.value.split(' ')[1] ?? '';
  barman('recover', 'shop', 'latest', place('restored/barman'), '--target-tli', timeline);
  backRest('restore', `--pg1-path=${place('restored/pgbackrest')}`);
  for (const tool of ['barman', 'pgbackrest']) {
    t.is(await askRestored(place(`restored/${tool}`), ROWS), '1 2', tool);
  }

  // The backup is older than the present primary, which has removed the WAL that follows it.
  const restore = `pgbackrest --config=${place('c/pgbackrest')} --stanza=shop restore --pg1-path`;
  trial.enter('c', [], { restore });
  await trial.untilFollows('c');
  t.regex(trial.said('c'), /restoring a backup to /);
  t.notRegex(trial.said('c'), /copies|is copying/);
  await trial.untilInStep('a', 'b', 'c');
  t.is(trial.rows('c'), '1 2');
  // Without a usable backup, koi copies the primary.
  trial.kill('c');
  trial.files.write(place('c/data.koi'), 'broken\n');
  trial.enter('c', [], { restore: 'echo "no backup for" >&2; false' });
  await trial.untilFollows('c');
  t.regex(trial.said('c'), /cannot be used, .* from b instead: the command .*\/log for details\n/);
  t.notRegex(trial.said('c'), /no backup for/);
  t.regex(readFileSync(trial.files.logOf('c'), 'utf8'), /^no backup for$/m);
  await trial.untilInStep('a', 'b', 'c');
});

function pgBackRestFile(trial: PostgresTrial, host: Host): string {
  const { folder } = trial.files;
  return `[global]
repo1-path=${folder}/repository
lock-path=${folder}/repository
log-level-file=off
start-fast=y
[shop]
pg1-path=${folder}/${host}/data
pg1-socket-path=${folder}/${host}/sockets
`;
}

function barmanFile(trial: PostgresTrial): string {
  const { folder } = trial.files;
  const connection = `host=${folder}/a/sockets user=postgres dbname=postgres`;
  return `[barman]
barman_user = postgres
barman_home = ${folder}/barman
barman_lock_directory = ${folder}/barman
[shop]
description = shop
conninfo = ${connection}
streaming_conninfo = ${connection}
backup_method = postgres
archiver = on
immediate_checkpoint = true
`;
}

/** Whether a has WAL that its archive does not have. */
function hasUnarchived(trial: PostgresTrial): boolean {
  const names = readdirSync(join(trial.files.folder, 'a/data/pg_wal/archive_status'));
  return names.some((name) => name.endsWith('.ready'));
}
