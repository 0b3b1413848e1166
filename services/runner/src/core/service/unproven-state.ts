// Finds out the state of a service that the previous koi-runner process may have left in any state, because its record
// is lost (M6). The service counts as promoted until one of its own scripts has proved that it is not.

import type { ServiceState } from '@koi/lib/protocol/report';
import type { InDoubtStep, Level } from '../facts/record.ts';
import type { Action, ServiceDefinition } from '../facts/service-definition.ts';
import type { Outcome } from './script-outcome.ts';
import { DEMOTE, type Row, START, STOP, type Step, type Transition } from './transition.ts';

/** Scripts that also succeed if the service no longer runs. */
export const PROVES_NOTHING: ReadonlySet<Action> = new Set([
  'demote',
  'before-demote',
  'master-changed',
  'before-switchover',
  'master-promoted',
]);

/** Whether a service can be promoted: it has a promote or a demote script. */
export function promotable({ missing = [] }: ServiceDefinition): boolean {
  return !(missing.includes('promote') && missing.includes('demote'));
}

/**
 * M4: whether a service that was promoted may still be active, because no script has checked that. A missing script
 * counts as a success, but has checked nothing. A kill ends only processes, not an address, a mount or a systemd unit.
 */
export function isTakedownUnverified(definition: ServiceDefinition): boolean {
  const { missing = [], disabled } = definition;
  if (disabled || !promotable(definition)) return false;
  return missing.includes('demote') && missing.includes('stop');
}

/** Returns the next script for a service whose state is unknown, or undefined if its status script has to run first. */
export function stepInDoubt(
  doubt: InDoubtStep,
  aim: Level,
  definition: ServiceDefinition,
): Step | undefined {
  if (doubt === 'status' && aim !== 'stopped') return undefined;
  if (doubt === 'stop') return STOP;
  if (doubt === 'start' || !promotable(definition)) return aim === 'stopped' ? STOP : START;
  const { missing = [] } = definition;
  // A missing script would count as a success without proving anything.
  return missing.includes('demote') && !missing.includes('stop') ? STOP : DEMOTE;
}

const INCONCLUSIVE_STATUS: Transition = {
  next: 'stopped',
  doubt: 'demote',
  reason: 'its status does not show whether it is master: demoting it to be safe',
};

const UNSEEN_PROMOTE: Transition = {
  next: 'promoted',
  ceiling: 'started',
  doubt: 'none',
  reason: 'its status does not show whether its promote script had started: promoting it again',
};

const STOPPED_INSTEAD: Transition = {
  next: 'stopped',
  doubt: 'stop',
  reason: 'it is not known whether it is master: stopping it',
};

const IN_DOUBT: Readonly<Partial<Record<ServiceState, Row>>> = {
  stopped: {
    succeeded: INCONCLUSIVE_STATUS,
    failed: INCONCLUSIVE_STATUS,
  },
  demoting: {
    succeeded: {
      next: 'stopped',
      promoted: false,
      doubt: 'start',
      reason: 'its demote script succeeded: it is not master, but may still be running',
    },
    failed: STOPPED_INSTEAD,
    'cut-short': STOPPED_INSTEAD,
    unknown: {
      next: 'stopped',
      doubt: 'demote',
      reason: 'the result of its demote script is unknown',
    },
  },
};

/**
 * Returns the special transition after a script of a service whose state was unknown, or undefined if the usual table
 * applies.
 */
export function transitionInDoubt(
  doubt: InDoubtStep | undefined,
  before: ServiceState,
  outcome: Outcome,
): Transition | undefined {
  if (doubt === undefined) return undefined;
  if (doubt !== 'promote') return IN_DOUBT[before]?.[outcome];
  return before === 'promoted' && outcome === 'succeeded' ? UNSEEN_PROMOTE : undefined;
}
