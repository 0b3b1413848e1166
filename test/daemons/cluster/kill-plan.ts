// Plans a restart trial from a seed: which koi-runner each kill hits, during which script, and how long it
// stays dead. The shares are exact; only the order and the moments are random.
import type { Duration } from '@koi/lib/base/time';
import { Random } from '../../sim/simulation/random.ts';

/** The services of the trial, in the order in which they start and are promoted. */
export const trialServices = ['store', 'daemon'] as const;
export type TrialService = (typeof trialServices)[number];

/** The scripts during which a kill may come. */
export type TrialAction = 'start' | 'promote' | 'demote';

/** The script that runs when the runner is killed. */
export interface Inside {
  readonly service: TrialService;
  readonly action: TrialAction;
}

/** One kill of a koi-runner. Moments that depend on the run are given as shares from 0 to 1. */
export interface PlannedKill {
  /** Whether it hits the runner that is or will be master, or a standby. */
  readonly master: boolean;
  /** Whether the runner stays dead for longer than its lease lasts. */
  readonly past: boolean;
  /** Undefined if no script except `status` runs. */
  readonly inside: Inside | undefined;
  /** How long each script takes in this round. */
  readonly scripts: Readonly<Record<TrialService, Readonly<Record<TrialAction, Duration>>>>;
  /** The moment of the kill, as a share of the script's time, or of `PHASE_MAX` when the cluster is idle. */
  readonly moment: number;
  /** When the runner is started again, as a share of its remaining lease, or of `DEAD_MAX` after the lease. */
  readonly dead: number;
  /** Selects one of several possible hosts. */
  readonly host: number;
}

/** A kill without a running script comes at most this long after the cluster has become idle. */
export const PHASE_MAX: Duration = 150;

/** A runner that stays dead beyond its lease is started again at most this long after the lease has ended. */
export const DEAD_MAX: Duration = 1_000;

/** Half of the kills hit the master, a third last longer than the lease, and a fifth come during a script. */
export function drawPlan(seed: number, kills: number): readonly PlannedKill[] {
  const random = new Random(seed, 'restarts');
  const half = Math.ceil(kills / 2);
  const plan = Array.from({ length: kills }, (_, index) => {
    const master = index < half;
    const place = master ? index : index - half;
    return drawKill(random, master, place);
  });
  return shuffled(plan, random);
}

// The remainders of 3 and 5 produce all combinations.
function drawKill(random: Random, master: boolean, place: number): PlannedKill {
  const past = place % 3 === 0;
  const inside = place % 5 === 0 ? drawInside(random, master, place / 5) : undefined;
  const scripts = {
    store: drawTimes(random, inside, 'store'),
    daemon: drawTimes(random, inside, 'daemon'),
  };
  const [moment, dead, host] = [random.next(), random.next(), random.next()];
  return { master, past, inside, scripts, moment, dead, host };
}

function drawInside(random: Random, master: boolean, place: number): Inside {
  const service = random.oneOf<TrialService>(...trialServices);
  if (!master) return { service, action: 'start' };
  return { service, action: place % 2 === 0 ? 'promote' : 'demote' };
}

/** Long if the kill must come during this script. A demote script is never so long that a lost lease would end it. */
function drawTimes(random: Random, inside: Inside | undefined, service: TrialService) {
  const time = (action: TrialAction, least: Duration, most: Duration): Duration =>
    inside?.service === service && inside.action === action
      ? random.whole(least, most)
      : random.whole(0, 40);
  return {
    start: time('start', 150, 400),
    promote: time('promote', 150, 400),
    demote: time('demote', 120, 200),
  };
}

function shuffled<T>(list: readonly T[], random: Random): readonly T[] {
  return list
    .map((item) => ({ item, key: random.next() }))
    .toSorted((one, other) => one.key - other.key)
    .map(({ item }) => item);
}
