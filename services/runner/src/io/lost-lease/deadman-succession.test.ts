// Tests that there is only one koi-deadman at a time, even if it or koi-runner is killed, stopped or restarted.

import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@koi/lib/base/until.fixture';
import test, { type ExecutionContext } from 'ava';
import { findLiving } from '../process/living-process.ts';
import { DeadmanStage, untilDead } from './deadman-stage.fixture.ts';

function open(t: ExecutionContext): DeadmanStage {
  const stage = new DeadmanStage();
  t.teardown(() => stage.close());
  return stage;
}

for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
  test.serial(`a deadman that gets ${signal} is replaced`, async (t) => {
    const stage = open(t);
    const host = await stage.host();
    await host.ask({ kind: 'watch', services: [stage.service('web')] });
    await host.ask({ kind: 'lease', epoch: 7, length: 800, every: 100 });
    const old = stage.deadman;
    process.kill(old.pid, signal);
    const fresh = await stage.successor(old);
    // The old one must end before a new one is armed.
    t.is(findLiving(old), undefined);
    t.not(findLiving(fresh), undefined);
    // The new one works like the old one.
    host.signal('SIGKILL');
    t.deepEqual(await stage.outcomes(), { web: 'demoted' });
  });
}

test.serial('signals other than those two do not end it', async (t) => {
  const stage = open(t);
  const host = await stage.host();
  const { pid } = stage.deadman;
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT', 'SIGPIPE', 'SIGTSTP'] as const) {
    process.kill(pid, signal);
  }
  await sleep(700);
  t.is(stage.deadman.pid, pid);
  t.not(findLiving(stage.deadman), undefined);
  t.deepEqual(host.log, []);
});

test.serial(
  'at a shutdown, a deadman without a runner demotes the services, then ends',
  async (t) => {
    const stage = open(t);
    const host = await stage.host({ demoteGrace: 300 });
    await host.ask({ kind: 'watch', services: [stage.service('web')] });
    await host.ask({ kind: 'lease', epoch: 7, length: 600 });
    const { deadman } = stage;
    host.signal('SIGKILL');
    process.kill(deadman.pid, 'SIGTERM');
    t.deepEqual(await stage.outcomes(), { web: 'demoted' });
    await untilDead(deadman);
  },
);

test.serial(
  'a new runner replaces the old deadman, and within the lease no service is touched',
  async (t) => {
    const stage = open(t);
    const host = await stage.host();
    await host.ask({ kind: 'watch', services: [stage.service('web')] });
    await host.ask({ kind: 'lease', epoch: 7, length: 3_000 });
    const old = stage.deadman;
    host.signal('SIGKILL');
    const next = await stage.host();
    t.is(findLiving(old), undefined);
    await next.ask({ kind: 'watch', services: [stage.service('web')] });
    await next.ask({ kind: 'lease', epoch: 7, length: 800, every: 100 });
    await sleep(1_200);
    t.deepEqual(stage.story, []);
    // Before the new runner sends anything, the stored data of the earlier one count.
    const armed = stage.deadman;
    await next.ask({ kind: 'lease', epoch: 7, length: 1_500 });
    next.signal('SIGKILL');
    await stage.host();
    t.not(stage.deadman.pid, armed.pid);
    t.deepEqual(await stage.outcomes(), { web: 'demoted' });
  },
);

test.serial(
  'a new runner waits for a deadman that demotes, and takes over its result',
  async (t) => {
    const stage = open(t);
    const host = await stage.host();
    const demote = 'note begin; sleep 0.4; note end';
    await host.ask({ kind: 'watch', services: [stage.service('web', { demote })] });
    await host.ask({ kind: 'lease', epoch: 7, length: 200 });
    host.signal('SIGKILL');
    await until(() => stage.noteAt('web demote begin'));
    const old = stage.deadman;
    const next = await stage.host();
    t.not(stage.noteAt('web demote end'), undefined);
    t.is(findLiving(old), undefined);
    t.deepEqual(next.acted, [], 'nobody has asked for the result yet');
    t.false((await next.ask({ kind: 'claim', epoch: 7 })).value);
    const { result } = await until(() => next.acted[0]);
    t.is(result.services[0]?.outcome, 'demoted');
    t.true(result.story.some((line) => line.includes('web: demoted')));
    await next.ask({ kind: 'watch', services: [] });
    await sleep(500);
    t.deepEqual(stage.story, ['web demote begin', 'web demote end']);
  },
);

test.serial('a new runner does not wait forever for a stuck deadman', async (t) => {
  const stage = open(t);
  const host = await stage.host({ demoteGrace: 400 });
  const demote = 'note begin; sleep 0.1; note end';
  await host.ask({ kind: 'watch', services: [stage.service('web', { demote })] });
  await host.ask({ kind: 'lease', epoch: 7, length: 200 });
  host.signal('SIGKILL');
  await until(() => stage.noteAt('web demote begin'));
  const old = stage.deadman;
  process.kill(old.pid, 'SIGSTOP');
  const next = await stage.host({ demoteGrace: 400 });
  t.is(findLiving(old), undefined);
  // The demotion is unfinished: the new deadman or the new runner completes it.
  const { value } = await next.ask({ kind: 'claim', epoch: 7 });
  if (!value) await until(() => next.acted[0]);
});

test.serial('the result of an earlier epoch does not block the next one', async (t) => {
  const stage = open(t);
  const host = await stage.host({ demoteGrace: 300 });
  await host.ask({ kind: 'watch', services: [stage.service('web')] });
  await host.ask({ kind: 'lease', epoch: 7, length: 100 });
  host.signal('SIGKILL');
  await stage.outcomes();
  const next = await stage.host({ demoteGrace: 300 });
  t.is(stage.result?.epoch, 7);
  t.true((await next.ask({ kind: 'claim', epoch: 8 })).value);
});

test.serial('a runner that ends also ends the deadman; one that detaches does not', async (t) => {
  const stage = open(t);
  const host = await stage.host();
  const first = stage.deadman;
  await host.ask({ kind: 'end' });
  t.is(findLiving(first), undefined);

  const next = await stage.host();
  await next.ask({ kind: 'watch', services: [stage.service('web')] });
  await next.ask({ kind: 'lease', epoch: 7, length: 600 });
  const second = stage.deadman;
  await next.ask({ kind: 'detach' });
  next.signal('SIGTERM');
  await sleep(300);
  t.not(findLiving(second), undefined);
  t.deepEqual(stage.story, []);
  t.deepEqual(await stage.outcomes(), { web: 'demoted' });
});

test.serial('a deadman that was replaced does nothing', async (t) => {
  const stage = open(t);
  const host = await stage.host({ demoteGrace: 300 });
  await host.ask({ kind: 'watch', services: [stage.service('web')] });
  await host.ask({ kind: 'lease', epoch: 7, length: 300 });
  const { deadman } = stage;
  // As if another runner had just started and did not know this deadman.
  host.signal('SIGKILL');
  writeFileSync(join(stage.state, 'deadman', 'runner'), '1 1 1\n');
  await untilDead(deadman);
  await sleep(500);
  t.deepEqual(stage.story, []);
});

test.serial('only root can read the files of the deadman', async (t) => {
  const stage = open(t);
  await stage.host();
  const tree = join(stage.state, 'deadman');
  t.is(statSync(tree).mode & 0o777, 0o700);
});
