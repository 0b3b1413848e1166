// The faults that interrupt a major upgrade in memory.
import { CANDIDATE_MAX } from '../../../../services/setup/src/own-host/watcher-duty.ts';
import { type Fault, KILL } from '../memory/interruptions.ts';
import type { DatabaseHost } from './database-host.ts';
import type { Layout, UpgradeWorld } from './upgrade-world.ts';

function faultOn(
  name: string,
  what: string,
  strike: (host: DatabaseHost, world: UpgradeWorld) => void,
): Fault<UpgradeWorld> {
  return { name: `${name} ${what}`, strike: (world) => strike(world.cluster.host(name), world) };
}

export function lossOf(name: string): Fault<UpgradeWorld> {
  return faultOn(name, 'loses power', (host, world) => world.cutPower(host));
}

const ALL_LOSE_POWER: Fault<UpgradeWorld> = {
  name: 'all hosts lose power',
  strike(world) {
    for (const host of world.cluster.hosts) world.cutPower(host);
  },
  mend: (world) => world.bringBack(),
};

const KEY_IS_LOST: Fault<UpgradeWorld> = {
  name: 'all hosts refuse ssh',
  strike({ cluster, desk }) {
    for (const host of cluster.hosts) host.acceptsSsh = host === desk;
  },
};

/** The watcher acts while the command continues, as on a host that is too busy to get its pulses. */
function impatienceOf(name: string): Fault<UpgradeWorld> {
  return faultOn(name, 'misses its pulses', (host, { moments }) => {
    host.hasPulse = () => false;
    if (host.watcher) host.watcher.heardAt = moments.now() - CANDIDATE_MAX;
  });
}

/** The faults after which the watchers have to end the pause. */
export function silencesOf({ databases, witnesses }: Layout): readonly Fault<UpgradeWorld>[] {
  const alsoKilled = (name: string) =>
    faultOn(name, 'loses power, and the command is killed', (host, world) => {
      world.cutPower(host);
      world.moments.kill();
    });
  return [
    KILL,
    KEY_IS_LOST,
    ...[...databases, ...witnesses].flatMap((name) => [alsoKilled(name), impatienceOf(name)]),
  ];
}

/** A host that is lost stays away until people have typed the command again. */
export function faultsOf({ databases, desk }: Layout): readonly Fault<UpgradeWorld>[] {
  const remote = databases.filter((name) => name !== desk);
  return [
    KILL,
    ALL_LOSE_POWER,
    KEY_IS_LOST,
    ...databases.flatMap((name) => [
      lossOf(name),
      faultOn(name, 'reboots', (host, world) => {
        world.cutPower(host);
        world.bringBack();
      }),
    ]),
    ...remote.flatMap((name) => [
      faultOn(name, 'refuses ssh', (host) => {
        host.acceptsSsh = false;
        host.brokenConnections += 1;
      }),
      faultOn(name, 'drops its ssh connections', (host) => {
        host.brokenConnections += 1;
      }),
    ]),
  ];
}
