// Interrupts each use of `koi-setup upgrade-postgresql` at every moment, with every fault, on hosts in memory.
import test from 'ava';
import { interruptEverywhere, Moments, quietSession } from '../memory/interruptions.ts';
import { NEXT } from './database-host.ts';
import {
  adopting,
  finishing,
  givingUp,
  goingBack,
  THREE_HOSTS,
  unattended,
  upgrading,
  WITH_WITNESS,
} from './upgrade-uses.ts';
import type { Layout } from './upgrade-world.ts';

const STORIES = {
  'an upgrade': upgrading,
  'an upgrade that people then give up': givingUp,
  'an upgrade that nobody attends': (layout: Layout) => unattended(layout, upgrading(layout)),
  '--go-back': goingBack,
  'a --go-back that nobody attends': async (layout: Layout) =>
    unattended(layout, await goingBack(layout)),
  '--finish': finishing,
  '--adopt': adopting,
};

/** Each story has more moments than this. With fewer, the executor would hide its effects from the driver. */
const MOMENTS_LEAST = 20;

/** Most runs have refusals, whose stacks would take a tenth of the time. A finding has only the message. */
async function withoutStacks<Result>(work: () => Promise<Result>): Promise<Result> {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  return await work().finally(() => Object.assign(Error, { stackTraceLimit }));
}

for (const layout of [THREE_HOSTS, WITH_WITNESS]) {
  for (const [title, storyOf] of Object.entries(STORIES)) {
    test.serial(`${title} survives every interruption, with ${layout.title}`, async (t) => {
      const story = await storyOf(layout);
      const { runs, findings } = await withoutStacks(() => interruptEverywhere(story));
      t.deepEqual(findings, []);
      t.true(runs > MOMENTS_LEAST * story.faults.length);
      t.log(`${runs} runs`);
    });
  }
}

test('a second --adopt keeps the rows of a host that becomes the primary during its checks', async (t) => {
  const story = adopting(THREE_HOSTS);
  const world = story.build(new Moments());
  await story.type(world, quietSession());
  for (const host of world.cluster.hosts) host.cutPower();
  await world.settle();
  world.bringBack();
  // So b takes over, and a does not get its rows.
  world.cluster.host('a').failedAt = world.moments.now();
  await t.throwsAsync(story.type(world, quietSession()), {
    message: 'b has become the primary since the checks',
  });
  await world.settle();
  world.requireSafety();
  world.requireService(NEXT, world.cluster.runners);
});

test('--go-back changes nothing if the way back has lost its data', async (t) => {
  const story = await goingBack(THREE_HOSTS);
  const world = story.build(new Moments());
  world.cluster.host('c').old.content = undefined;
  await t.throwsAsync(story.type(world, quietSession()), { message: /old data are gone/ });
  t.is(world.write(), NEXT);
});

test('a --finish of an earlier release ends, although the way back has removed its old data', async (t) => {
  const story = await finishing(THREE_HOSTS);
  const world = story.build(new Moments());
  await story.type(world, quietSession());
  for (const host of world.cluster.runners)
    host.stored &&= { ...host.stored, stage: 'finishing', wayBack: 'c' };
  await story.type(world, quietSession());
  t.notThrows(() => story.atEnd(world));
});

test('--adopt asks for statistics at the port of its own service', async (t) => {
  const story = adopting(THREE_HOSTS);
  const lines: string[] = [];
  await story.type(story.build(new Moments()), quietSession(lines));
  t.regex(lines.join(' '), /the port of the service \w+: vacuumdb --port PORT /);
});

test('--adopt is refused while the old version takes writes', async (t) => {
  const world = upgrading(THREE_HOSTS).build(new Moments());
  await t.throwsAsync(adopting(THREE_HOSTS).type(world, quietSession()), {
    message: 'a is the primary, and may have taken writes since the conversion',
  });
});

test('an upgrade continues if an earlier release has stored the stage open only on standbys', async (t) => {
  const story = upgrading(THREE_HOSTS);
  const world = story.build(new Moments());
  const { moments, cluster } = world;
  moments.onMoment = (moment) => {
    if (moment.startsWith('before a: note (open)')) moments.kill();
  };
  await t.throwsAsync(story.type(world, quietSession()));
  moments.onMoment = () => world.requireSafety();
  moments.isKilled = false;
  for (const host of cluster.runners.slice(1))
    host.stored &&= { ...host.stored, stage: 'open', openedAt: '2026-01-01 00:00:00 UTC' };
  await story.type(world, quietSession());
  story.atEnd(world);
  t.is(cluster.host('a').stored?.number, 1);
});
