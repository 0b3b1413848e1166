// Faults of Redis servers and of their disks, and what an administrator does to them.
import type { Cluster } from '../cluster/cluster.ts';
import type { RedisCluster } from '../redis/redis-cluster.ts';
import { type Files, NO_FILES } from '../redis/redis-disk.ts';
import type { Blockage, RedisServer } from '../redis/redis-server.ts';
import type { SimRedis, Upset } from '../redis/sim-redis.ts';
import { cutFor } from './network-faults.ts';
import { powerCut } from './process-faults.ts';
import type { Storm } from './storm.ts';

interface Victim {
  readonly storm: Storm;
  readonly redis: RedisCluster;
  readonly service: SimRedis;
  readonly machine: Cluster['hosts'][number];
}

/** koi does not notice a replica that answers its master and yet falls behind, so that lasts only for a moment. */
const SLOW_MAX = 2_000;

/** Around the times for which the agent waits. */
function longTime({ random }: Storm): number {
  return random.oneOf(3_000, 10_000, 25_000, 70_000) * random.between(0.5, 1.5);
}

function block({ storm, service }: Victim, blockage: Blockage): void {
  blockFor(storm, service.host.server, blockage, storm.random.exponential(5_000));
}

export function blockFor(
  storm: Storm,
  server: RedisServer,
  blockage: Blockage,
  lasts: number,
): void {
  const { life } = server;
  if (!server.isListening) return;
  server.blockage = blockage;
  storm.until(lasts, () => {
    if (server.life === life) server.unblock();
  });
}

/** The host returns with other files. */
function replaceFiles({ storm, service, machine }: Victim, files: Files): void {
  if (!machine.up) return;
  powerCut(storm, machine);
  service.host.server.disk.replace(files);
}

/** On all hosts and for long, since the steps that matter are rare. */
function upsetCalls({ storm, redis }: Victim): void {
  const { random } = storm;
  for (const service of redis.services.values()) {
    service.host.onMoment = (moment) => {
      if (!random.chance(moment === 'promote' || moment === 'replicaof' ? 0.4 : 0.1)) return;
      const how = random.oneOf<Upset>('has its call repeated', 'loses its agent');
      storm.say(`the Redis of ${service.settings.host} ${how} after ${moment}`);
      service.upset(how);
    };
    storm.until(storm.cluster.plan.stormLasts, () => {
      service.host.onMoment = () => {};
    });
  }
}

const FAULTS: Readonly<Record<string, (victim: Victim) => void>> = {
  'is killed': ({ service }) => service.host.server.kill(),
  'loses its agent': ({ service }) => service.agent.end(),
  'and all others have their calls upset': upsetCalls,
  'is stalled': (victim) => block(victim, 'stall'),
  'runs a long command': (victim) => block(victim, 'command'),
  'runs a script': (victim) => block(victim, 'script'),
  'loses its files': (victim) => replaceFiles(victim, NO_FILES),
  'gets its present dump back later': (victim) => {
    const { dump, aof } = victim.service.host.server.disk;
    // koi cannot tell that an AOF is an older copy.
    if (aof === undefined)
      victim.storm.later(longTime(victim.storm), () => replaceFiles(victim, { dump, aof }));
  },
  'has a full disk': ({ storm, service }) => {
    const { disk } = service.host.server;
    disk.isFull = true;
    storm.until(longTime(storm), () => {
      disk.isFull = false;
    });
  },
  'gets its writes late': ({ storm, redis, service }) => {
    redis.slowLinks.add(service.settings.host);
    storm.until(storm.random.between(0, SLOW_MAX), () =>
      redis.slowLinks.delete(service.settings.host),
    );
  },
  'is down for long': ({ storm, machine }) => powerCut(storm, machine, longTime(storm)),
  'is cut off for long': ({ storm, machine }) => {
    const others = storm.cluster.hosts.filter((host) => host !== machine);
    const ways = others.flatMap((other) => [[machine, other] as const, [other, machine] as const]);
    cutFor(storm, ways, `${machine.name} is cut off`, longTime(storm));
  },
  'is wanted as master': switchOver,
};

function switchOver({ storm, redis }: Victim): void {
  const runner = storm.random.pick([...redis.services.keys()]) ?? '';
  storm.cluster.leaders[0]?.order({ kind: 'promote', runner }, () => {});
}

export function disturbRedis(storm: Storm): void {
  const { redis } = storm.cluster;
  const runner = storm.runner();
  const machine = runner && storm.cluster.hostOf(runner);
  const service = redis?.services.get(runner?.name ?? '');
  const [text, strike] = storm.random.pick(Object.entries(FAULTS)) ?? [];
  if (redis === undefined || service === undefined || machine === undefined) return;
  storm.say(`the Redis of ${runner?.name} ${text}`);
  storm.felt();
  strike?.({ storm, redis, service, machine });
}
