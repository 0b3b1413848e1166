// Tests that a cgroup that a service has named is killed with the service, but never one that contains koi-runner.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { missingCgroups } from './cgroup-need.fixture.ts';
import { cgroupMount, killNamedCgroups, namedCgroups } from './cgroup-place.ts';

function listOf(t: ExecutionContext, ...lines: readonly string[]): string {
  const directory = mkdtempSync(join(tmpdir(), 'koi-named-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'cgroups');
  writeFileSync(file, `${lines.join('\n')}\n`);
  return file;
}

const withCgroups = skipIfMissing(test, missingCgroups());

withCgroups('all processes in a named cgroup are killed', async (t) => {
  const mount = cgroupMount();
  if (mount === undefined) throw new Error('this test needs cgroups of version 2');
  const name = `koi-named-${process.pid}`;
  const directory = join(mount, name);
  mkdirSync(directory);
  t.teardown(() => rmdirSync(directory));
  const child = spawn('sleep', ['600'], { detached: true, stdio: 'ignore' });
  const ended = once(child, 'exit');
  writeFileSync(join(directory, 'cgroup.procs'), String(child.pid));
  const isGone = killNamedCgroups(listOf(t, `/${name}`, '/koi-never-made'));
  t.deepEqual(await ended, [null, 'SIGKILL']);
  t.true(isGone());
  t.false(existsSync(join(mount, 'koi-never-made')));
});

test('a cgroup that contains koi-runner is not killed, nor is the root', (t) => {
  const own = /^0::(\/.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '/';
  t.deepEqual(namedCgroups(listOf(t, own, '/', '', '..', '/../')), []);
  t.deepEqual(namedCgroups(join(tmpdir(), 'koi-no-such-file')), []);
});
