// Tests the package's launcher, and the notifications that its daemons send to systemd. The bundles are installed as
// in the package, and the notification socket is real. test/booted tests the units with a real systemd.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { keepOutput } from '@koi/lib/base/kept-logs.fixture';
import test, { type ExecutionContext } from 'ava';
import { freePorts } from '../../daemons/cluster/free-port.ts';
import { listenForNotices } from './notify-listener.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));

type Daemon = 'elector' | 'runner';

/** Creates the files of the package in /usr/lib/koi and /usr/sbin, and a configuration of one host. */
async function install(t: ExecutionContext): Promise<string> {
  // The space in the path finds missing quotes.
  const folder = mkdtempSync(join(tmpdir(), 'koi daemon-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const home = join(folder, 'lib');
  for (const name of ['lib', 'sbin', 'run', 'services']) mkdirSync(join(folder, name));
  symlinkSync(process.execPath, join(home, 'node'));
  copyFileSync(join(root, 'packaging/koi-daemon'), join(home, 'koi-daemon'));
  writeFileSync(join(home, 'package.json'), '{ "type": "module" }');
  for (const daemon of ['elector', 'runner']) {
    const bundle = join(root, `services/${daemon}/dist/koi-${daemon}.js`);
    if (!existsSync(bundle)) throw new Error(`${bundle} is not there: npm run build makes it`);
    copyFileSync(bundle, join(home, `koi-${daemon}.js`));
    symlinkSync('../lib/koi-daemon', join(folder, 'sbin', `koi-${daemon}`));
  }
  for (const name of ['koi-deadman', 'koi-pin', 'koi-script', 'koi-fresh-start']) {
    copyFileSync(join(root, 'services/runner/dist', name), join(home, name));
  }
  const [port = 0] = await freePorts(1);
  writeFileSync(
    join(folder, 'koi.yaml'),
    `cluster: launched
name: a
electors: [{ name: a, address: "127.0.0.1:${port}" }]
elector: { stateDirectory: state, socket: elector.sock }
runner: { stateDirectory: run, socket: runner.sock, servicesDirectory: services }
`,
  );
  return folder;
}

function start(t: ExecutionContext, folder: string, daemon: Daemon): ChildProcess {
  const env = {
    PATH: '/usr/bin:/bin',
    NOTIFY_SOCKET: join(folder, 'notify'),
    // The loop feeds the watchdog every 100 ms, so at each deadline.
    WATCHDOG_USEC: '300000',
  };
  const parameters = ['--config', join(folder, 'koi.yaml')];
  const program = join(folder, 'sbin', `koi-${daemon}`);
  const child = spawn(program, parameters, { env, stdio: ['ignore', 'ignore', 'pipe'] });
  keepOutput('daemon', child);
  child.stderr?.resume();
  t.teardown(() => child.kill('SIGKILL'));
  return child;
}

function socketsOf(id: number): readonly string[] {
  const folder = `/proc/${id}/fd`;
  return readdirSync(folder)
    .map((name) => readlinkSync(join(folder, name)))
    .filter((target) => target.startsWith('socket:'));
}

/** The child processes of a process. */
function childrenOf(id: number): readonly number[] {
  const { stdout } = spawnSync('ps', ['-o', 'pid=', '--ppid', String(id)], { encoding: 'utf8' });
  return stdout.trim().split(/\s+/).filter(Boolean).map(Number);
}

test('an elector notifies systemd: ready, status, watchdog, reload and stop', async (t) => {
  const folder = await install(t);
  const systemd = await listenForNotices(join(folder, 'notify'));
  t.teardown(() => systemd.close());
  const elector = start(t, folder, 'elector');
  const exit = once(elector, 'exit');
  await systemd.hear(/READY=1/);
  t.true(existsSync(join(folder, 'elector.sock')), 'it listens before it is ready');
  await systemd.hear(/^STATUS=leader, term \d+: a leads, no master$/);
  await systemd.hear(/WATCHDOG=1/);
  elector.kill('SIGHUP');
  await systemd.hear(/RELOADING=1/);
  await systemd.hear(/READY=1/);
  elector.kill('SIGTERM');
  await systemd.hear(/STOPPING=1/);
  const [code] = await exit;
  t.is(code, 0);
});

test('no child of koi-runner inherits the notification socket', async (t) => {
  const folder = await install(t);
  const systemd = await listenForNotices(join(folder, 'notify'));
  t.teardown(() => systemd.close());
  const runner = start(t, folder, 'runner');
  const exit = once(runner, 'exit');
  await systemd.hear(/READY=1/);
  await systemd.hear(/^STATUS=disconnected: no services$/);
  await systemd.hear(/WATCHDOG=1/);
  const [deadman = 0] = childrenOf(runner.pid ?? 0);
  t.not(deadman, 0);
  t.deepEqual(
    socketsOf(deadman).filter((socket) => socketsOf(runner.pid ?? 0).includes(socket)),
    [],
  );
  runner.kill('SIGUSR2');
  await systemd.hear(/STOPPING=1/);
  const [code] = await exit;
  t.is(code, 0);
});

test('a launcher that cannot reach systemd reports it and starts nothing', async (t) => {
  const folder = await install(t);
  const { status, stderr } = spawnSync(join(folder, 'sbin/koi-elector'), [], {
    env: { NOTIFY_SOCKET: join(folder, 'nowhere') },
    encoding: 'utf8',
  });
  t.is(status, 70);
  t.regex(stderr, /^koi-elector: cannot reach systemd at .*nowhere: No such file or directory$/m);
});
