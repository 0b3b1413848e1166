// Tests the agent `command` with real programs: they run on the right hosts, as the right user and with the right
// arguments. After a demotion none of their processes is left, even if they resist.

import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import test, { type ExecutionContext } from 'ava';
import { type Settings, TrialService } from './trial-service.ts';

/** The agent keeps its state in /run. */
const asRoot = skipIfMissing(test, missingRoot());

const RESTART = { restart: 'on-success', 'restart-delay': '10' };

/** A service that runs some lines of sh in the foreground. */
function open(t: ExecutionContext, program: string, settings: Settings = {}): TrialService {
  const defaults = { when: 'master', user: '', directory: '', 'environment-file': '' };
  const command = ['/bin/sh', '-c', program, 'program', 'two words', '', '*'];
  const all = { ...defaults, 'stop-signal': 'TERM', command, ...settings };
  const service = new TrialService({ agent: 'command', settings: all });
  t.teardown(() => {
    service.run('stop', { KOI_TIME: '1000' });
    service.remove();
  });
  return service;
}

async function untilLogs(service: TrialService, what: RegExp): Promise<void> {
  await until(() => what.test(service.log), {
    what: `it logs ${what}`,
    explain: () => service.log,
  });
}

/** The number of processes that the service has started, found by their environment. */
function processesOf(service: TrialService): number {
  const look = `grep -lsF 'KOI_TELL=${service.tell}' /proc/[0-9]*/environ | wc -l`;
  return Number(spawnSync('sh', ['-c', look], { encoding: 'utf8' }).stdout);
}

asRoot('the program runs only on the master, and no process is left after a demote', async (t) => {
  const service = open(t, 'sleep 1000 & echo "runs with $#: $1, $2, $3"; wait');
  t.deepEqual(service.run('start'), { code: 0, said: '' });
  t.is(service.run('status').code, 0);
  t.is(service.runPromoted('status').code, 91);
  t.is(processesOf(service), 0);
  for (const _ of [1, 2]) t.is(service.runPromoted('promote').code, 0);
  await untilLogs(service, /^runs with 3: two words, , \*$/m);
  t.is(service.runPromoted('status').code, 90);
  t.is(service.run('status').code, 90, 'a backup on which the program runs reports that');
  for (const _ of [1, 2]) t.deepEqual(service.runPromoted('demote'), { code: 0, said: '' });
  t.is(processesOf(service), 0);
  t.is(service.run('status').code, 0);
  t.is(service.log.match(/runs with/g)?.length, 1);
});

asRoot('with `when: always` the program runs on every host', async (t) => {
  const service = open(t, 'echo runs; exec sleep 1000', { when: 'always' });
  t.is(service.run('status').code, 92);
  t.is(service.run('start').code, 0);
  await untilLogs(service, /^runs$/m);
  t.is(service.run('status').code, 91);
  t.is(service.runPromoted('promote').code, 0);
  t.is(service.runPromoted('status').code, 90);
  t.is(service.runPromoted('demote').code, 0);
  t.is(service.run('status').code, 91);
  t.is(service.run('stop').code, 0);
  t.is(processesOf(service), 0);
  t.is(service.run('status').code, 92);
});

asRoot('a program that exits has failed, and koi learns of it at once', async (t) => {
  const service = open(t, 'sleep 1000 & echo first; printf "no *\\n\\n" >&2; exit 3', RESTART);
  t.is(service.runPromoted('promote').code, 0);
  await untilLogs(service, /^\/bin\/sh exited with code 3$/m);
  const asked = join(service.folder, 'tell/ask/50-trial');
  await until(() => existsSync(asked) && processesOf(service) === 0, { every: 20 });
  const said = '/bin/sh exited with code 3: no *';
  t.deepEqual(service.runPromoted('status'), { code: 1, said });
  t.is(service.runPromoted('stop').code, 0);
  t.is(service.run('status').code, 0);
});

asRoot('a clean end is a failure by default, and at the start limit', async (t) => {
  for (const [settings, starts] of [
    [{}, 1],
    [RESTART, 5],
  ] as const) {
    const service = open(t, 'echo runs', settings);
    service.runPromoted('promote');
    await untilLogs(service, /exited with code 0/);
    await until(() => service.runPromoted('status').code === 1);
    t.is(service.log.match(/^runs$/gm)?.length, starts);
  }
});

asRoot('a worker starts again without its leftovers, but only under the lease', async (t) => {
  const service = open(t, 'sleep 1000 & echo runs; mkdir once || touch ../lock.1', RESTART);
  writeFileSync(join(service.folder, 'lease'), `1 ${Number.MAX_SAFE_INTEGER} 0\n`);
  service.runPromoted('promote', { KOI_LEASE: service.folder });
  await until(() => service.runPromoted('status').code === 91);
  t.is(service.log.match(/^runs$/gm)?.length, 2);
  t.is(processesOf(service), 0);
});

asRoot('a worker counts as promoted in its pause, which a demotion ends', async (t) => {
  const service = open(t, 'true', { ...RESTART, 'restart-delay': '100000' });
  service.runPromoted('promote');
  await untilLogs(service, /will be restarted/);
  t.is(service.runPromoted('status').code, 90);
  t.is(service.runPromoted('demote').code, 0);
  t.is(processesOf(service), 0);
});

asRoot("the program's user can open /dev/stderr", async (t) => {
  const service = open(t, 'echo opens >/dev/stderr; kill -KILL $$', { user: 'daemon' });
  service.runPromoted('promote');
  await until(() => service.runPromoted('status').code === 1);
  t.regex(service.log, /\(signal KILL\): opens$/m);
});

asRoot('F1: a program that has crashed runs again in the same epoch', async (t) => {
  const service = open(t, 'mkdir crashed && exit 3; echo runs; exec sleep 1000');
  t.is(service.runPromoted('promote').code, 0);
  await until(() => service.runPromoted('status').code === 1);
  t.is(service.runPromoted('stop', { KOI_REASON: 'failure' }).code, 0);
  for (const action of ['status', 'start', 'status'])
    t.is(service.run(action, { KOI_STATE: 'master' }).code, 0);
  t.is(service.runPromoted('promote').code, 0);
  await untilLogs(service, /^runs$/m);
  t.is(service.runPromoted('status').code, 90);
});

asRoot(
  'a program that does not stop is killed with its children after half of the time',
  async (t) => {
    const service = open(t, "trap '' TERM; sleep 1000 & echo runs; while :; do sleep 1000; done");
    t.is(service.runPromoted('promote').code, 0);
    await untilLogs(service, /^runs$/m);
    const began = performance.now();
    const { code } = service.runPromoted('demote', { KOI_TIME: '2000', KOI_REASON: 'lost-lease' });
    const took = performance.now() - began;
    t.is(code, 0);
    t.true(took >= 1_000, `${took} ms`);
    t.is(processesOf(service), 0);
  },
);

asRoot('a program is still found if its watcher was killed', async (t) => {
  const service = open(t, 'echo runs; sleep 1000');
  t.is(service.runPromoted('promote').code, 0);
  await untilLogs(service, /^runs$/m);
  const [watcher] = readFileSync(service.memory, 'utf8').split(' ');
  process.kill(Number(watcher), 'SIGKILL');
  t.is(service.runPromoted('status').code, 90);
  t.is(service.runPromoted('demote', { KOI_TIME: '4000' }).code, 0);
  t.is(processesOf(service), 0);
});

asRoot('the program gets its stop signal, even one that shells make it ignore', async (t) => {
  const program = "trap 'echo ends by INT; exit' INT; echo runs; while :; do sleep 0.05; done";
  const service = open(t, program, { 'stop-signal': 'INT' });
  t.is(service.runPromoted('promote').code, 0);
  await untilLogs(service, /^runs$/m);
  t.deepEqual(service.runPromoted('demote'), { code: 0, said: 'ends by INT' });
});

asRoot('the program runs as its user, in its directory, with its environment', async (t) => {
  const program = 'echo "$(id -un):$(id -Gn):$PWD:$HOME:$PLAIN:$QUOTED:$KOI_EPOCH"; sleep 1000';
  const file = join('/run', `koi-test-${process.pid}.env`);
  writeFileSync(file, '# secrets\n\nPLAIN=a b=$HOME\nQUOTED="c d"', { mode: 0o600 });
  t.teardown(() => spawnSync('rm', [file]));
  const settings = { user: 'daemon', directory: '/usr', 'environment-file': file };
  const service = open(t, program, settings);
  t.deepEqual(service.run('start'), { code: 0, said: '' });
  t.is(service.runPromoted('promote').code, 0);
  await untilLogs(service, /^daemon:daemon:\/usr:\/usr\/sbin:a b=\$HOME:c d:1$/m);
});

asRoot('the environment may come from Windows, and a wrong line is not repeated', async (t) => {
  const service = open(t, 'echo "got $ONE,$TWO."; sleep 1000');
  const file = join(service.folder, 'env');
  const changes = { KOI_SET_ENVIRONMENT_FILE: file };
  writeFileSync(file, '\ufeffONE="1"\r\n\r\nexport TWO=2\r\n');
  service.runPromoted('promote', changes);
  await untilLogs(service, /^got 1,2\.$/m);
  service.runPromoted('demote');
  writeFileSync(file, 'ONE=1\nhush-hush=\n');
  service.runPromoted('promote', changes);
  await untilLogs(service, /^line 2 of .*env is not of the form NAME=value$/m);
  t.notRegex(service.log, /hush/);
});

asRoot("the program's user gets nothing of root's by a link", async (t) => {
  const service = open(t, 'echo "got $KEY in $(ls)"; sleep 1000', { user: 'daemon' });
  const place = (path: string) => join(service.folder, path);
  chmodSync(service.folder, 0o755);
  mkdirSync(place('private/open'), { recursive: true });
  writeFileSync(place('private/open/env'), 'KEY=hush\n');
  chmodSync(place('private'), 0o700);
  mkdirSync(place('home'));
  chownSync(place('home'), 1, 1);
  symlinkSync('../private/open', place('home/current'));
  const file = { KOI_SET_ENVIRONMENT_FILE: place('home/current/env') };
  const directory = { KOI_SET_DIRECTORY: place('home/current') };
  t.regex(service.run('start', file).said, /is reached through a link .* daemon cannot read its/);
  service.runPromoted('promote', directory);
  await untilLogs(service, /can't cd to/);
  service.runPromoted('demote');
  // What the user may open anyway goes on working.
  chmodSync(place('private'), 0o755);
  service.runPromoted('promote', { ...file, ...directory });
  await untilLogs(service, /^got hush in env$/m);
});

test('settings that cannot work are refused before the program is needed', (t) => {
  const refusals: readonly (readonly [Settings, RegExp])[] = [
    [{ user: 'nobody-here' }, /^the user nobody-here does not exist on this host$/],
    [
      { command: ['/usr/bin/gatewey', '-x'] },
      /^the program \/usr\/bin\/gatewey was not found on this host$/,
    ],
    [{ 'environment-file': '/none' }, /^\/none cannot be read$/],
    [{ directory: '/none' }, /can't cd to \/none$/],
  ];
  for (const [settings, sentence] of refusals) {
    const { code, said } = open(t, '', settings).run('start');
    t.not(code, 0);
    t.regex(said, sentence);
  }
});

asRoot('a program whose record was removed is not started twice, and still ends', async (t) => {
  const service = open(t, 'echo runs; exec sleep 1000');
  t.is(service.runPromoted('promote').code, 0);
  await untilLogs(service, /^runs$/m);
  const processes = processesOf(service);
  for (const [action, code] of [
    ['status', 90],
    ['promote', 0],
  ] as const) {
    rmSync(service.memory);
    t.is(service.runPromoted(action).code, code);
    t.is(processesOf(service), processes);
  }
  rmSync(service.memory);
  t.is(service.runPromoted('demote').code, 0);
  await until(() => processesOf(service) === 0);
});
