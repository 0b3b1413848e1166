// Chooses the reason that a script receives when it takes its service down (KOI_REASON).
import type { TakedownReason } from '@koi/lib/base/service-action';
import type { Action } from '../facts/service-definition.ts';
import type { Orders } from './permission.ts';
import type { Service } from './service.ts';
import { END_SUSPENSION, type Step } from './transition.ts';
import { hasFiles, mayNeed } from './user-services.ts';

/** The scripts that take a service down, or prepare that. */
const TAKEDOWN_ACTIONS: ReadonlySet<Action> = new Set(['before-demote', 'demote', 'stop']);

/**
 * Returns why this step takes its service down, for the script's KOI_REASON. Undefined if the step is no part of a
 * takedown.
 */
export function takedownReason(
  step: Step,
  service: Service,
  all: readonly Service[],
  { reason }: Pick<Orders, 'reason'>,
): TakedownReason | undefined {
  if (step === END_SUSPENSION) return 'lost-lease';
  if (!TAKEDOWN_ACTIONS.has(step.action)) return undefined;
  if (reason === 'planned' && service.failure !== '' && service.isContained) return 'failure';
  // F5: the agent then stops the database cleanly, but does not count on this host as it may in a switchover.
  return reason === 'failure' && isSoundDatabase(service, all) ? 'shutdown' : reason;
}

/** Whether the service is a database of koi's own agents, and neither it nor a service that it may need has failed. */
export function isSoundDatabase(service: Service, all: readonly Service[]): boolean {
  // R3, R6: files get the time for their last copy, unless the failover of a database waits.
  if (hasFiles(service)) return !all.some((one) => one.hasData && one.failure !== '');
  const { definition, failure } = service;
  const isKnown = definition.inSuspension === 'frozen' || definition.inSuspension === 'demoted';
  return (
    isKnown && failure === '' && !all.some((one) => one.failure !== '' && mayNeed(definition, one))
  );
}
