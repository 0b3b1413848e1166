// The names in the `rule` of events, rejections and waits. Programs read them, so a name never gets another meaning.

/** The changes that a leader records in the timeline. */
export const CHANGE = {
  /** A runner's state changed. Each state has a name of its own. */
  notHeard: 'not-heard',
  failed: 'failed',
  stopped: 'stopped',
  live: 'live',
  standby: 'standby',
  /** The runner is still master. */
  master: 'master',
  /** All services of the master are promoted for the first time in its epoch. */
  promoted: 'promoted',
  /** The master has given its epoch back. */
  demoted: 'demoted',
  /** A runner has lost its lease, and reports by what margin its services were down in time. */
  leaseLost: 'lease-lost',
  /** A runner has found a problem with the scripts of a service. */
  unsafeScripts: 'unsafe-scripts',
  /** F1, F2: a service has failed, and is restarted in place. Its host has not failed. */
  serviceRestarted: 'service-restarted',
  /** F7: a runner has not confirmed the order to restart a service. */
  restartDropped: 'restart-dropped',
  /** A check of a runner's service has begun to fail, or none has failed for a while. */
  checkFailed: 'check-failed',
  checksPassed: 'checks-passed',
  /** A runner has been silent for so long that the cluster no longer expects it. */
  forgotten: 'forgotten',
  electorHeard: 'elector-heard',
  electorNotHeard: 'elector-not-heard',
  electorProblem: 'elector-problem',
  electorWell: 'elector-well',
  /** The leader starts or stops waiting for something before it can choose a master. */
  waiting: 'waiting',
  waited: 'waited',
  maintenanceAcknowledged: 'maintenance-acknowledged',
  /** A service of the master now replicates to other hosts than before (D2). */
  inSync: 'in-sync',
  /** koi has been READY for a while, or has not. Recorded only if `notify.people` is set. */
  protected: 'protected',
  unprotected: 'unprotected',
  /** The same for an outage of the services, and for an archive that is stuck. */
  down: 'down',
  up: 'up',
  archiveStuck: 'archive-stuck',
  archiveWorks: 'archive-works',
  /** The same for files that a host has set aside (R5). */
  filesSetAside: 'files-set-aside',
  noFilesAside: 'no-files-aside',
  /** The same for a service that may still be active on a host because its stop has failed (L2). */
  stopFailed: 'stop-failed',
  nothingLeftBehind: 'nothing-left-behind',
  /** The same for a watchdog that would not reset its host (W1). */
  watchdogFailed: 'watchdog-failed',
  watchdogWorks: 'watchdog-works',
  /** The same for a disk with data that is full, or nearly so. */
  diskSpaceLow: 'disk-space-low',
  disksHaveRoom: 'disks-have-room',
  /** The same for a certificate that expires within 90 days. */
  certificateExpires: 'certificate-expires',
  certificatesLast: 'certificates-last',
} as const;

export type ChangeRule = (typeof CHANGE)[keyof typeof CHANGE];

const PREFERENCE_RULES = [
  'not-declined',
  'most-data',
  'last-master',
  'no-failed-check',
  'quick-takeover',
  'highest-priority',
  'fewest-roles',
  'longest-uptime',
  'greatest-name',
] as const;

/** Why one electable runner is preferred to another. */
export type PreferenceRule = (typeof PREFERENCE_RULES)[number];

/** Why a runner is chosen as master. */
export type ChoiceRule = 'target' | 'resumed' | 'stayed' | 'only-one' | PreferenceRule;

export const CHOICE_RULES: ReadonlySet<EventRule> = new Set<ChoiceRule>([
  'target',
  'resumed',
  'stayed',
  'only-one',
  ...PREFERENCE_RULES,
]);

/** Why a runner is not chosen. */
export type RejectionRule =
  | 'not-heard'
  | 'not-connected'
  | 'late-reports'
  | 'other-times'
  | 'in-maintenance'
  | 'declined'
  | 'passive'
  | 'read-replica'
  | 'stopped'
  | 'not-in-sync'
  | 'not-standby'
  | 'lacks-service'
  | 'recently-failed';

/** An administrator's order. */
export type OrderRule =
  | 'promote'
  | 'demote'
  | 'elect'
  | 'maintenance'
  | 'start'
  | 'stop'
  | 'restart'
  | 'restart-service'
  | 'forget'
  | 'exclude'
  | 'admit'
  | 'continue-without'
  | 'recover'
  | 'reconfigure';

/** How the epoch of a master ends. */
export type EndingRule = 'released' | 'counted-out' | 'confirmed-down';

/** Why a switchover is given up: its target cannot be master (M5), or the master has declined it (M15). */
const GIVING_UP = ['target-lost', 'switchover-declined'] as const;
type GivingUpRule = (typeof GIVING_UP)[number];
export const GIVING_UP_RULES: readonly EventRule[] = GIVING_UP;

type DecisionRule =
  | ChoiceRule
  | OrderRule
  | EndingRule
  | GivingUpRule
  | 'leader'
  | 'accept-loss'
  | 'switchback'
  | 'full-disk';

export type EventRule = DecisionRule | ChangeRule | UnknownRule;

/** What a leader waits for before it chooses a master. */
export type WaitRule =
  | 'maintenance'
  | 'manual'
  | 'unconfirmed'
  | 'holder-silent'
  | 'unknown-holder'
  | 'elected-in-vain'
  | 'first-start'
  | 'last-master-awaited'
  | 'target-awaited'
  | 'still-promoted'
  | 'service-moves'
  | 'data-awaited'
  | 'data-missing'
  | 'nobody';

/**
 * Stands for any name that only another release knows. Such a name is stored and shown unchanged, and equals no known
 * one. The type is a literal because `string` in a union would let a misspelt name compile.
 */
export type UnknownRule = '(unknown)';

/**
 * Casts a rule name from another daemon or from disk to the type of rules. The name is not checked, and may be any
 * text.
 */
export function ruleNamed<Known extends string>(name: string): Known | UnknownRule {
  return name as Known | UnknownRule;
}
