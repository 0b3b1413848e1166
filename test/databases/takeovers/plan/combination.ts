// Draws a combination of a layout, conditions and a failure. It follows from the database, the seed and its number
// alone, so that each can be repeated without the others.
import { Random } from '../../../sim/simulation/random.ts';
import { CONDITIONS, type Condition, type DatabaseName } from './condition-list.ts';
import { type Drill, describeDrill, drawDrill } from './drill.ts';

/** Three hosts with data, or two and a witness. */
export type Layout = 'three' | 'witness';

/** `standby` is always the same one in a combination, and the host to which a switchover goes. */
export type Place = 'primary' | 'standby' | 'standbys';

/** What each failure is called, and how often it is drawn. */
export const FAILURES = {
  'primary-power-cut': 4,
  'primary-killed': 2,
  'primary-cut-off': 2,
  switchover: 3,
  'all-power-cut': 2,
  'standby-power-cut': 1,
  'standby-killed': 1,
  'standby-cut-off': 1,
} as const;
export type FailureName = keyof typeof FAILURES;
export const FAILURE_NAMES = Object.keys(FAILURES) as readonly FailureName[];
const LOTS = FAILURE_NAMES.flatMap((name) => Array.from({ length: FAILURES[name] }, () => name));

export interface Draw {
  readonly database: DatabaseName;
  readonly seed: number;
  /** From 1 on. */
  readonly number: number;
}

export interface Combination extends Draw {
  readonly layout: Layout;
  readonly conditions: readonly { readonly name: string; readonly place: Place }[];
  readonly failure: FailureName;
  /** Work by hand, instead of conditions. */
  readonly drill?: Drill;
}

/** Most drills have three hosts with data, since only there a standby can lack confirmed rows. */
export function drawWithDrill(draw: Draw): Combination {
  const random = new Random(draw.seed, `drill ${draw.number}`);
  const drill = drawDrill(draw.number, random);
  const layout = random.chance(0.8) ? 'three' : 'witness';
  const failure = random.pick(LOTS.filter((name) => !name.startsWith('standby'))) ?? 'switchover';
  return { ...draw, layout, conditions: [], failure, drill };
}

export function drawCombination(draw: Draw): Combination {
  const { database, seed, number } = draw;
  const random = new Random(seed, `${database} ${number}`);
  const layout = (seed + number) % 2 === 0 ? 'three' : 'witness';
  const all = Object.entries(CONDITIONS[database]);
  const first = random.pick(all);
  const second = random.chance(0.6) ? random.pick(all.filter((one) => one !== first)) : undefined;
  const conditions = all
    .filter((one) => one === first || one === second)
    .map(([name, condition]) => ({ name, place: drawPlace(condition, layout, random) }));
  return { ...draw, layout, conditions, failure: random.pick(LOTS) ?? 'switchover' };
}

function drawPlace({ on }: Condition, layout: Layout, random: Random): Place {
  if (on === 'primary' || (on === 'either' && random.chance(0.4))) return 'primary';
  // Otherwise koi could always avoid the condition by choosing the other standby.
  return layout === 'three' && random.chance(0.5) ? 'standbys' : 'standby';
}

export function conditionsOf({ database, conditions }: Combination): readonly Condition[] {
  return conditions.flatMap(({ name }) => CONDITIONS[database][name] ?? []);
}

export function describeCombination({ layout, conditions, failure, drill }: Combination): string {
  const placed = drill
    ? describeDrill(drill)
    : conditions.map(({ name, place }) => `${name} on the ${place}`).join(' and ');
  return `${layout === 'three' ? 'three hosts' : 'with a witness'}, ${placed}, then ${failure}`;
}

export function commandFor({ database, seed, number, drill }: Combination): string {
  return `npm run takeovers -- --database ${database}${drill ? ' --drills' : ''} --seed ${seed} --only ${number}`;
}
