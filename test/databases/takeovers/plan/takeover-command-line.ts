// Reads the command line of `npm run takeovers`.
import { parseArgs } from 'node:util';
import {
  type Combination,
  describeCombination,
  drawCombination,
  drawWithDrill,
} from './combination.ts';
import { DATABASES } from './condition-list.ts';
import { BOOT_ALLOWANCE } from './takeover-judge.ts';

export const USAGE = `usage: npm run takeovers -- --database ${DATABASES.join('|')} [OPTION...]

Combines conditions with failures on real servers, and judges koi by what an application sees. It needs root.

  --count N      how many combinations, half of them with a witness (10)
  --drills       work by hand instead of conditions, mostly on three hosts with data. Only for postgresql
  --seed N       the seed that draws them (KOI_SEED, or 1)
  --only I,J     only the combinations with these numbers
  --with WORDS   only those whose description has these words, such as "report" or "switchover"
  --parallel N   how many clusters run at once (1). Each needs about one processor, or times get too long
  --no-times     report times, but let no slow takeover fail: for a busy machine
  --list         print the combinations, and play none

If koi was READY, the client must write again within twice the time that koi gave. After a power cut of all hosts,
the boot gets ${BOOT_ALLOWANCE / 1_000} s more.
"in time" counts the takeovers that end no later than a second after koi's time, or a third of it if that is more.
"early" counts those of them that end more than that before it.

exit: 0 all have passed, 1 one has failed, 2 the command was not understood or the machine lacks something`;

export interface Request {
  readonly action: 'play' | 'list';
  readonly combinations: readonly Combination[];
  readonly parallel: number;
  readonly judgesTimes: boolean;
}

const OPTIONS = {
  database: { type: 'string' },
  count: { type: 'string', default: '10' },
  drills: { type: 'boolean' },
  seed: { type: 'string' },
  only: { type: 'string' },
  with: { type: 'string', default: '' },
  parallel: { type: 'string', default: '1' },
  'no-times': { type: 'boolean' },
  list: { type: 'boolean' },
  help: { type: 'boolean' },
} as const;

/** Throws for a mistake. */
export function readRequest(args: readonly string[], usualSeed: number): Request | 'help' {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  if (values.help === true) return 'help';
  const database = DATABASES.find((name) => name === values.database);
  if (database === undefined) throw new Error(`--database takes one of ${DATABASES.join(', ')}`);
  if (values.drills && database !== 'postgresql')
    throw new Error('--drills is only for postgresql');
  const draw = values.drills ? drawWithDrill : drawCombination;
  const seed = values.seed === undefined ? usualSeed : whole('seed', values.seed, 0);
  const numbers =
    values.only?.split(',').map((text) => whole('only', text)) ??
    Array.from({ length: whole('count', values.count) }, (_, index) => index + 1);
  const combinations = numbers
    .map((number) => draw({ database, seed, number }))
    .filter((combination) => describeCombination(combination).includes(values.with));
  if (combinations.length === 0) throw new Error(`no combination has "${values.with}"`);
  return {
    action: values.list === true ? 'list' : 'play',
    combinations,
    parallel: whole('parallel', values.parallel),
    judgesTimes: values['no-times'] !== true,
  };
}

export function whole(name: string, text: string, least = 1): number {
  if (/^\d{1,9}$/.test(text) && Number(text) >= least) return Number(text);
  throw new Error(`--${name} takes a whole number from ${least} on, not "${text}"`);
}
