// Tests copies of the data: into a mount point, through links to other disks, and no third one after two that did not
// help.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, lstatSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../programs/agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import { putOwnFiles } from './own-files.ts';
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

  await untilSays(trial, b, /not enough space in .* for a copy of/);
  spawnSync('nsenter', [...enter.slice(1), 'mount', '-o', 'remount,size=500m', data]);
  const space = join(trial.files.folder, 'space');
  spawnSync('install', ['-d', '-o', 'postgres', space]);
  trial.sql(a, `create tablespace other location '${space}'`);
  await untilSays(trial, b, /has a tablespace in .*\/space, /);
  const small = ['mount', '-t', 'tmpfs', '-o', `size=1m,uid=${user}`, 'tmpfs', space];
  spawnSync('nsenter', [...enter.slice(1), ...small]);
  const file = join(space, readdirSync(space)[0] ?? '', 'filler');
  trial.files.write(file, 'x'.repeat(3_000_000));
  await untilSays(trial, b, /not enough space in \S+\/space for a copy of ., which has 2\.0 MiB/);
  rmSync(file);
  trial.sql(a, 'drop tablespace other');

  const unreadable = join(trial.files.folder, a, 'data/unreadable');
  spawnSync('install', ['-m', '600', '/dev/null', unreadable]);
  await untilSays(trial, b, /unreadable/);
  await untilSays(trial, b, /unreadable/);
  await untilSays(trial, b, /two copies from . did not help: .*unreadable/);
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
  // The WAL of other data, and an archive, are on that disk too.
  asPostgres('mkdir', place('fast/wal/koi.1'), place('fast/wal/archive'));
  trial.files.write(place('data.koi'), 'broken\n');
  const before = trial.said(b).length;
  await trial.untilFollows(b);
  await trial.untilInStep(a, b, c);
  t.regex(trial.said(b).slice(before), /copies all data/);
  t.true(lstatSync(place('data')).isSymbolicLink());
  t.true(lstatSync(place('large/data/pg_wal')).isSymbolicLink());
  t.deepEqual(readdirSync(place('large')), ['data']);
  // The old WAL is gone.
  t.regex(readdirSync(place('fast/wal')).toSorted().join(' '), /^archive koi\.1 koi\.\d+$/);
  t.regex(trial.said(b).slice(before), /fast\/wal untouched: archive, koi\.1$/m);
});

test("a copy leaves the host's files and settings alone, and takes no foreign directory for its own", async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.sql(b, "alter system set work_mem = '5MB'");
  const own = putOwnFiles(t, trial, b, ['server.key', 'base/saved/table', 'koi.copy/notes']);
  putOwnFiles(t, trial, a, ['server.key', 'koi.rest/notes']);
  trial.kill(b);
  trial.files.write(trial.fileOf(b, 'data.koi'), 'broken\n');
  await untilSays(trial, b, /koi needs the path .*koi\.copy, .*: move it elsewhere/);
  t.deepEqual(own.changed(), []);
  rmSync(trial.fileOf(b, 'data/koi.copy'), { recursive: true });
  await trial.untilFollows(b);
  await trial.untilInStep(a, b, c);
  t.deepEqual(own.changed(), ['koi.copy/notes']);
  t.false(existsSync(trial.fileOf(b, 'data/koi.rest')));
  t.is(trial.sql(b, 'show work_mem'), '5MB');
  trial.sql(b, 'alter system reset work_mem');
});

test('nothing is copied into the parent of the data', async (t) => {
  const { trial, b } = await settledTrial(t);
  trial.run(b, 'stop');
  trial.enter(b, [], { data: trial.fileOf(b, '') });
  await untilSays(
    trial,
    b,
    /is not a data directory, but contains a cluster in .* the "data" setting/,
  );
  trial.cutPower(b);
  t.true(existsSync(trial.fileOf(b, 'data')));
});

/** Runs a host's scripts as koi would until its log has these words, and then kills its processes. */
async function untilSays(trial: PostgresTrial, host: Host, words: RegExp): Promise<void> {
  await trial.untilSaid(host, words);
  trial.kill(host);
}
