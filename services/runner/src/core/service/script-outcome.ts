// Interprets the end of a service's script. The exit codes are those of the koi of 2012: 0 is success, 90 to 93 from
// `status` report the state of the service, and all others are failures.
import { describeDuration, type Instant } from '@koi/lib/base/time';
import type { ScriptEnd, ScriptReport } from '../facts/input.ts';
import type { Action } from '../facts/service-definition.ts';
import { withoutUrlPasswords } from './url-passwords.ts';

/** A running script. Each service has one at most. */
export interface RunningScript {
  readonly run: number;
  readonly action: Action;
  readonly since: Instant;
  processId: number;
  /** Whether koi-runner has told it to end early. */
  cutting: boolean;
}

/** The result of a script, for the log and for the code that reacts to it. */
export interface ScriptResult {
  /** How the script ended, as half a sentence. */
  readonly text: string;
  readonly reason: string;
  /** Whether the state of the service has changed. */
  readonly moved: boolean;
  readonly failed: boolean;
  /** Whether the service's processes have to be killed. */
  readonly kill: boolean;
  /** Whether the script has failed without making the service fail, like a bad status that does not count yet. */
  readonly doubtful?: boolean;
}

/** The meaning of a script's end for its service. `told`: the script has run, and its exit code does not matter. */
export type Outcome =
  | 'succeeded'
  | 'failed'
  | 'cut-short'
  /** It ended while koi-runner was not running (M6). */
  | 'unknown'
  | 'told'
  /** The promote script has changed nothing, and wants another host to be master. */
  | 'declined'
  | 'found-promoted'
  | 'found-standby'
  | 'found-stopped'
  | 'found-live';

const STATUS_CODES: ReadonlyMap<number, Outcome> = new Map([
  [0, 'succeeded'],
  [90, 'found-promoted'],
  [91, 'found-standby'],
  [92, 'found-stopped'],
  [93, 'found-live'],
]);

/** The exit code of a script that declines: it has changed nothing, and has reported the reason. */
const DECLINED_CODE = 94;

/**
 * Whether this was a promote script that declined the promotion. Both exit code 94 and a reported reason are needed: a
 * script that reports a reason and continues may have promoted.
 */
export function hasDeclined(action: Action, end: ScriptEnd, reported: ScriptReport = {}): boolean {
  return action === 'promote' && reasonToDecline(end, reported) !== undefined;
}

/** Returns the reason that a script has reported for declining (exit code 94), or undefined if it has not declined. */
export function reasonToDecline(end: ScriptEnd, reported: ScriptReport = {}): string | undefined {
  return end.kind === 'exited' && end.code === DECLINED_CODE ? reported.declined : undefined;
}

/** The scripts that only notify a service. Its state does not depend on how they end. */
const NOTIFICATION_ACTIONS: ReadonlySet<Action> = new Set([
  'failed',
  'before-demote',
  'before-switchover',
  'master-promoted',
]);

/** Translates the end of a script into its meaning for the service. */
export function outcomeOf(action: Action, end: ScriptEnd, reported: ScriptReport = {}): Outcome {
  if (NOTIFICATION_ACTIONS.has(action)) return 'told';
  if (hasDeclined(action, end, reported)) return 'declined';
  if (end.kind === 'cut-short' || end.kind === 'unknown') return end.kind;
  // The status script did not run. The next scan of the services directory shows whether it still has to.
  if (end.kind === 'gone' && action === 'status') return 'cut-short';
  if (end.kind !== 'exited') return 'failed';
  if (action === 'status') return STATUS_CODES.get(end.code) ?? 'failed';
  return end.code === 0 ? 'succeeded' : 'failed';
}

/**
 * M4: returns how the end of a promoted service's script counts while koi-deadman may be at work: a failure becomes
 * `cut-short`, except for demote and stop. The deadman ends every other script, so their failure proves nothing about
 * the service.
 */
export function endBesideDeadman(
  action: Action,
  end: ScriptEnd,
  reported: ScriptReport,
): ScriptEnd {
  if (action === 'demote' || action === 'stop') return end;
  return outcomeOf(action, end, reported) === 'failed' ? { kind: 'cut-short' } : end;
}

/** The end of a script as half a sentence: "start exited with code 3". */
export function describeEnd(action: Action, end: ScriptEnd): string {
  switch (end.kind) {
    case 'exited':
      return `${action} exited with code ${end.code}`;
    case 'signalled':
      return `${action} was killed by ${end.signal}`;
    case 'timed-out':
      return `${action} exceeded its timeout of ${describeDuration(end.after)}`;
    case 'cut-short':
      return `${action} was interrupted`;
    case 'unknown':
      return `the result of ${action} is unknown: ${end.reason}`;
    case 'gone':
    case 'not-started':
      return `${action} could not be started: ${end.reason}`;
  }
}

/** Returns the text of a failure with the last line of the script's output, which usually names the cause. */
export function withLastLine(text: string, output = ''): string {
  const line = (output.split('\n').at(-1) ?? '').replace(/[\p{C}\s]+/gu, ' ').trim();
  return text.includes(line) ? text : `${text}: ${withoutUrlPasswords(line)}`;
}
