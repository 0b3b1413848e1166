// Tests which scripts and services get a real-time priority on a busy host.

import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { copyFile, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import type { TakedownReason } from '@koi/lib/base/service-action';
import { until } from '@koi/lib/base/until.fixture';
import { readScheduling } from '@koi/lib/daemon/scheduling';
import test from 'ava';
import type { Action } from '../../core/facts/service-definition.ts';
import { Stage } from '../script/script-stage.fixture.ts';
import { CgroupTrees } from './cgroup.ts';
import { missingCgroups } from './cgroup-need.fixture.ts';
import { cgroupMount } from './cgroup-place.ts';
import { findDeadmanProgram } from './deadman-program.ts';
import { readProcess } from './living-process.ts';
import { changePriority } from './priority.ts';

/** As the launcher does for koi-runner. If a container does not permit it, all priorities stay normal. */
const { status } = spawnSync('chrt', ['--rr', '--pid', '2', String(process.pid)]);
const isAllowed = status === 0;

const scripts: readonly (readonly [Action, TakedownReason | undefined, boolean])[] = [
  ['start', undefined, false],
  ['status', undefined, false],
  ['promote', undefined, false],
  ['demote', 'planned', false],
  ['demote', 'lost-lease', true],
  ['stop', 'shutdown', false],
  ['stop', 'lost-lease', true],
  ['failed', undefined, false],
];

for (const [action, reason, hurries] of scripts) {
  const what = reason === undefined ? action : `${reason} ${action}`;
  test(`a ${what} script has ${hurries ? 'a real-time' : 'a normal'} priority`, async (t) => {
    const stage = await Stage.open(t, { copied: true });
    const directory = join(stage.services, 'slow');
    if (action !== 'start') await copyFile(join(directory, 'start'), join(directory, action));
    const state = 'standby' as const;
    const environment = { promoted: true, state, epoch: 0, master: undefined, reason };
    // The priority of an earlier script has no effect, though the same wrapper may have run it.
    if (action !== 'status') await stage.ended(stage.run('slow', 'status'));
    const run = stage.run('slow', action, { environment });
    const wrapper = await stage.started(run);
    await stage.line(/^it begins$/);
    const [script = 0] = childrenOf(wrapper);
    t.is(readScheduling(script)?.realTime, hurries && isAllowed);
    stage.release();
    t.deepEqual(await stage.ended(run), { kind: 'exited', code: 5 });
  });
}

test('a daemon that a lost-lease script has detached has a normal priority', async (t) => {
  const stage = await Stage.open(t, { copied: true });
  const text = `#!/bin/sh\necho "daemon $(setsid sh -c 'sleep 60 >/dev/null 2>&1 & echo $!')"\n`;
  writeFileSync(join(stage.services, 'slow/demote'), text, { mode: 0o755 });
  const reason = 'lost-lease' as const;
  const environment = {
    promoted: true,
    state: 'standby' as const,
    epoch: 0,
    master: undefined,
    reason,
  };
  await stage.ended(stage.run('slow', 'demote', { environment }));
  const daemon = Number((await stage.line(/^daemon (\d+)$/))[1]);
  t.teardown(() => process.kill(daemon, 'SIGKILL'));
  t.false(readScheduling(daemon)?.realTime);
});

test('a service has a real-time priority while it is taken down', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'koi-priority-'));
  t.teardown(() => rm(directory, { recursive: true }));
  // A process without a parent in its own group, like one that a script has left running.
  const left = 'chrt --other --pid 0 $$; sleep 60 >/dev/null 2>&1 & echo $! $$';
  const { stdout } = spawnSync('setsid', ['sh', '-c', left], { encoding: 'utf8' });
  const [id = 0, group = 0] = stdout.trim().split(' ').map(Number);
  t.teardown(() => process.kill(id, 'SIGKILL'));
  const file = join(directory, 'group');
  writeFileSync(file, `${group} 1\n`);
  t.false(readScheduling(id)?.realTime);
  for (const [what, expected] of [
    ['raise', isAllowed],
    ['reset', false],
  ] as const) {
    changePriority(what, [{ kind: 'groups', file }]);
    for (
      let waited = 0;
      readScheduling(id)?.realTime !== expected && waited < 10_000;
      waited += 10
    ) {
      await sleep(10);
    }
    t.is(readScheduling(id)?.realTime, expected, what);
  }
});

const withRealTime = skipIfMissing(test, isAllowed ? undefined : 'real-time priorities');

for (const [caller, owns, given] of [
  ['koi-runner', ['2'], 1],
  ['koi-deadman', ['3'], 2],
  ['koi-deadman, after koi-runner,', ['2', '3'], 2],
] as const) {
  withRealTime(`${caller} gives a service the priority just below its own`, async (t) => {
    const directory = await mkdtemp(join(tmpdir(), 'koi-priority-'));
    const service = spawn('chrt', ['--other', '0', 'sleep', '60'], { detached: true });
    const id = service.pid ?? 0;
    t.teardown(async () => {
      service.kill('SIGKILL');
      await rm(directory, { recursive: true });
    });
    await until(() => readScheduling(id)?.realTime === false);
    writeFileSync(join(directory, 'groups'), `${id} 0\n`);
    const program = join(dirname(findDeadmanProgram()), 'koi-priority');
    for (const own of owns)
      spawnSync('chrt', ['--rr', own, program, '0', 'raise', join(directory, 'groups')]);
    t.is(readScheduling(id)?.priority, given);
  });
}

const withCgroups = skipIfMissing(test, isAllowed ? missingCgroups() : 'real-time priorities');

withCgroups('so has a server in a cgroup of its own, except for its long queries', async (t) => {
  const directory = join(cgroupMount() ?? '', `koi-priority-${process.pid}`);
  const trees = new CgroupTrees(directory);
  const resident = join(directory, 'db/1/resident');
  mkdirSync(resident, { recursive: true });
  t.teardown(async () => {
    await until(trees.kill('db'));
    trees.close();
  });
  const [idle = 0, query = 0] = ['exec sleep 60', 'while ((SECONDS < 60)); do :; done'].map(
    (work) => {
      // Children of this process would count as wrappers.
      const script = `{ echo 0 >${resident}/cgroup.procs; ${work}; } >/dev/null 2>&1 & echo $!`;
      return Number(spawnSync('chrt', ['--other', '0', 'bash', '-c', script]).stdout);
    },
  );
  const isRaised = (id: number) => readScheduling(id)?.realTime;
  await until(() => trees.processesOf('db').length === 2 && readProcess(idle)?.phase === 'S');
  changePriority('raise', [trees.treeOf('db')]);
  await until(() => isRaised(idle));
  await sleep(50);
  t.false(isRaised(query));
  writeFileSync(join(resident, 'cgroup.freeze'), '1');
  await until(() => isRaised(query));
  changePriority('reset', [trees.treeOf('db')]);
  await until(() => !isRaised(idle) && !isRaised(query));
});

withCgroups(
  'a daemon that a killed script has started with su loses its priority too',
  async (t) => {
    const directory = join(cgroupMount() ?? '', `koi-logins-${process.pid}`);
    const trees = new CgroupTrees(directory);
    const [ofScript = 0, ofUser = 0] = ['session-c1.scope', 'session-1.scope'].map((session) => {
      const cgroup = join(directory, 'users', session);
      mkdirSync(cgroup, { recursive: true });
      const script = `{ echo 0 >${cgroup}/cgroup.procs; exec sleep 60; } >/dev/null 2>&1 & echo $!`;
      return Number(spawnSync('bash', ['-c', script]).stdout);
    });
    t.teardown(async () => {
      await until(trees.kill('users'));
      trees.close();
    });
    await until(() => trees.processesOf('users').length === 2);
    t.true(readScheduling(ofScript)?.realTime);
    changePriority('reset', [trees.treeOf('web')]);
    await until(() => readScheduling(ofScript)?.realTime === false);
    t.true(readScheduling(ofUser)?.realTime);
  },
);

function childrenOf(id: number): readonly number[] {
  const ids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return ids.map(Number).filter((one) => readScheduling(one)?.parent === id);
}
