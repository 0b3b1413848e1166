// Writes the findings of `koi-admin try`: one sentence for each problem, with its cause and remedy.

import { type Duration, describeDuration } from '@koi/lib/base/time';
import type { Config } from '@koi/lib/config/config';
import { KILL_SHARE, lostLeaseTimes } from '@koi/lib/config/lost-lease-times';
import type { Outcome } from '../core/service/script-outcome.ts';

/** The correct answers of a status script after each step. It may fail for a stopped service. */
const EXPECTED = {
  start: ['succeeded', 'found-standby', 'found-live'],
  promote: ['succeeded', 'found-promoted'],
  demote: ['succeeded', 'found-standby', 'found-live'],
  stop: ['succeeded', 'found-stopped', 'failed'],
  kill: ['found-stopped', 'failed'],
} as const satisfies Readonly<Record<string, readonly Outcome[]>>;

/** A step of the trial after which the status is checked. */
export type TrialStep = keyof typeof EXPECTED;

/** The meaning of a status script's exit code. */
export const MEANING: Readonly<Partial<Record<Outcome, string>>> = {
  succeeded: 'as koi expects (0)',
  'found-promoted': 'promoted (90)',
  'found-standby': 'runs as a standby (91)',
  'found-stopped': 'does not run (92)',
  'found-live': 'runs and cannot be promoted yet (93)',
};

export const REPLACED_AGENT =
  "the agent's program exited or hung, and koi had to replace it. " +
  'It must keep running, and keep a thread free to answer pings';

/** Whether `said` is a correct answer of a status script after this step of the trial. */
export function isExpectedStatus(after: TrialStep, said: Outcome): boolean {
  const right: readonly Outcome[] = EXPECTED[after];
  return right.includes(said);
}

/**
 * Returns a sentence for each wrong answer that a status script gave after a step of the trial. If it always gave the
 * same answer, that is one finding.
 */
export function judgeStatus(answers: ReadonlyMap<TrialStep, Outcome>): readonly string[] {
  const first = answers.get('start') ?? 'failed';
  if (answers.has('promote') && [...answers.values()].every((said) => said === first)) {
    return [
      `status always gives the same answer: ${MEANING[first] ?? 'it fails'}. ` +
        'koi would not notice if the service died: make status check the service and exit with a code from 90 to 93',
    ];
  }
  return [...answers]
    .filter(([after, said]) => !isExpectedStatus(after, said))
    .map(
      ([after, said]) =>
        `status is wrong after ${after}: ${MEANING[said] ?? 'it fails'}. Make it check the service's processes, ` +
        `not the files that they leave behind. If the status is correct, then ${after} did not work`,
    );
}

/**
 * M4: returns one finding if a script was too slow for a lost lease, or else an empty list. A demote script has to
 * finish before the kill, and a stop script between the kill and the fence hook.
 */
export function judgeTime(action: 'demote' | 'stop', took: Duration, { timing }: Config): string[] {
  const { kill, fence } = lostLeaseTimes(timing);
  const isDemote = action === 'demote';
  const left = isDemote ? kill : fence - kill;
  if (took <= left) return [];
  const share = isDemote ? KILL_SHARE : 1 - KILL_SHARE;
  const enough = describeDuration(Math.ceil(took / share / 100) * 100);
  return [
    `${action} is too slow for a lost lease: it took ${describeDuration(took)}, ` +
      `but only ${describeDuration(left)} is available. Make it faster, or set timing.demoteGrace to ${enough} or more`,
  ];
}
