// Tests copies of the data: into a mount point, through links to other disks, and no third one after two that did not
// help.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { lstatSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import { asPostgres } from './postgres-files.ts';
import type { PostgresTrial } from './postgres-trial.ts';
import { settledTrial } from './shared-trial.ts';

test('a copy fills a mount point; after two failed ones, an administrator must order the next', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const data = join(trial.files.folder, b, 'data');
  trial.kill(b);
  // A disk of its own, in a mount namespace that ends with this process.
  const { user } = trial.files;
  const mount = `mount -t tmpfs -o size=12m,uid=${user},gid=${user} tmpfs '${data}'`;
  const script = `${mount} && mkdir -m 700 '${data}/lost+found' && echo ready && exec cat`;
  const holder = spawn('unshare', ['--mount', 'sh', '-c', script], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  t.teardown(() => holder.kill('SIGKILL'));
  await once(holder.stdout, 'data');
  const enter = ['nsenter', `--mount=/proc/${holder.pid}/ns/mnt`, '--'];
  trial.enter(b, enter);

  await untilSays(trial, b, /no room in .* for a copy of/);
  spawnSync('nsenter', [...enter.slice(1), 'mount', '-o', 'remount,size=500m', data]);
  const space = join(trial.files.folder, 'space');
  spawnSync('install', ['-d', '-o', 'postgres', space]);
  trial.sql(a, `create tablespace other location '${space}'`);
  await untilSays(trial, b, /has a tablespace in .*\/space, /);
  trial.sql(a, 'drop tablespace other');

  const unreadable = join(trial.files.folder, a, 'data/unreadable');
  spawnSync('install', ['-m', '600', '/dev/null', unreadable]);
  await untilSays(trial, b, /unreadable/);
  await untilSays(trial, b, /unreadable/);
  await untilSays(trial, b, /two copies of . did not help: .*unreadable/);
  rmSync(unreadable);
  trial.run(b, 'stop', { KOI_REASON: 'planned' });
  await trial.untilFollows(b);
  await trial.untilInStep(a, b, c);
  const list = spawnSync('nsenter', [...enter.slice(1), 'ls', data], { encoding: 'utf8' }).stdout;
  t.regex(list, /^PG_VERSION$/m);
  t.notRegex(list, /koi\.(new|copy|rest)/);

  trial.kill(b);
  trial.enter(b);
});

test('a copy follows the links to other disks, for the data and for the WAL', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const place = (name: string): string => join(trial.files.folder, b, name);
  trial.kill(b);
  asPostgres('mkdir', place('large'), place('fast'));
  renameSync(place('data'), place('large/data'));
  asPostgres('ln', '-s', place('large/data'), place('data'));
  renameSync(place('data/pg_wal'), place('fast/wal'));
  asPostgres('ln', '-s', place('fast/wal'), place('data/pg_wal'));
  trial.files.write(place('data.koi'), 'broken\n');
  const before = trial.said(b).length;
  await trial.untilFollows(b);
  await trial.untilInStep(a, b, c);
  t.regex(trial.said(b).slice(before), /copies all data/);
  t.true(lstatSync(place('data')).isSymbolicLink());
  t.true(lstatSync(place('large/data/pg_wal')).isSymbolicLink());
  t.deepEqual(readdirSync(place('large')), ['data']);
  // The old WAL is gone.
  t.is(readdirSync(place('fast/wal')).length, 1);
});

/** Runs a host's scripts as koi would until its log has these words, and then kills its processes. */
async function untilSays(trial: PostgresTrial, host: Host, words: RegExp): Promise<void> {
  await trial.untilSaid(host, words);
  trial.kill(host);
}
