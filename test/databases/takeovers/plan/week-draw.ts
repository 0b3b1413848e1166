// Draws the pieces of work of an ordinary week. A shorter week with the same seed is the start of a longer one.
import type { Duration } from '@koi/lib/base/time';
import { Random } from '../../../sim/simulation/random.ts';

/** Work that needs no koi, and can therefore be repeated in maintenance. */
const JOBS = [
  'import',
  'migration',
  'batch',
  'accounts',
  'housekeeping',
  'report',
  'dump',
  'full-pool',
  'reload',
] as const;

const OPERATIONS = [
  'reboot',
  'import-during-reboot',
  'switchover',
  'switchover-after-import',
  'upgrade',
  'upgrade-without-names',
  'switch-away',
  'standbys-stop',
  'crash',
  'deployment',
  'broken-deployment',
] as const;

export const PIECE_NAMES = [...JOBS, ...OPERATIONS] as const;
export type PieceName = (typeof PIECE_NAMES)[number];

/** These end processes of koi, and so would hide a leak. A lost lease ends the agent. */
const RESTARTING: readonly PieceName[] = [
  'reboot',
  'import-during-reboot',
  'upgrade',
  'upgrade-without-names',
  'switch-away',
  'standbys-stop',
];

/** The pace of a long run. Without rests, its archive would outgrow the memory. */
const PIECE_EVERY: Duration = 20_000;

export interface Piece {
  /** From 1 on. */
  readonly number: number;
  readonly name: PieceName;
  /** Which standby it uses, in the order of their names. */
  readonly standby: number;
  /** In a long run: the cluster rests until this time is over. */
  readonly lasts?: Duration;
}

export function hasControl({ name }: Piece): boolean {
  return JOBS.some((job) => job === name);
}

/** Draws as from a deck of cards, so that a short week has each kind of work too. */
export function drawNames(
  seed: number,
  count: number,
  kinds: readonly PieceName[] = PIECE_NAMES,
): readonly PieceName[] {
  const random = new Random(seed, 'week');
  const deck: PieceName[] = [];
  return Array.from({ length: count }).flatMap(() => {
    if (deck.length === 0) deck.push(...kinds);
    return deck.splice(random.whole(0, deck.length - 1), 1);
  });
}

export function piecesOf(seed: number, names: readonly PieceName[]): readonly Piece[] {
  const random = new Random(seed, 'standbys');
  return names.map((name, index) => ({ number: index + 1, name, standby: random.whole(0, 1) }));
}

/** The work that restarts koi's processes comes first, and only once. The minutes count from its end. */
export function drawLongRun(seed: number, minutes: number): readonly Piece[] {
  const others = PIECE_NAMES.filter((name) => !RESTARTING.includes(name));
  const drawn = drawNames(seed, (minutes * 60_000) / PIECE_EVERY, others);
  return piecesOf(seed, [...RESTARTING, ...drawn]).map((piece) =>
    others.includes(piece.name) ? { ...piece, lasts: PIECE_EVERY } : piece,
  );
}
