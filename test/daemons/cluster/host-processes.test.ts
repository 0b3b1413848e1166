// Tests that all processes of a test host are found and killed, even those with their own group or session, and
// no others.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { until } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { hostEnvironment, hostProcesses, killHostProcesses } from './host-processes.ts';

test("a host's processes are found even in other sessions, and no others", async (t) => {
  const cluster = `koi-nowhere-${process.pid}`;
  const start = (name: string, host: string) =>
    spawn('sh', ['-c', 'setsid sleep 600 & sleep 600 & echo started; wait'], {
      env: { ...process.env, ...hostEnvironment(name, host) },
      stdio: ['ignore', 'pipe', 'ignore'],
    });
  const started = [start(cluster, 'a'), start(cluster, 'ab'), start(`${cluster}-2`, 'a')];
  t.teardown(() => {
    killHostProcesses(cluster);
    killHostProcesses(`${cluster}-2`);
  });
  await Promise.all(started.map(({ stdout }) => once(createInterface(stdout), 'line')));
  // A process shows no environment while it starts another program.
  const sleeps = (id: number) => readFileSync(`/proc/${id}/cmdline`, 'utf8').startsWith('sleep');
  const all = () => [...hostProcesses(cluster), ...hostProcesses(`${cluster}-2`)];
  await until(() => all().filter(sleeps).length === 6);
  t.true(hostProcesses(cluster, 'a').length >= 3);
  killHostProcesses(cluster, 'a');
  t.deepEqual(hostProcesses(cluster, 'a'), []);
  t.true(hostProcesses(cluster, 'ab').length >= 3);
  killHostProcesses(cluster);
  t.deepEqual(hostProcesses(cluster), []);
  t.true(hostProcesses(`${cluster}-2`, 'a').length >= 3);
});

test('a process with an empty environment is found by the folder in its arguments', async (t) => {
  const cluster = `koi-nowhere-${process.pid}-folder`;
  const start = (directory: string) => {
    const words = ['-c', 'echo started; read line', 'sh', directory];
    const child = spawn('sh', words, { env: {}, stdio: ['pipe', 'pipe', 'ignore'] });
    t.teardown(() => child.kill('SIGKILL'));
    return child;
  };
  const own = start(`/dev/shm/${cluster}-run/a`);
  const other = start(`/tmp/${cluster}/ab/run`);
  await Promise.all([own, other].map(({ stdout }) => once(createInterface(stdout), 'line')));
  t.deepEqual(hostProcesses(cluster, 'a'), [own.pid]);
  t.is(hostProcesses(cluster).length, 2);
});
