// Defines the states of a service in two tables: the next state after the end of a script, and the script that brings
// the service nearer to the wanted state.

import type { ServiceState } from '@koi/lib/protocol/report';
import type { InDoubtStep, Level } from '../facts/record.ts';
import type { Action } from '../facts/service-definition.ts';
import type { Outcome } from './script-outcome.ts';

/** States in which a service runs. */
export const UP: ReadonlySet<ServiceState> = new Set([
  'started',
  'demoting',
  'promoting',
  'promoted',
]);
/** States in which a bad status is a failure. */
export const RUNS: ReadonlySet<ServiceState> = new Set(['started', 'promoted']);
/** States in which no script has to be running. */
export const RESTING: ReadonlySet<ServiceState> = new Set(['stopped', 'started', 'promoted']);

/** Returns the lower of two levels, in the order stopped, started, promoted. */
export function lowerLevel(one: Level, other: Level): Level {
  return one === 'stopped' || other === 'promoted' ? one : other;
}

/** The changes to a service when its script has ended. An absent field stays as it is. */
export interface Transition {
  readonly next: ServiceState;
  /** Whether it is or may be promoted from now on. */
  readonly promoted?: boolean;
  readonly promotable?: boolean;
  /** Whether a part of the service may run, so that it has to be stopped after a failure. */
  readonly begun?: boolean;
  /** The service has to go down to this level before it may rise again. `promoted`: it need not go down. */
  readonly ceiling?: Level;
  /** The status script runs as soon as the service has nothing else to do. */
  readonly statusDue?: true;
  readonly kill?: true;
  /** What is still unknown (M6). Absent: nothing, if `promoted` is set. */
  readonly doubt?: InDoubtStep | 'none';
  /** The scripts that a failing service still has to run, in order. */
  readonly remaining?: readonly Action[];
  readonly reason: string;
}

/** The transitions from one state, by the outcome of the script. */
export type Row = Readonly<Partial<Record<Outcome, Transition>>>;

// Exit codes 90 to 93 of `status` mean the same in each state.
const FOUND: Row = {
  'found-promoted': {
    next: 'promoted',
    promoted: true,
    promotable: true,
    begun: true,
    reason: 'its status says that it is running as master',
  },
  'found-standby': {
    next: 'started',
    promoted: false,
    promotable: true,
    begun: true,
    ceiling: 'promoted',
    reason: 'its status says that it is running as a standby',
  },
  'found-live': {
    next: 'started',
    promoted: false,
    promotable: false,
    begun: true,
    ceiling: 'promoted',
    reason: 'its status says that it is running but is not promotable',
  },
  'found-stopped': {
    next: 'stopped',
    promoted: false,
    promotable: false,
    begun: false,
    ceiling: 'promoted',
    reason: 'its status says that it is stopped',
  },
};

const FAILS = {
  next: 'failing',
  promotable: false,
  remaining: ['failed', 'stop'],
  reason: 'running its failed script, then its stop script',
} as const satisfies Transition;

/** The transitions by state and outcome. An outcome without an entry changes nothing. */
export const TRANSITIONS: Readonly<Record<ServiceState, Row>> = {
  stopped: {
    ...FOUND,
    succeeded: { next: 'stopped', reason: 'a good status says nothing about a stopped service' },
    // Many status scripts fail if the service does not run, which is expected here.
    failed: { next: 'stopped', reason: 'a bad status says nothing about a stopped service' },
    'cut-short': { next: 'stopped', statusDue: true, reason: 'checking its status again' },
    unknown: { next: 'stopped', statusDue: true, reason: 'checking its status again' },
  },
  starting: {
    succeeded: {
      next: 'started',
      promotable: false,
      statusDue: true,
      reason: 'its start script succeeded',
    },
    failed: FAILS,
    'cut-short': {
      next: 'started',
      promotable: false,
      ceiling: 'stopped',
      reason: 'its start script was interrupted: stopping it first',
    },
    // M6: the script ended while koi-runner was not running. The status shows whether it has succeeded.
    unknown: {
      next: 'started',
      promotable: false,
      statusDue: true,
      reason: 'the result of its start script is unknown: checking its status',
    },
  },
  started: {
    ...FOUND,
    succeeded: { next: 'started', promotable: true, reason: 'its status is good' },
    failed: FAILS,
    'cut-short': { next: 'started', statusDue: true, reason: 'checking its status again' },
    unknown: { next: 'started', statusDue: true, reason: 'checking its status again' },
  },
  promoting: {
    succeeded: { next: 'promoted', reason: 'its promote script succeeded' },
    declined: {
      next: 'started',
      promoted: false,
      promotable: true,
      reason: 'it has declined to be promoted',
    },
    failed: FAILS,
    'cut-short': {
      next: 'promoted',
      ceiling: 'started',
      reason: 'its promote script was interrupted: demoting it first',
    },
    unknown: {
      next: 'promoted',
      statusDue: true,
      doubt: 'promote',
      reason: 'the result of its promote script is unknown: checking its status',
    },
  },
  promoted: {
    ...FOUND,
    succeeded: { next: 'promoted', promotable: true, reason: 'its status is good' },
    failed: FAILS,
    'cut-short': { next: 'promoted', statusDue: true, reason: 'checking its status again' },
    unknown: { next: 'promoted', statusDue: true, reason: 'checking its status again' },
  },
  demoting: {
    succeeded: {
      next: 'started',
      promoted: false,
      ceiling: 'promoted',
      reason: 'its demote script succeeded',
    },
    failed: FAILS,
    'cut-short': FAILS,
    unknown: {
      next: 'promoted',
      ceiling: 'started',
      reason: 'the result of its demote script is unknown: demoting it again',
    },
  },
  stopping: {
    succeeded: {
      next: 'stopped',
      promoted: false,
      promotable: false,
      begun: false,
      ceiling: 'promoted',
      reason: 'its stop script succeeded',
    },
    // A second stop would fail too.
    failed: {
      ...FAILS,
      kill: true,
      remaining: ['failed'],
      reason: 'killing its remaining processes',
    },
    'cut-short': { ...FAILS, kill: true, remaining: ['failed'], reason: 'killing it' },
    unknown: {
      next: 'started',
      promotable: false,
      ceiling: 'stopped',
      reason: 'the result of its stop script is unknown: stopping it again',
    },
  },
  // These apply to the last of the remaining scripts. Until then the service stays failing.
  failing: {
    told: { next: 'failed', reason: 'its failed script has run' },
    succeeded: {
      next: 'failed',
      promoted: false,
      begun: false,
      ceiling: 'promoted',
      reason: 'its stop script succeeded',
    },
    failed: { next: 'failed', kill: true, reason: 'its stop script failed too: killing it' },
    'cut-short': {
      next: 'failed',
      kill: true,
      reason: 'its stop script was interrupted: killing it',
    },
    unknown: {
      next: 'failed',
      kill: true,
      reason: 'the result of its stop script is unknown: killing it',
    },
  },
  failed: {},
};

/** A script that brings a service nearer to the wanted state. */
export interface Step {
  readonly action: Action;
  /** The state of the service while the script runs. */
  readonly during: ServiceState;
  readonly reason: string;
}

/** Runs on a master before a planned demotion, while clients still work. */
export const BEFORE_DEMOTE: Step = {
  action: 'before-demote',
  during: 'promoted',
  reason: 'it will be demoted',
};

export const START: Step = { action: 'start', during: 'starting', reason: 'it should run' };
export const STOP: Step = { action: 'stop', during: 'stopping', reason: 'it should not run' };
export const DEMOTE: Step = {
  action: 'demote',
  during: 'demoting',
  reason: 'it should not be promoted',
};

/** S3, S4: the only scripts of a suspended service. */
export const RESUME: Step = {
  action: 'promote',
  during: 'promoting',
  reason: 'its suspended primary continues',
};
export const END_SUSPENSION: Step = { ...DEMOTE, reason: 'its suspension is over' };

/** The next script by state and wanted level. Without an entry, there is nothing to do, or a script is running. */
export const STEPS: Readonly<
  Partial<Record<ServiceState, Readonly<Partial<Record<Level, Step>>>>>
> = {
  stopped: { started: START, promoted: START },
  started: {
    stopped: STOP,
    promoted: { action: 'promote', during: 'promoting', reason: 'this runner is master' },
  },
  promoted: { stopped: DEMOTE, started: DEMOTE },
};
