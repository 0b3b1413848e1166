// Describes the clusters used for measurements: three healthy hosts, each with an elector and a runner, low latency,
// fast disks, and clocks that are off by up to 1 %.
import { PRESETS } from '@koi/lib/config/timing-rules';
import type { Times } from '../../../services/elector/src/core/facts/options.ts';
import type { HostPlan, Plan } from '../plan/plan.ts';
import type { Random } from '../simulation/random.ts';

export type Preset = 'default' | 'fast';

/** The index of the host that will lead, and of the host that will be master. */
export interface Placement {
  readonly leads: number;
  readonly master: number;
}

const LETTERS = ['a', 'b', 'c'] as const;

/** The largest error of a clock's rate. */
const CLOCK_ERROR_MAX = 0.01;

/** Latency of a local network in one direction, and the additional delay of some messages, in milliseconds. */
const LATENCY_MIN = 0.05;
const LATENCY_MAX = 0.5;
const JITTER_MAX = 0.1;

/** The range for the longest write of a fast disk, in milliseconds. */
const DISK_SLOW_MIN = 0.5;
const DISK_SLOW_MAX = 3;

/** The time between two rounds of status scripts, in heartbeats. */
const STATUS_HEARTBEATS = 50;

/** Draws a cluster with the given leader and master. */
export function drawSteadyPlan(
  random: Random,
  seed: number,
  preset: Preset,
  placement: Placement,
): Plan {
  const times = PRESETS[preset];
  return {
    seed,
    hosts: LETTERS.map((letter, index) => drawHost(random, letter, index, placement)),
    times,
    fast: preset === 'fast',
    gentle: false,
    preempt: false,
    initialPromotion: drawFirstPromotion(random, times),
    forgetAfter: 1_800_000,
    statusInterval: STATUS_HEARTBEATS * times.heartbeat,
    recoveryDelay: 10_000,
    weather: {
      least: random.between(LATENCY_MIN, LATENCY_MAX),
      jitter: random.between(0, JITTER_MAX),
      loss: 0,
      retransmission: 0,
    },
    diskSlow: random.between(DISK_SLOW_MIN, DISK_SLOW_MAX),
    manners: { slow: 0, hangs: 0, fails: 0, ignoresTerm: 0, tellsTruth: false },
    faultEvery: 0,
    faultKinds: [],
    faultLasts: 0,
    orderEvery: 0,
    stormLasts: 0,
    overWire: false,
  };
}

/**
 * The moment of the first promotion determines when the master reports within the leader's heartbeats. It is
 * therefore drawn at random, from the second heartbeat after the moment at which M2 would allow it.
 */
function drawFirstPromotion(random: Random, times: Times): number {
  const { leaderLease, masterLease, demoteGrace, drift, heartbeat } = times;
  const allowed = (masterLease - leaderLease + demoteGrace) * (1 + drift);
  return allowed + random.between(1, 2) * heartbeat;
}

function drawHost(random: Random, letter: string, index: number, placement: Placement): HostPlan {
  return {
    name: `host-${letter}`,
    // The highest-ranked elector wins the election, and leads until the measured event.
    elector: { name: `e-${letter}`, priority: index === placement.leads ? 2 : 1 },
    runner: {
      name: `r-${letter}`,
      priority: index === placement.master ? 1 : 0,
      mode: 'active',
      services: [{ name: 's1', priority: undefined }],
    },
    rate: 1 + random.between(-CLOCK_ERROR_MAX, CLOCK_ERROR_MAX),
    zero: random.between(1_000, 50_000_000),
  };
}
