// Defines the options of koi-runner's core, and chooses the time limit of each script.
import type { Pace } from '@koi/lib/base/pace';
import type { Duration } from '@koi/lib/base/time';
import type { Boot, RunnerMode } from '@koi/lib/protocol/report';
import type { MeasuredTimes } from './record.ts';
import type { Action, CommonAction, ExtraAction, ServiceDefinition } from './service-definition.ts';

export interface RunnerOptions {
  readonly name: string;
  /** A random word, new at each start of the daemon (M7). */
  readonly session: string;
  /** M8: the present boot of this host. Absent: the machine cannot be identified. */
  readonly boot?: Boot | undefined;
  readonly mode: RunnerMode;
  readonly priority: number;
  /** The services and settings in which this host differs from others on purpose. Absent: none. */
  readonly differs?: readonly string[] | undefined;
  readonly heartbeat: Duration;
  readonly pace: Pace;
  readonly demoteGrace: Duration;
  /** S4: how long a primary stays suspended at most. Absent or 0: none is suspended. */
  readonly suspendFor?: Duration | undefined;
  /** L2: whether a watchdog or a fence hook is set up. Absent: no. */
  readonly hasFence?: boolean | undefined;
  /** The number of this host's processors. More of them let more scripts start at once. Absent: 2. */
  readonly processors?: number | undefined;
  /** K7: the times that earlier processes have measured on this host, also before its boot. */
  readonly pastTimes?: readonly MeasuredTimes[] | undefined;
  readonly statusInterval: Duration;
  readonly timeouts: Readonly<Record<CommonAction, Duration>>;
  /** The scripts whose time limit is set in the configuration. Absent: none. */
  readonly setTimeouts?: readonly Action[] | undefined;
  /** When koi-runner forgets a failure automatically. With 0 attempts it never does, and without a limit always. */
  readonly recovery: {
    readonly attempts?: number | undefined;
    readonly delay: Duration;
    readonly factor: number;
    readonly reset: Duration;
  };
}

/** The default time limits of the optional scripts, for which the configuration has no setting. */
const EXTRA_TIMEOUTS: Readonly<Record<ExtraAction, Duration>> = {
  'before-demote': 10_000,
  'master-changed': 30_000,
  'before-switchover': 5_000,
  'master-promoted': 10_000,
};

/** Returns the time limit of a script: the service's own, or else the runner's default for that action. */
export function timeoutOf(
  action: Action,
  { timeouts: own }: ServiceDefinition,
  { timeouts }: Pick<RunnerOptions, 'timeouts'>,
): Duration {
  return own?.[action] ?? { ...EXTRA_TIMEOUTS, ...timeouts }[action];
}

/** Whether the service or the configuration sets the time limit: then the script cannot extend it. */
export function isTimeoutSet(
  action: Action,
  { timeouts: own }: ServiceDefinition,
  { setTimeouts = [] }: Pick<RunnerOptions, 'setTimeouts'>,
): boolean {
  return own?.[action] !== undefined || setTimeouts.includes(action);
}

/** The defaults of `checkTimesOf`. */
const CHECK_TIMEOUT: Duration = 10_000;
const APPLICATION_START_MAX: Duration = 120_000;

/** K2: returns the `timeout` of one check, and how long an application may take to `start` until it passes. */
export function checkTimesOf(
  definition: ServiceDefinition,
  options: Pick<RunnerOptions, 'timeouts'>,
): { readonly timeout: Duration; readonly start: Duration } {
  const { status = CHECK_TIMEOUT, promote } = definition.timeouts ?? {};
  return {
    timeout: status,
    start: promote ?? Math.max(APPLICATION_START_MAX, options.timeouts.promote),
  };
}

/** The options that a reload can change. */
export type ChangeableOptions = Pick<
  RunnerOptions,
  | 'mode'
  | 'priority'
  | 'differs'
  | 'suspendFor'
  | 'statusInterval'
  | 'timeouts'
  | 'setTimeouts'
  | 'recovery'
>;
