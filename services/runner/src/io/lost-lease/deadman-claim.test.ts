// Tests that exactly one of koi-runner and koi-deadman demotes the promoted services, and that each takes over
// if the other dies or hangs during the demotion.

import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@koi/lib/base/until.fixture';
import { uptime } from '@koi/lib/loop/uptime';
import test, { type ExecutionContext } from 'ava';
import { findLiving, readProcess } from '../process/living-process.ts';
import { DeadmanStage, untilDead } from './deadman-stage.fixture.ts';

function open(t: ExecutionContext): DeadmanStage {
  const stage = new DeadmanStage();
  t.teardown(() => stage.close());
  return stage;
}

function phaseOf(pid: number): string {
  return readProcess(pid)?.phase ?? '';
}

function locksOf(stage: DeadmanStage): readonly string[] {
  const directory = join(stage.state, 'deadman');
  return readdirSync(directory)
    .filter((name) => name.startsWith('lock.'))
    .map((name) => readFileSync(join(directory, name), 'utf8').split(' ')[0] ?? '');
}

test.serial('koi-deadman does not interfere with a runner that demotes', async (t) => {
  const stage = open(t);
  const host = await stage.host({ demoteGrace: 1_500 });
  await host.ask({ kind: 'watch', services: [stage.service('web')] });
  await host.ask({ kind: 'lease', epoch: 7, length: 200 });
  // Before the lease ends: on a busy machine the deadman might be first.
  t.true((await host.ask({ kind: 'claim', epoch: 7 })).value);
  t.true((await host.ask({ kind: 'claim', epoch: 7 })).value, 'again');
  // Far beyond all deadlines: killing hanging scripts is the runner's task.
  await sleep(2_500);
  t.deepEqual(stage.story, []);
  t.deepEqual(host.acted, []);
  t.deepEqual(locksOf(stage), ['runner']);
  await host.ask({ kind: 'watch', services: [] });
  t.deepEqual(locksOf(stage), []);
});

test.serial('a runner that finds a promoted service without a lease demotes it', async (t) => {
  const stage = open(t);
  const host = await stage.host({ demoteGrace: 1_500 });
  t.true((await host.ask({ kind: 'watch', services: [stage.service('web')] })).value);
  t.deepEqual(locksOf(stage), ['runner']);
  await sleep(2_000);
  t.deepEqual(stage.story, []);
  // If the runner dies, the deadman does it.
  host.signal('SIGKILL');
  t.deepEqual(await stage.outcomes(), { web: 'demoted' });
});

for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
  test.serial(
    `a runner that gets ${signal} while it demotes: the deadman takes over`,
    async (t) => {
      const stage = open(t);
      const host = await stage.host();
      await host.ask({ kind: 'watch', services: [stage.service('web')] });
      const { leaseEnd = 0 } = await host.ask({ kind: 'lease', epoch: 7, length: 300 });
      t.true((await host.ask({ kind: 'claim', epoch: 7 })).value);
      await sleep(leaseEnd - Date.now());
      const demote = await stage.run('web', 'demote', 'note begin; sleep 0.5; note end');
      host.signal(signal);
      t.deepEqual(await stage.outcomes(), { web: 'demoted' });
      const ended = stage.noteAt('web demote end') ?? 0;
      t.true(ended < leaseEnd + 1_000, `${ended - leaseEnd}`);
      // The running script did it.
      t.deepEqual(stage.story, ['web demote begin', 'web demote end']);
      t.true(existsSync(demote.directory));
      // The runner must not wake up during the demotion.
      await until(() => host.dead);
    },
  );
}

test.serial(
  'a runner that stops late in its demotion is noticed in time to kill the services',
  async (t) => {
    const stage = open(t);
    const host = await stage.host({ demoteGrace: 3_000 });
    const groups = { kind: 'groups', file: join(stage.state, 'groups', 'web') } as const;
    const daemon = await stage.daemon(groups);
    await host.ask({ kind: 'watch', services: [stage.service('web', { tree: groups })] });
    const { leaseEnd = 0 } = await host.ask({ kind: 'lease', epoch: 7, length: 300 });
    t.true((await host.ask({ kind: 'claim', epoch: 7 })).value);
    await stage.run('web', 'demote', "trap '' TERM; sleep 600");
    await sleep(leaseEnd + 2_040 - Date.now());
    host.signal('SIGSTOP');
    await untilDead(daemon);
    const gone = Date.now() - leaseEnd;
    t.log(`gone ${gone} ms after the lease end`);
    t.true(gone < 3_050, `${gone}`);
    t.deepEqual(await stage.outcomes(), { web: 'killed-and-stopped' });
  },
);

test.serial('a claim while the deadman demotes is refused, and the result follows', async (t) => {
  const stage = open(t);
  const host = await stage.host({ demoteGrace: 30_000 });
  const gate = join(stage.directory, 'may-end');
  const demote = `note begin; for try in {1..400}; do [ -e '${gate}' ] && break; sleep 0.05; done; note end`;
  await host.ask({ kind: 'watch', services: [stage.service('web', { demote })] });
  await host.ask({ kind: 'lease', epoch: 7, length: 200 });
  host.signal('SIGSTOP');
  await until(() => stage.noteAt('web demote begin'));
  host.signal('SIGCONT');
  t.false((await host.ask({ kind: 'claim', epoch: 7 })).value);
  t.false((await host.ask({ kind: 'watch', services: [stage.service('web')] })).value);
  // A renewal that arrives now is too late, and returns false.
  t.false((await host.ask({ kind: 'lease', epoch: 7, length: 5_000 })).value);
  t.deepEqual(host.acted, []);
  writeFileSync(gate, '');
  const { result, at } = await until(() => host.acted[0]);
  t.is(result.services[0]?.outcome, 'demoted');
  t.true(at >= (stage.noteAt('web demote end') ?? 0));
  t.true((await host.ask({ kind: 'claim', epoch: 7 })).value);
  t.deepEqual(stage.story, ['web demote begin', 'web demote end']);
  await host.ask({ kind: 'watch', services: [] });
  t.deepEqual(locksOf(stage), []);
});

for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
  test.serial(
    `a deadman that gets ${signal} while it demotes: the runner takes over, and its scripts are ended`,
    async (t) => {
      const stage = open(t);
      const host = await stage.host({ heartbeat: 50 });
      const demote = 'note begin; sleep 0.6; note end';
      await host.ask({ kind: 'watch', services: [stage.service('web', { demote })] });
      await host.ask({ kind: 'lease', epoch: 7, length: 200 });
      host.signal('SIGSTOP');
      await until(() => stage.noteAt('web demote begin'));
      const old = stage.deadman;
      process.kill(old.pid, signal);
      await until(() => (/[TZ]|^$/.test(phaseOf(old.pid)) ? true : undefined), {
        what: 'the signal to arrive',
      });
      host.signal('SIGCONT');
      if (signal === 'SIGSTOP') {
        t.true((await host.ask({ kind: 'claim', epoch: 7 })).value);
      } else {
        // The runner may learn of the deadman's end before or after this claim.
        const { value } = await host.ask({ kind: 'claim', epoch: 7 });
        if (!value) await until(() => host.acted[0]);
      }
      t.is(findLiving(old), undefined);
      await stage.successor(old);
      await sleep(700);
      t.deepEqual(stage.story, ['web demote begin'], 'the script was ended with the deadman');
      t.deepEqual(locksOf(stage), ['runner']);
    },
  );
}

test.serial(
  'a runner that takes the lock after a long silence gets its full time from then on',
  async (t) => {
    const stage = open(t);
    const host = await stage.host();
    await host.ask({ kind: 'watch', services: [stage.service('web')] });
    await host.ask({ kind: 'lease', epoch: 7, length: 200 });
    host.signal('SIGSTOP');
    t.deepEqual(await stage.outcomes(), { web: 'demoted' });
    // The runner is silent for longer than a demoting one may be, and all deadlines have passed.
    await sleep(1_200);
    const lock = join(stage.state, 'deadman', 'lock.7');
    const { pid, start } = readProcess(host.pid) ?? { pid: 0, start: '' };
    const taken = uptime();
    // The runner would do this when it wakes up, before the deadman reads its sign of life.
    writeFileSync(`${lock}.new`, `runner ${pid} ${start} 7 ${Math.floor(taken)}\n`);
    renameSync(`${lock}.new`, lock);
    await until(() => host.dead);
    const left = uptime() - taken;
    t.true(left >= 290, `${left}`);
  },
);

test.serial('a forced claim kills a deadman that demotes', async (t) => {
  const stage = open(t);
  const host = await stage.host({ heartbeat: 50 });
  const demote = 'note begin; sleep 0.6; note end';
  await host.ask({ kind: 'watch', services: [stage.service('web', { demote })] });
  await host.ask({ kind: 'lease', epoch: 7, length: 200 });
  host.signal('SIGSTOP');
  await until(() => stage.noteAt('web demote begin'));
  host.signal('SIGCONT');
  t.true((await host.ask({ kind: 'claim', epoch: 7, force: true })).value);
  await sleep(700);
  t.deepEqual(stage.story, ['web demote begin']);
});

test.serial('if the deadman removes its lock, the runner takes over', async (t) => {
  const stage = open(t);
  const host = await stage.host();
  await host.ask({ kind: 'lease', epoch: 7, length: 5_000 });
  const { pid, start } = stage.deadman;
  const lock = join(stage.state, 'deadman', 'lock.7');
  writeFileSync(lock, `deadman ${pid} ${start} 7 1\n`);
  t.false((await host.ask({ kind: 'lease', epoch: 7, length: 5_000 })).value);
  rmSync(lock);
  const { result } = await until(() => host.acted[0]);
  t.deepEqual(result.services, []);
  t.deepEqual(locksOf(stage), ['runner']);
  await sleep(300);
  t.is(host.acted.length, 1);
});

test.serial('an empty lock belongs to a deadman that has not written its name yet', async (t) => {
  const stage = open(t);
  const host = await stage.host({ heartbeat: 50 });
  await host.ask({ kind: 'lease', epoch: 7, length: 5_000 });
  writeFileSync(join(stage.state, 'deadman', 'lock.7'), '');
  t.false((await host.ask({ kind: 'claim', epoch: 7 })).value);
  // That deadman never writes it, so it is killed and replaced when its time is over.
  const old = stage.deadman;
  t.true((await host.ask({ kind: 'claim', epoch: 7, force: true })).value);
  t.is(findLiving(old), undefined);
  await stage.successor(old);
});

test.serial(
  'a demote script that the runner has started continues, and does not run twice',
  async (t) => {
    const stage = open(t);
    const host = await stage.host({ demoteGrace: 3_000 });
    const names = ['demoting', 'failing', 'pending', 'ended'];
    await host.ask({ kind: 'watch', services: names.map((name) => stage.service(name)) });
    await host.ask({ kind: 'lease', epoch: 7, length: 60_000 });
    await stage.run('demoting', 'promote', 'exit 0', 1);
    await stage.run('ended', 'demote', 'note end', 8);
    const pending = join(stage.state, 'runs', 'x-7');
    mkdirSync(pending);
    writeFileSync(join(pending, 'order'), '{"run":7,"service":"pending","action":"promote"}');
    await until(() => stage.noteAt('ended demote end'));
    await stage.run('demoting', 'demote', 'sleep 1; note end', 2);
    await stage.run('failing', 'demote', 'sleep 1; note end; exit 1', 3);
    await host.ask({ kind: 'lease', epoch: 7, length: 100 });
    host.signal('SIGKILL');
    t.deepEqual(await stage.outcomes(), {
      demoting: 'demoted',
      failing: 'killed-and-stopped',
      pending: 'demoted',
      ended: 'demoted',
    });
    t.deepEqual(stage.story.filter((line) => !line.startsWith('pending')).toSorted(), [
      'demoting demote end',
      'ended demote end',
      'failing demote end',
      'failing stop begin',
      'failing stop end',
    ]);
    // The wrapper of the pending script must not start it any more.
    t.is(readFileSync(join(pending, 'pid'), 'utf8'), 'given up\n');
  },
);
