// The uses of `koi-setup upgrade-postgresql` on hosts in memory. Each has a first state, a last state, and the commands
// that people type after an interruption according to docs/operation/postgresql-upgrade.md.
import assert from 'node:assert/strict';
import type { Duration } from '@koi/lib/base/time';
import type { Stage } from '@koi/lib/services/major-upgrade';
import { Failure, refused } from '@koi/lib/terminal/command-failure';
import {
  type UpgradeOptions,
  upgradePostgresql,
} from '../../../../services/setup/src/commands/upgrade-postgresql.ts';
import { KILL, Moments, quietSession, type Story } from '../memory/interruptions.ts';
import { type DatabaseHost, NEXT, OLD } from './database-host.ts';
import { MemoryUpgrade } from './memory-upgrade.ts';
import { faultsOf, lossOf, silencesOf } from './upgrade-faults.ts';
import { type Layout, UpgradeWorld } from './upgrade-world.ts';

export const THREE_HOSTS: Layout = {
  title: 'three hosts',
  databases: ['a', 'b', 'c'],
  witnesses: [],
  desk: 'b',
};

export const WITH_WITNESS: Layout = {
  title: 'two hosts and a witness',
  databases: ['a', 'b'],
  witnesses: ['w'],
  desk: 'w',
};

/** Longer than any wait of the cluster's daemons. */
export const TIMEOUT: Duration = 18_000;

export function executorOf(world: UpgradeWorld): MemoryUpgrade {
  return new MemoryUpgrade(world.cluster, world.moments, world.desk);
}

function type(
  world: UpgradeWorld,
  options: UpgradeOptions,
  session = quietSession(),
): Promise<undefined> {
  const all = { yes: true, timeout: TIMEOUT, ...options };
  return upgradePostgresql(session, executorOf(world), NEXT, all);
}

/** Resolves with the message of a refusal. */
function attempt(world: UpgradeWorld, options: UpgradeOptions): Promise<string | undefined> {
  return type(world, options).catch((error) => {
    if (error instanceof Failure) return error.message;
    throw error;
  });
}

function wayBackOf({ cluster }: UpgradeWorld): DatabaseHost | undefined {
  return cluster.runners.find(({ name, stored }) => stored?.wayBack === name);
}

function requireStage({ cluster }: UpgradeWorld, stage: Stage): void {
  for (const { name, stored } of cluster.runners)
    assert(stored?.stage === stage, `${name} has stored ${stored?.stage}, and not ${stage}`);
}

interface Use {
  readonly options: UpgradeOptions;
  build(moments: Moments): UpgradeWorld;
  /** The hosts with the data that this use promotes. Clients may have to wait only if all of them are away. */
  sources(world: UpgradeWorld): readonly DatabaseHost[];
  atEnd(world: UpgradeWorld): void;
}

/**
 * The command continues with the hosts that are left. It cannot release a held server without ssh, so clients may also
 * wait if ssh fails for several hosts.
 */
function requireWrites(world: UpgradeWorld, { sources }: Use): void {
  const { away, cluster } = world;
  const isExcused =
    away.length > 1 ||
    cluster.awaitsLastMaster ||
    sources(world).every((one) => away.includes(one));
  assert(isExcused || world.write() !== undefined, 'nobody takes writes after a second command');
}

/** People type the command again at once, and again when all hosts are back and the cluster has settled. */
async function retype(world: UpgradeWorld, use: Use): Promise<void> {
  const { options } = use;
  const refusal = await attempt(world, options);
  await world.settle();
  if (refusal === undefined && world.away.length === 0) return;
  requireWrites(world, use);
  world.bringBack();
  await world.settle();
  const last = await attempt(world, options);
  await world.settle();
  if (last === undefined) return;
  assert(last === 'the interrupted upgrade has been rolled back', last);
  requireStage(world, 'gone-back');
  world.requireService(OLD, world.cluster.runners);
  // The command says that these have to be removed before the next attempt.
  for (const { next } of world.cluster.runners) next.content = undefined;
  await type(world, options);
}

type UseStory = Story<UpgradeWorld> & Pick<Use, 'sources'>;

function storyOf(layout: Layout, use: Use): UseStory {
  return {
    sources: use.sources,
    build: use.build,
    async type(world, session) {
      await type(world, use.options, session);
      if (world.away.length > 0) throw refused('type it again when a host that was away is back');
      await world.settle();
    },
    retype: (world) => retype(world, use),
    faults: faultsOf(layout),
    // An answer is an effect of its own, so a fault strikes both before and after it has arrived.
    sharesMoments: true,
    always: (world) => world.requireSafety(),
    atEnd: use.atEnd,
  };
}

/** Once the old primary has stored the stage `open`, the way back cannot take over. */
function hostsWithNewData(world: UpgradeWorld): readonly DatabaseHost[] {
  const wayBack = wayBackOf(world);
  const isOpen = world.cluster.host('a').stored?.openedAt !== undefined;
  return world.cluster.runners.filter((host) => !isOpen || host !== wayBack);
}

export function upgrading(layout: Layout): UseStory {
  return storyOf(layout, {
    options: {},
    build: (moments) => new UpgradeWorld(moments, layout),
    sources: hostsWithNewData,
    atEnd(world) {
      const wayBack = wayBackOf(world);
      assert(wayBack !== undefined, 'there is no way back');
      requireStage(world, 'upgraded');
      world.requireWayBack(wayBack);
      world.requireService(
        NEXT,
        world.cluster.runners.filter((host) => host !== wayBack),
      );
    },
  });
}

/** After an interruption people do not want the upgrade any more, and type --go-back. */
export function givingUp(layout: Layout): Story<UpgradeWorld> {
  const story = upgrading(layout);
  const goBack = { goBack: true };
  return {
    ...story,
    faults: [KILL, ...layout.databases.map(lossOf)],
    async retype(world) {
      // The command names a loss only for the stages in which the new version may have started.
      world.acceptsLoss = world.cluster.runners.some(({ stored }) => stored?.openedAt);
      await attempt(world, goBack);
      world.bringBack();
      await world.settle();
      const hasBegun = world.cluster.runners.some(({ stored }) => stored !== undefined);
      if (hasBegun) await type(world, goBack);
      await world.settle();
      if (hasBegun) requireStage(world, 'gone-back');
      world.requireService(OLD, world.cluster.runners);
    },
    // A run ends with either version, and `retype` has judged its own.
    atEnd(world) {
      if (world.write() !== OLD) story.atEnd(world);
    },
  };
}

async function upgraded(layout: Layout): Promise<(moments: Moments) => UpgradeWorld> {
  const first = new UpgradeWorld(new Moments(), layout);
  await type(first, {});
  return (moments) => new UpgradeWorld(moments, layout).continueFrom(first);
}

export async function goingBack(layout: Layout): Promise<UseStory> {
  const build = await upgraded(layout);
  return storyOf(layout, {
    options: { goBack: true },
    build: (moments) => Object.assign(build(moments), { acceptsLoss: true }),
    sources: (world) => world.cluster.runners.filter((host) => host === wayBackOf(world)),
    atEnd(world) {
      requireStage(world, 'gone-back');
      world.requireService(OLD, world.cluster.runners);
    },
  });
}

/** People notice the interruption only after the hosts have had to end the pause by themselves. */
export function unattended(layout: Layout, story: UseStory): Story<UpgradeWorld> {
  return {
    ...story,
    faults: silencesOf(layout),
    async retype(world, session) {
      const isExcused = story.sources(world).every(({ isOn }) => !isOn);
      if (!isExcused && !world.cluster.awaitsLastMaster) await world.requireEndOfPause();
      await story.retype?.(world, session);
    },
  };
}

export async function finishing(layout: Layout): Promise<Story<UpgradeWorld>> {
  return storyOf(layout, {
    options: { finish: true },
    build: await upgraded(layout),
    sources: hostsWithNewData,
    atEnd(world) {
      requireStage(world, 'finished');
      world.requireService(NEXT, world.cluster.runners);
      for (const { name, old, work } of world.cluster.runners)
        assert(old.content === undefined && work === undefined, `${name} still has old data`);
    },
  });
}

export function adopting(layout: Layout): Story<UpgradeWorld> {
  return storyOf(layout, {
    options: { adopt: 'a' },
    build(moments) {
      const world = new UpgradeWorld(moments, layout);
      const primary = world.cluster.host('a');
      world.cluster.maintenance = true;
      primary.stopServer();
      primary.convert();
      return world;
    },
    // Adoption needs every host.
    sources: () => [],
    atEnd: (world) => world.requireService(NEXT, world.cluster.runners),
  });
}
