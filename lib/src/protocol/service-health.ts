// What a status reports about the health of its service: named checks, the lag of standbys, the progress of long work,
// and the time of a takeover. Each report of a runner has the checks that have not passed. The readings change with
// each status, so they cause no report of their own, and are sent only when they are new.
import type { Duration } from '../base/time.ts';

/** The worst comes first. */
export const CHECK_RESULTS = ['failed', 'warning', 'passed'] as const;
export type CheckResult = (typeof CHECK_RESULTS)[number];

/** What a check prevents while it does not pass: see `Prevents` in service.proto. */
export const PREVENTED = [
  'serving',
  'some-clients',
  'move',
  'restart',
  'restore',
  'use',
  'step-down',
] as const;
export type Prevented = (typeof PREVENTED)[number];

/** R5: the warning of the agent `files` that a host has set files aside. */
export const ASIDE_CHECK = 'files-set-aside';

/** M20: the check that warns of a nearly full disk. If it fails and prevents serving, the master hands over. */
export const ROOM_CHECK = 'disk-has-room';

/** The same for a file system that moves with the role, so that no other host has more room. */
export const VOLUME_ROOM_CHECK = 'volume-has-room';

/** Whether a check is about the room that is left for a service's data. */
export function isOfRoom({ name }: Pick<Check, 'name'>): boolean {
  return name === ROOM_CHECK || name === VOLUME_ROOM_CHECK;
}

/** K6: the checks under which koi-runner reports how the packages and paths in a service's key `same` differ. */
export const SAME_CHECKS = { packages: 'same-packages', files: 'same-files' } as const;

/** K6: the check that is pending until the first comparison, and warns if the last one is too old. */
export const COMPARISON_CHECK = 'comparison';

/** K6: whether a check comes from the comparison of a service's packages and paths. */
export function isOfComparison({ name }: Pick<Check, 'name'>): boolean {
  return name === SAME_CHECKS.packages || name === SAME_CHECKS.files || name === COMPARISON_CHECK;
}

/** The valid names of checks and of rules. koi_is_name in koi-service.sh accepts the same names. */
export const CHECK_NAME_PATTERN = /^[a-z0-9][a-z0-9-]{0,63}$/;

/** The most checks and lags that are kept of one service. */
export const CHECKS_MAX = 32;
export const LAGS_MAX = 64;

/** The age after which a status shows nothing about the present. A service may rest for a minute between two. */
export const READINGS_AGE_MAX: Duration = 90_000;

/** The check that warns of a server which does not sync its writes. READY then promises less than usual. */
export const SYNC_CHECK = 'syncs-to-disk';

export interface Check {
  readonly name: string;
  readonly result: CheckResult;
  /** The cause and its remedy. Empty if the check has passed, and in readings, except for `COMPARED_CHECKS`. */
  readonly text: string;
  /** How long ago it was tried. Absent in the service of a report, whose readings have it. */
  readonly age?: Duration | undefined;
  /** Whether the check has not passed only for lack of a recent result. */
  readonly untried?: boolean | undefined;
  readonly prevents?: Prevented | undefined;
}

/** Whether these checks of a service show that a major upgrade holds its data. */
export function isHeldForUpgrade(checks: readonly Check[] = []): boolean {
  return checks.some(({ prevents }) => prevents === 'use');
}

/** How far a standby is behind, as the master sees it. */
export interface Lag {
  readonly host: string;
  /** The bytes that it does not have on disk yet. */
  readonly bytes: number;
  /** The bytes that it has not replayed yet. Undefined: not known. */
  readonly replayBytes: number | undefined;
  /** Only for a service that copies files: the age of the oldest write that it may lack. */
  readonly delay?: Duration | undefined;
}

export interface Progress {
  /** The work, as in "is copying the data from a". */
  readonly text: string;
  readonly doneBytes: number | undefined;
  readonly totalBytes: number | undefined;
}

/** How long a service on a standby would need if the master's host died now. */
export interface Takeover {
  /** Work that continues by itself while the leader waits for the end of the lease. */
  readonly backlog: Duration;
  readonly promotion: Duration;
  /** The largest part and its remedy. Empty: no part is large. */
  readonly text: string;
}

/** The rule of a service that has decided how one of its scripts ended. */
export interface ScriptRule {
  readonly action: string;
  readonly rule: string;
}

export interface Health {
  readonly checks: readonly Check[];
  readonly lags: readonly Lag[];
  readonly progress: Progress | undefined;
  readonly takeover?: Takeover | undefined;
}

/** The health of a service by its last status. */
export interface Readings extends Health {
  readonly service: string;
  /** How long ago that status ended. */
  readonly statusAge: Duration;
  /** The deciding rules of the service's last status and of its last other script. Absent: it has named none. */
  readonly rules?: readonly ScriptRule[] | undefined;
}

/** Formats a check's result for people: "check disk has failed: it is full". */
export function describeCheck({ name, result, text, untried }: Check): string {
  const verb = { failed: 'has failed', warning: 'warns', passed: 'has passed' }[result];
  return `check ${name} ${untried ? 'is pending' : verb}${text === '' ? '' : `: ${text}`}`;
}

/**
 * Formats why a check prevents a restart, to follow a service's name: "must not restart now: TEXT". Only
 * `configuration-starts` means that the service would stay down, and gives "would not start again: TEXT".
 */
export function describeRestartHarm({ name, text }: Pick<Check, 'name' | 'text'>): string {
  const harm =
    name === 'configuration-starts' ? 'would not start again' : 'must not be restarted now';
  return `${harm}: ${text}`;
}

/** Formats why the master must keep its role, from the check of one of its services that prevents a step-down. */
export function describeStepDownLoss(
  master: string,
  service: string,
  { text }: Pick<Check, 'text'>,
): string {
  return `${service} would lose data if ${master} stepped down: ${text}`;
}

/**
 * The checks that pass with a value instead of a sentence, which the leader compares between the hosts. Each is
 * listed with the meaning of that value.
 */
export const COMPARED_CHECKS: ReadonlyMap<string, string> = new Map([
  ['unit-package', "the version of its unit's package"],
]);
