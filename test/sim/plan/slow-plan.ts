// Gives some storms disks and hosts that are slow from the start, and stay so. A master must come all the same.
import { PRESETS } from '@koi/lib/config/timing-rules';
import { Random } from '../simulation/random.ts';
import type { Plan } from './plan.ts';

const FIRST_SEED = 10_000;

const SHARE = 0.15;

/** The most that a slow host adds to a message, in heartbeats. Two of them answer each other within a heartbeat. */
const MESSAGE_MAX = 0.25;

/** The writes that a storm needs to elect a first master, and one more. */
const STORM_WRITES = 8;

/** Leaves out the storms that measure a time, or in which nothing may disturb a master. */
export function withSlowHosts(plan: Plan): Plan {
  const random = new Random(plan.seed, 'slow hosts');
  const isTimed = plan.gentle || plan.lone || plan.hasTrials || plan.stack === 'database-crashes';
  if (plan.seed < FIRST_SEED || isTimed || !random.chance(SHARE)) return plan;
  const isVirtual = plan.times === PRESETS.default && random.chance(0.3);
  const times = isVirtual ? PRESETS[random.oneOf('virtual', 'patient')] : plan.times;
  const write = random.oneOf(300, 800, 4_000);
  const message = random.oneOf(0, MESSAGE_MAX) * times.heartbeat;
  const share = random.oneOf(0.5, 1);
  const slowHosts = plan.hosts
    .filter(() => random.chance(share))
    .map(({ name }) => ({
      name,
      write: write * random.between(0.5, 1),
      message: message * random.between(0.5, 1),
    }));
  return {
    ...plan,
    times,
    slowHosts,
    faultEvery: Math.max(plan.faultEvery, write),
    stormLasts: plan.stormLasts + STORM_WRITES * write,
  };
}

/** What slow disks add to the longest write of a run. */
export function slowestWrite({ slowHosts = [] }: Plan): number {
  return Math.max(0, ...slowHosts.map(({ write }) => write));
}
