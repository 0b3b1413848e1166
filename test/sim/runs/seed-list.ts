// Reads the list of seeds that once failed. Each line has a seed and a description of the failure; invalid lines are
// refused.
import { type Excerpt, TROUBLES } from '../plan/run-excerpt.ts';

/** A seed that once failed. */
export interface FailedSeed {
  readonly seed: number;
  /** The part of the run to repeat. */
  readonly excerpt: Excerpt;
  /** A description of the failure. */
  readonly what: string;
}

/** `30  description`, or `30 without groups,proxies  description`. */
const LINE = /^(\d+)(?: without (\S+))? {2}(\S.*)$/;

/** Reads a list, in which lines with a # are comments. Throws an error that names the first invalid line. */
export function readSeedList(text: string, file: string): readonly FailedSeed[] {
  const known = new Set<number>();
  return text.split('\n').flatMap((line, index) => {
    const refuse = (why: string) => new Error(`${file}, line ${index + 1}: ${why}: ${line}`);
    if (line === '' || line.startsWith('#')) return [];
    const [, digits = '', left, what = ''] = LINE.exec(line) ?? [];
    const seed = Number(digits);
    if (digits === '') throw refuse('a seed, two spaces and what it was are wanted');
    if (!Number.isSafeInteger(seed)) throw refuse('no seed is so large');
    if (known.has(seed)) throw refuse('this seed is in the list already');
    known.add(seed);
    const names = left?.split(',') ?? [];
    const without = TROUBLES.filter((trouble) => names.includes(trouble));
    if (without.length < names.length) throw refuse('no trouble is called so');
    return [{ seed, excerpt: { without }, what }];
  });
}
