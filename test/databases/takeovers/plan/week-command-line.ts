// Reads the command line of `npm run week`.
import { parseArgs } from 'node:util';
import { DATABASES, type DatabaseName } from './condition-list.ts';
import { whole } from './takeover-command-line.ts';
import {
  drawLongRun,
  drawNames,
  PIECE_NAMES,
  type Piece,
  type PieceName,
  piecesOf,
} from './week-draw.ts';

export const WEEK_USAGE = `usage: npm run week -- --database ${DATABASES.join('|')} [OPTION...]

Plays ordinary work on an aged database while no host fails, and counts the harm. It needs root.

  --count N      how many pieces of work (${PIECE_NAMES.length}: each kind once)
  --minutes N    work for so long, and judge whether koi's processes grow
  --seed N       the seed that draws them (KOI_SEED, or 1)
  --only A,B     these pieces in this order, instead of drawn ones
  --control      repeat a piece in maintenance even if it has passed
  --list         print the pieces, and play none

pieces:
  ${PIECE_NAMES.join('\n  ')}

test/databases/takeovers/README.md describes the pieces, and what each one excuses.

exit: 0 no harm, 1 harm or an unfinished week, 2 the command was not understood or the machine lacks something`;

export interface WeekRequest {
  readonly action: 'play' | 'list';
  readonly database: DatabaseName;
  readonly seed: number;
  readonly pieces: readonly Piece[];
  readonly controlsAll: boolean;
}

const OPTIONS = {
  database: { type: 'string' },
  count: { type: 'string' },
  minutes: { type: 'string' },
  seed: { type: 'string' },
  only: { type: 'string' },
  control: { type: 'boolean' },
  list: { type: 'boolean' },
  help: { type: 'boolean' },
} as const;

/** Throws for a mistake. */
export function readWeekRequest(args: readonly string[], usualSeed: number): WeekRequest | 'help' {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  if (values.help === true) return 'help';
  const database = DATABASES.find((name) => name === values.database);
  if (database === undefined) throw new Error(`--database takes one of ${DATABASES.join(', ')}`);
  const seed = values.seed === undefined ? usualSeed : whole('seed', values.seed, 0);
  const { only, count, minutes } = values;
  if ([only, count, minutes].filter((one) => one !== undefined).length > 1)
    throw new Error('--count, --minutes and --only exclude each other');
  const names =
    only?.split(',').map(pieceNamed) ??
    drawNames(seed, whole('count', count ?? `${PIECE_NAMES.length}`));
  return {
    action: values.list === true ? 'list' : 'play',
    database,
    seed,
    pieces:
      minutes === undefined
        ? piecesOf(seed, names)
        : drawLongRun(seed, whole('minutes', minutes, 16)),
    controlsAll: values.control === true,
  };
}

function pieceNamed(text: string): PieceName {
  const name = PIECE_NAMES.find((one) => one === text);
  if (name === undefined) throw new Error(`there is no piece "${text}"`);
  return name;
}
