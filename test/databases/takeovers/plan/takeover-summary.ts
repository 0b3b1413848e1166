// Sums up the results of a run: its faults, and how near the takeovers came to the time that koi gave.
import { type Duration, describeDuration } from '@koi/lib/base/time';
import {
  type Combination,
  commandFor,
  describeCombination,
  FAILURE_NAMES,
  type FailureName,
} from './combination.ts';
import { type Claim, type Fault, isTakeover } from './takeover-judge.ts';

export interface Result {
  readonly combination: Combination;
  /** Undefined: the combination was not played that far. */
  readonly claim: Claim | undefined;
  readonly outage: Duration | undefined;
  readonly isDeclined: boolean;
  readonly isFalseAlarm?: boolean;
  /** The commands that koi has named, and the run has typed. */
  readonly commands: readonly string[];
  readonly faults: readonly Fault[];
  /** With the start of a cluster, if it needed one. */
  readonly took: Duration;
  /** The directory with the hosts' logs, after a fault. */
  readonly logs: string | undefined;
}

export interface Counts {
  readonly played: number;
  readonly failed: number;
  readonly ready: number;
  /** Those for which koi was READY, and in which another server had to take the writes. */
  readonly takeovers: number;
  /** The takeovers that ended no later than a second after koi's time, or a third of it if that is more. */
  readonly inTime: number;
  /** Those of them that ended more than that before koi's time. */
  readonly early: number;
  /** Those for which koi was BLOCKED, and whose takeover was fine. */
  readonly falseAlarms: number;
}

export function countsOf(results: readonly Result[]): Counts {
  const errors = results.flatMap(errorOfEstimate);
  return {
    played: results.length,
    failed: results.filter(({ faults }) => faults.length > 0).length,
    ready: results.filter(({ claim }) => claim?.isReady).length,
    takeovers: errors.length,
    inTime: errors.filter((error) => error <= 1).length,
    early: errors.filter((error) => error < -1).length,
    falseAlarms: results.filter(({ isFalseAlarm }) => isFalseAlarm).length,
  };
}

/** By how many tolerances a takeover was late. Empty without a takeover, and for a boot, which koi does not time. */
function errorOfEstimate({ combination, claim, outage, isDeclined }: Result): readonly number[] {
  if (
    !isTakeover(combination.failure, { isDeclined }) ||
    !claim?.isReady ||
    claim.time === undefined
  )
    return [];
  return [((outage ?? Number.POSITIVE_INFINITY) - claim.time) / Math.max(1_000, claim.time / 3)];
}

export function countsByFailure(
  results: readonly Result[],
): ReadonlyMap<FailureName | 'all', Counts> {
  const rows = FAILURE_NAMES.map((name): [FailureName, Counts] => {
    return [name, countsOf(results.filter(({ combination }) => combination.failure === name))];
  });
  return new Map([...rows.filter(([, { played }]) => played > 0), ['all', countsOf(results)]]);
}

export function tableOf(results: readonly Result[]): string {
  const heading = [
    'failure',
    'played',
    'failed',
    'READY',
    'takeovers',
    'in time',
    'early',
    'in vain',
  ];
  const rows = [...countsByFailure(results)].map(([name, counts]) => {
    const { played, failed, ready, takeovers, inTime, early, falseAlarms } = counts;
    return [name, ...[played, failed, ready, takeovers, inTime, early, falseAlarms].map(String)];
  });
  const pad = (cell: string, column: number) =>
    column === 0 ? cell.padEnd(18) : cell.padStart(10);
  return [heading, ...rows].map((row) => row.map(pad).join('')).join('\n');
}

/** One line, and for a failed combination its faults and the command that repeats it. */
export function describeResult(result: Result): string {
  const { combination, commands, faults, took, logs } = result;
  const verdict = faults.length === 0 ? 'ok' : 'FAILED';
  const story = `${describeCombination(combination)}: ${describeCourse(result)}`;
  return [
    `${verdict} ${combination.number} (${describeDuration(took)}) ${story}`,
    ...(result.isFalseAlarm ? [`BLOCKED in vain: ${result.claim?.reasons.join('; ')}`] : []),
    ...commands.map((command) => `typed: ${command}`),
    ...faults.map(({ kind, text }) => `${kind}: ${text}`),
    ...(faults.length === 0 ? [] : [`again: ${commandFor(combination)}`]),
    ...(logs === undefined ? [] : [`logs: ${logs}`]),
  ].join('\n    ');
}

function describeCourse({ claim, outage, isDeclined }: Result): string {
  if (claim === undefined) return 'not played';
  const time = claim.time === undefined ? '' : ` with ${describeDuration(claim.time)}`;
  return [
    claim.isReady ? `READY${time}` : 'not READY',
    ...(isDeclined ? ['declined'] : []),
    outage === undefined ? 'no writes until the repair' : `a pause of ${describeDuration(outage)}`,
  ].join(', ');
}
