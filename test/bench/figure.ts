// Defines what a measurement is: a name by which it is chosen, and results that must each stay within a bound.
import type { Duration } from '@koi/lib/base/time';

/** One measured number with its bound. */
export interface Result {
  readonly what: string;
  readonly value: number;
  /** Milliseconds by default. */
  readonly unit?: string;
  /** The largest acceptable value. */
  readonly bound: number;
  /** Further information to print with the result; may be empty. */
  readonly remark: string;
}

/** One measurement, which is repeated in rounds. */
export interface Figure {
  readonly name: string;
  /** The usual number of rounds; 20 by default. */
  readonly rounds?: number;
  /** Whether each round takes a minute. `--minutes` then sets the number, instead of `--rounds`. */
  readonly minutes?: boolean;
  /** How many times `note` is called for each round; 1 by default. */
  readonly places?: number;
  /** A cluster that consecutive measurements use. It is closed after the last of them, and after one that fails. */
  readonly shared?: { close(): Promise<void> };
  /** Runs the given number of rounds one after the other. Calls `note` after each part of a round. */
  measure(rounds: number, note: (round: string) => void): Promise<readonly Result[]>;
}

/** The largest value; 0 for an empty list. */
export function worst(values: readonly Duration[]): Duration {
  return Math.max(0, ...values);
}

/** The middle value; with an even number, the larger one of the two. */
export function median(values: readonly Duration[]): Duration {
  return values.toSorted((one, other) => one - other)[Math.floor(values.length / 2)] ?? 0;
}

/** The mean and its standard error, which is NaN for a single value. */
export function meanWithError(values: readonly number[]): { mean: number; error: number } {
  const { length } = values;
  const mean = values.reduce((sum, value) => sum + value, 0) / length;
  const squares = values.reduce((sum, value) => sum + (value - mean) ** 2, 0);
  return { mean, error: Math.sqrt(squares / (length - 1) / length) };
}

export function keeps(result: Result): boolean {
  return result.value <= result.bound;
}

/** Formats a result as one line. */
export function describeResult(result: Result): string {
  const verdict = keeps(result) ? 'ok      ' : 'TOO MUCH';
  const { unit = 'ms' } = result;
  const value = `${Number(result.value.toFixed(1))} ${unit}`.padStart(10);
  const bound = Number.isFinite(result.bound) ? `bound ${result.bound} ${unit}` : 'no bound';
  const remark = result.remark === '' ? '' : `  (${result.remark})`;
  return `${verdict} ${value}  ${bound.padEnd(15)}  ${result.what}${remark}`;
}
