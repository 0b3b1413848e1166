// Tests koi-runner as a process: its signals, and its first log lines, about its build and an earlier process.

import { type ChildProcess, spawn } from 'node:child_process';
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { RunnerService } from '@koi/gen/koi/runner/v1/runner_service_pb';
import { keepOutput } from '@koi/lib/base/kept-logs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import { VERSION } from '@koi/lib/base/version';
import { lockDirectory } from '@koi/lib/daemon/directory-lock';
import { koiError } from '@koi/lib/rpc/errors';
import { createServer, listen } from '@koi/lib/server/server';
import test, { type ExecutionContext } from 'ava';

const MAIN = fileURLToPath(new URL('../dist/koi-runner.js', import.meta.url));

/** The limit of every wait for a process, in milliseconds. */
const PROCESS_MAX = 60_000;

function run(t: ExecutionContext, ...args: readonly string[]) {
  const child = spawn(process.execPath, [MAIN, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  keepOutput('runner', child);
  const said = { out: '', err: '' };
  child.stdout.on('data', (data) => {
    said.out += data;
  });
  child.stderr.on('data', (data) => {
    said.err += data;
  });
  const timer = setTimeout(() => child.kill('SIGKILL'), PROCESS_MAX);
  t.teardown(() => child.kill('SIGKILL'));
  // Not `close`, because koi-deadman shares standard error and outlives a killed koi-runner.
  const ended = new Promise<number | string | null>((resolve) => {
    child.on('exit', (code, signal) => {
      clearTimeout(timer);
      resolve(code ?? signal);
    });
  });
  const saying = (text: string) =>
    new Promise<void>((resolve) => {
      const look = () => {
        if (said.err.includes(text)) resolve();
      };
      child.stderr.on('data', look);
      child.once('exit', () => resolve());
      look();
    });
  return { child, said, ended, saying };
}

/** The messages in a log, in order. */
function sentences(log: string): readonly string[] {
  return log
    .split('\n')
    .filter((line) => line.startsWith('{'))
    .map((line) => String(JSON.parse(line).msg));
}

/** A host's directory without services. By default no elector answers. */
async function hostOf(
  t: ExecutionContext,
  elector = '127.0.0.1:1',
): Promise<{ folder: string; file: string }> {
  const folder = await mkdtemp(join(tmpdir(), 'koi-runner-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  await mkdir(join(folder, 'services'));
  const file = join(folder, 'koi.yaml');
  await writeFile(
    file,
    `cluster: test
name: a
electors: [{ name: a, address: "${elector}" }]
runner: { servicesDirectory: services, stateDirectory: state, socket: runner.sock }
`,
  );
  return { folder, file };
}

async function end(child: ChildProcess, signal: NodeJS.Signals, ended: Promise<unknown>) {
  child.kill(signal);
  return await ended;
}

test('--help explains the signals, including SIGUSR2', async (t) => {
  const { said, ended } = run(t, '--help');
  t.is(await ended, 0);
  t.regex(said.out, /\n {2}SIGTERM, SIGINT {2}demotes and stops/);
  t.regex(said.out, /\n {2}SIGUSR2 {10}detaches: exits 0 and leaves everything running/);
  t.regex(said.out, /\n {2}SIGHUP {11}reloads the configuration/);
});

test('SIGTERM and SIGUSR2 end it cleanly during its start too', async (t) => {
  const { file } = await hostOf(t);
  for (const signal of ['SIGTERM', 'SIGUSR2'] as const) {
    const runner = run(t, '--config', file);
    // Its first log line, long before it listens.
    await runner.saying(
      signal === 'SIGTERM' ? 'no record of an earlier' : 'resuming from the state of',
    );
    t.is(await end(runner.child, signal, runner.ended), 0);
  }
});

test('SIGUSR2 ends it cleanly while it waits for the state directory', async (t) => {
  const { folder, file } = await hostOf(t);
  const asked = Promise.withResolvers<void>();
  const lock = await lockDirectory(join(folder, 'state'), asked.resolve);
  const runner = run(t, '--config', file);
  await asked.promise;
  runner.child.kill('SIGUSR2');
  await delay(100);
  await lock.release();
  t.is(await runner.ended, 0, runner.said.err);
});

test('its log begins with its build, and where it continues or that there is no record', async (t) => {
  const { folder, file } = await hostOf(t);
  const first = run(t, '--config', file);
  await first.saying('reports to 1 electors');
  await end(first.child, 'SIGKILL', first.ended);
  t.true(sentences(first.said.err)[0]?.startsWith(`version ${VERSION}`));
  t.is(
    sentences(first.said.err)[1],
    `there is no record of an earlier process in ${folder}/state: ` +
      'the status scripts will show which services are running',
  );
  const second = run(t, '--config', file);
  await second.saying('reports to 1 electors');
  t.is(await end(second.child, 'SIGUSR2', second.ended), 0);
  t.is(
    sentences(second.said.err)[1],
    'resuming from the state of an earlier process: no services; it never held a lease',
  );
  await writeFile(join(folder, 'state', 'record.json'), '{');
  const third = run(t, '--config', file);
  await third.saying('reports to 1 electors');
  t.is(await end(third.child, 'SIGTERM', third.ended), 0);
  t.true(sentences(third.said.err)[1]?.startsWith(`${folder}/state/record.json is damaged: `));
});

test('a copied host that is refused again and again logs each message once', async (t) => {
  let attempts = 0;
  const server = createServer();
  server.add(RunnerService, {
    async *attach() {
      attempts += 1;
      const text = 'another runner named a is already connected and responding';
      yield await Promise.reject(koiError('SESSION_TAKEN', text));
    },
  });
  const elector = await listen(server, '127.0.0.1:0');
  t.teardown(() => elector.stop(0));
  const { file } = await hostOf(t, elector.address);
  const runner = run(t, '--config', file);
  await runner.saying('lost the connection');
  await until(() => attempts >= 5);
  t.is(await end(runner.child, 'SIGTERM', runner.ended), 0);
  const said = sentences(runner.said.err);
  t.is(said.filter((sentence) => sentence.includes('refused this runner')).length, 1);
  t.is(said.filter((sentence) => sentence === 'lost the connection to elector a').length, 1);
});

test('if two use one services directory, the second promotes nothing and names the first', async (t) => {
  const one = await hostOf(t);
  const other = await hostOf(t);
  await rm(join(other.folder, 'services'), { recursive: true });
  await symlink(join(one.folder, 'services'), join(other.folder, 'services'));
  const runners = [one, other].map(({ file }) => run(t, '--config', file));
  await Promise.race(runners.map((runner) => runner.saying('another koi-runner')));
  const told = runners.map(
    ({ said }) => /another koi-runner, process (\d+), is using/.exec(said.err)?.[1],
  );
  const ids = runners.map(({ child }) => String(child.pid));
  // Either of the two may be first.
  t.deepEqual(told, told[0] === undefined ? [undefined, ids[0]] : [ids[1], undefined]);
  for (const { child, ended } of runners) t.is(await end(child, 'SIGTERM', ended), 0);
});
