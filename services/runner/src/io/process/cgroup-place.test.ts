// Tests where koi-runner may create cgroups: with the mounts of several kernels, and on this host.

import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import test, { type ExecutionContext } from 'ava';
import { CgroupTrees, readPopulated, removeCgroup } from './cgroup.ts';
import { missingCgroups } from './cgroup-need.fixture.ts';
import { openCgroupPlace, ownCgroup } from './cgroup-place.ts';
import { fileNameOf } from './text-file.ts';

const HYBRID = [
  '36 30 0:31 / /sys/fs/cgroup/memory rw,relatime shared:9 - cgroup cgroup rw,memory',
  '41 31 0:38 / /sys/fs/cgroup/unified rw,relatime shared:10 - cgroup2 cgroup2 rw',
  '',
].join('\n');

const UNIFIED = '30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n';

const found: readonly (readonly [string, string, string, string])[] = [
  ['a unit', UNIFIED, '0::/system.slice/koi.service\n', '/sys/fs/cgroup/system.slice/koi.service'],
  ['the root', UNIFIED, '0::/\n', '/sys/fs/cgroup/'],
  ['a hybrid', HYBRID, '4:memory:/x\n0::/a\n', '/sys/fs/cgroup/unified/a'],
  [
    'a mount of a part',
    '30 24 0:26 /box/1 /cgroups rw - cgroup2 cgroup2 rw\n',
    '0::/box/1/koi\n',
    '/cgroups/koi',
  ],
];

for (const [what, mountinfo, cgroups, directory] of found) {
  test(`the process's own cgroup is found: ${what}`, (t) => {
    t.is(ownCgroup(mountinfo, cgroups), directory);
  });
}

const missing: readonly (readonly [string, string, string, RegExp])[] = [
  ['without cgroup v2', HYBRID, '4:memory:/x\n', /no cgroup v2/],
  ['without a mount', '', '0::/a\n', /no cgroup2 file system/],
  ['outside of the mount', '1 2 0:3 /box /cg rw - cgroup2 c rw\n', '0::/a\n', /not below/],
  ['outside of the namespace', UNIFIED, '0::/../a\n', /not below/],
];

for (const [what, mountinfo, cgroups, reason] of missing) {
  test(`no cgroups can be created ${what}`, (t) => {
    t.throws(() => ownCgroup(mountinfo, cgroups), { message: reason });
  });
}

const withCgroups = skipIfMissing(test, missingCgroups());

async function openState(t: ExecutionContext): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'koi-place-'));
  t.teardown(() => rm(directory, { recursive: true }));
  return directory;
}

withCgroups('a runner finds its cgroups again, and another runner gets its own', async (t) => {
  const stateDirectory = await openState(t);
  const place = openCgroupPlace(stateDirectory);
  t.is(openCgroupPlace(stateDirectory), place);
  t.regex(basename(place), /^koi-services-/);
  // The test cgroup was removed.
  const left = readdirSync(dirname(place)).filter((name) => name.startsWith(basename(place)));
  t.deepEqual(left, []);
  t.not(openCgroupPlace(await openState(t)), place);
});

withCgroups('the previous directory is removed if its cgroups are empty', async (t) => {
  const stateDirectory = await openState(t);
  const place = openCgroupPlace(stateDirectory);
  const last = join(dirname(place), `koi-test-${process.pid}`);
  t.teardown(() => removeCgroup(last));
  mkdirSync(join(last, 'web', '1'), { recursive: true });
  writeFileSync(join(stateDirectory, 'cgroup'), `${last}\n`);
  t.is(openCgroupPlace(stateDirectory), place);
  t.false(existsSync(last));
});

withCgroups('the previous directory is kept while a process runs in its cgroups', async (t) => {
  const stateDirectory = await openState(t);
  const place = openCgroupPlace(stateDirectory);
  const last = join(dirname(place), `koi-test-${process.pid}-kept`);
  const trees = new CgroupTrees(last);
  const entrance = trees.entranceOf('web');
  const daemon = spawn('/bin/sh', ['-c', 'echo 0 >"$1"; exec sleep 1000', 'sh', entrance]);
  t.teardown(async () => {
    const gone = new Promise((resolve) => daemon.once('exit', resolve));
    trees.kill('web');
    await gone;
    trees.close();
  });
  await until(() => readPopulated(last) === true);
  writeFileSync(join(stateDirectory, 'cgroup'), `${last}\n`);
  // A trial would remove it.
  mkdirSync(`${last}.trial`);
  t.teardown(() => removeCgroup(`${last}.trial`));
  t.is(openCgroupPlace(stateDirectory), last);
  t.true(existsSync(`${last}.trial`), 'a place with processes needs no trial');
  t.not(
    new CgroupTrees(last).entranceOf('web'),
    entrance,
    'the next koi-runner has a cgroup of its own',
  );
});

test('each service name becomes a file name of its own', (t) => {
  const names = ['web', 'WEB', '-web', 'we b', 'we_b', '%we_b', "it's", 'ä', 'x'.repeat(300)];
  const files = names.map(fileNameOf);
  t.is(new Set(files).size, names.length);
  t.is(files[0], 'web');
  for (const file of files) t.regex(file, /^[%A-Za-z0-9_][A-Za-z0-9_-]{0,80}$/);
});

test('a cgroup that exists but cannot be read counts as populated', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'koi-cgroup-'));
  t.true(readPopulated(directory));
  await rm(directory, { recursive: true });
  t.false(readPopulated(directory));
});
