// The scripts that a service can have, and the settings for its status checks.
import type { Duration } from './time.ts';

/** Scripts that any service can have. */
export const COMMON_ACTIONS = ['start', 'stop', 'promote', 'demote', 'status', 'failed'] as const;

/** Scripts that only a service with a koi-service.yaml can have. */
export const EXTRA_ACTIONS = [
  'before-demote',
  'master-changed',
  'before-switchover',
  'master-promoted',
] as const;

export const ACTIONS = [...COMMON_ACTIONS, ...EXTRA_ACTIONS] as const;

export type CommonAction = (typeof COMMON_ACTIONS)[number];
export type ExtraAction = (typeof EXTRA_ACTIONS)[number];
export type Action = (typeof ACTIONS)[number];

/** Why a service is demoted or stopped. */
export type TakedownReason = 'planned' | 'failure' | 'lost-lease' | 'shutdown';

/** The exit codes of scripts, see koi-service(7). */
export const EXIT_CODES = {
  ok: 0,
  failed: 1,
  promoted: 90,
  standby: 91,
  stopped: 92,
  live: 93,
  declined: 94,
} as const;

/** The name of a script's exit code. */
export type Ending = keyof typeof EXIT_CODES;

/** A promotion or a demotion may wait for the end of these scripts, so they get almost no time when interrupted. */
export const ENDED_AT_ONCE: ReadonlySet<Action> = new Set([
  'status',
  'before-switchover',
  'master-promoted',
]);

/** The roles in which a service can have a check: the keys `status.master` and `status.standby`. */
export const CHECKED_ROLES = ['master', 'standby'] as const;
export type CheckedRole = (typeof CHECKED_ROLES)[number];

/** A request to this host, under the name in its URL. */
export interface UrlCheck {
  readonly url: string;
  /** The address of this host that gets the request. Absent: the first one that accepts it. */
  readonly address?: string | undefined;
  /** The expected HTTP status. Absent: 200 to 299, after redirects. */
  readonly code?: number | undefined;
  /** A text that the answer must contain. */
  readonly contains?: string | undefined;
}

/** A program with its arguments, which has to exit with 0. */
export interface CommandCheck {
  readonly command: readonly string[];
  /** Absent: koi-runner's user. */
  readonly user?: string | undefined;
}

/** K1: a test of the application itself, in addition to its status script. */
export type ApplicationCheck = UrlCheck | CommandCheck;

/** How often the status of a service is checked, and how many equal results in a row count. */
export interface StatusRule {
  /** Absent: `timing.status` of koi.yaml. */
  readonly every?: Duration | undefined;
  /** The service has failed after this many failures in a row. Absent: 1. */
  readonly fall?: number | undefined;
  /** The service can be promoted after this many good results in a row. Absent: 1. */
  readonly rise?: number | undefined;
  /** K2: what has to pass while the service is promoted. */
  readonly master?: ApplicationCheck | undefined;
  /** K3: what has to pass on a standby. */
  readonly standby?: ApplicationCheck | undefined;
}

/** What koi does when a service has failed: the section `failed` of its koi-service.yaml. */
export interface FailurePolicy {
  /** F1: how often it is restarted at once, on the same host. Absent: 0. */
  readonly restarts?: number | undefined;
  /** F2: whether its host fails after these restarts. Absent: yes. */
  readonly failover?: boolean | undefined;
}

/** K6: the packages and paths that must be the same on all hosts: the section `same` of a koi-service.yaml. */
export interface SameSetting {
  readonly packages: readonly string[];
  readonly paths: readonly string[];
  /** The service's systemd units, taken from the agent's settings. Their files are compared without being listed. */
  readonly units?: readonly string[];
}
