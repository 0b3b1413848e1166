// Repeats a part of a run: only some of its faults and orders, without some of the permanent disturbances, or a
// shorter storm. The remaining faults draw the same random numbers as in the whole run.
import { withApplications } from './application-plan.ts';
import { isDatabaseStorm, withDatabase } from './database-plan.ts';
import { isMirrorStorm, mirrorStorm } from './mirror-plan.ts';
import { drawPlan, type Plan } from './plan.ts';
import { vary, withProxies } from './plan-variety.ts';
import { isRedisStorm, redisStorm } from './redis-plan.ts';
import { withSlowHosts } from './slow-plan.ts';
import { stackKindOf, stackStorm } from './stack-plan.ts';

/** Permanent disturbances that can be switched off by name. */
export const TROUBLES = [
  'loss',
  'jitter',
  'slow-scripts',
  'hanging-scripts',
  'failing-scripts',
  'deaf-scripts',
  'slow-disks',
  'slow-hosts',
  'clock-rates',
  'variety',
  'groups',
  'database',
  'proxies',
  'applications',
] as const;

export type Trouble = (typeof TROUBLES)[number];

/** The part of the run to repeat. An absent field means the same as in the whole run. */
export interface Excerpt {
  /** The faults and orders to keep: faults by number, orders with an o before it, such as `3` and `o4`. */
  readonly only?: readonly string[];
  readonly without?: readonly Trouble[];
  /** The length of the storm, in milliseconds. */
  readonly stormLasts?: number;
}

/** The longest write of a disk that is not slow. */
const QUICK_WRITE = 0.3;

const CALMED: Readonly<Record<Trouble, (plan: Plan) => Partial<Plan>>> = {
  loss: ({ weather }) => ({ weather: { ...weather, loss: 0 } }),
  jitter: ({ weather }) => ({ weather: { ...weather, jitter: 0 } }),
  'slow-scripts': ({ manners }) => ({ manners: { ...manners, slow: 0 } }),
  'hanging-scripts': ({ manners }) => ({ manners: { ...manners, hangs: 0 } }),
  'failing-scripts': ({ manners }) => ({ manners: { ...manners, fails: 0 } }),
  'deaf-scripts': ({ manners }) => ({ manners: { ...manners, ignoresTerm: 0 } }),
  'slow-disks': ({ diskSlow }) => ({ diskSlow: Math.min(diskSlow, QUICK_WRITE) }),
  'slow-hosts': () => ({ slowHosts: [] }),
  // `planOf` leaves the variety out from the start.
  variety: () => ({}),
  groups: () => ({ grouped: false }),
  database: () => ({}),
  proxies: () => ({}),
  applications: () => ({}),
  'clock-rates': ({ hosts }) => ({ hosts: hosts.map((host) => ({ ...host, rate: 1 })) }),
};

/** Number of faults in a list; the other entries are orders. */
export function countStrikes(ids: readonly string[]): number {
  return ids.filter((id) => !id.startsWith('o')).length;
}

function variedPlanOf(seed: number, without: readonly Trouble[]): Plan {
  const drawn = drawPlan(seed);
  if (without.includes('variety')) return drawn;
  const stack = stackKindOf(seed);
  if (stack !== undefined) return stackStorm(drawn, stack);
  if (isMirrorStorm(seed) && !without.includes('database')) return mirrorStorm(drawn);
  const complete = (plan: Plan) =>
    without.includes('applications') ? plan : withApplications(plan);
  if (isRedisStorm(seed) && !without.includes('database')) return complete(redisStorm(drawn));
  const plan = complete(without.includes('database') ? vary(drawn) : withDatabase(vary(drawn)));
  if (without.includes('proxies')) return plan;
  const hasPoolers = isDatabaseStorm(plan) && plan.commits !== undefined && plan.isMysql !== true;
  return { ...withProxies(plan), hasPoolers };
}

/** The plan for a part of a seed's run. */
export function planOf(seed: number, { without = [], stormLasts }: Excerpt): Plan {
  let calmer = withSlowHosts(variedPlanOf(seed, without));
  for (const trouble of without) calmer = { ...calmer, ...CALMED[trouble](calmer) };
  return { ...calmer, stormLasts: stormLasts ?? calmer.stormLasts };
}

/** Allows only the chosen faults and orders, and records those that took place. */
export class Selection {
  readonly #only: ReadonlySet<string> | undefined;
  /** The faults and orders that took place, oldest first. */
  readonly taken: string[] = [];

  constructor({ only }: Excerpt) {
    this.#only = only && new Set(only);
  }

  /** Whether a fault or order may take place. */
  admits(id: string): boolean {
    if (this.#only?.has(id) === false) return false;
    this.taken.push(id);
    return true;
  }
}
