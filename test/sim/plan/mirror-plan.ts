// Storms over a disk that two hosts mirror (D16). An administrator orders switchovers and maintenance meanwhile.
import type { Plan } from './plan.ts';
import { redisStorm } from './redis-plan.ts';

/** One seed in so many. Tests of the simulator itself depend on the lower seeds. */
const MIRROR_EVERY = 24;
const MIRROR_REMAINDER = 18;
const MIRROR_FROM = 10_000;

export function isMirrorStorm(seed: number): boolean {
  return seed >= MIRROR_FROM && seed % MIRROR_EVERY === MIRROR_REMAINDER;
}

/** The hosts, the network and the faults of hosts are those of a storm over Redis, but faults are more frequent. */
export function mirrorStorm(drawn: Plan): Plan {
  const { redis: _redis, replicas: _replicas, ...plan } = redisStorm(drawn);
  return {
    ...plan,
    hasMirror: true,
    hosts: plan.hosts.map((host, index) => (index < 2 ? host : { ...host, runner: undefined })),
    faultKinds: [...plan.faultKinds.filter((kind) => kind !== 'disturb-redis'), 'cut-pair'],
    faultEvery: 3_000,
    faultLasts: 4_000,
    orderEvery: 5_000,
    stormLasts: 60_000,
  };
}
