// Decides which services wait for others because of their priorities. They start and promote from low to high priority,
// and demote and stop from high to low. A service without a priority waits for no other, and no other waits for it.

import type { Action } from '../facts/service-definition.ts';
import type { Service } from './service.ts';

/** Whether the priorities allow a service to run this script now. */
export function mayAct(action: Action, service: Service, all: readonly Service[]): boolean {
  const { priority } = service.definition;
  if (priority === undefined) return true;
  return all.every((other) => {
    const rank = other.definition.priority;
    if (rank === undefined || rank === priority) return true;
    if (rank > priority) return !isAboveAndNotDown(action, other);
    // What has worked without a new service does not wait for it.
    return (service.counts && !other.counts) || !isBelowAndNotUp(action, other);
  });
}

function isBelowAndNotUp(action: Action, lower: Service): boolean {
  const { aim, proven, state, wanted } = lower;
  const up = lower.up && proven;
  // A service may have to go down before it rises again, as after an interrupted promote. It does not count as up.
  if (action === 'start') return wanted !== 'stopped' && !(up && aim !== 'stopped');
  if (action === 'promote') {
    return wanted === 'promoted' && !(proven && state === 'promoted' && aim === 'promoted');
  }
  return false;
}

function isAboveAndNotDown(action: Action, higher: Service): boolean {
  if (higher.down) return false;
  // A service that stays up does not delay the others: a single service can be removed.
  const { aim, promoted, state } = higher;
  if (action === 'demote') return state === 'demoting' || (promoted && aim !== 'promoted');
  if (action === 'stop') return aim === 'stopped' || state === 'stopping' || state === 'failing';
  return false;
}

/** Sorts services in the order in which they start: by priority, then by name. Those without a priority come last. */
export function byStartOrder(one: Service, other: Service): number {
  const left = one.definition.priority ?? Number.POSITIVE_INFINITY;
  const right = other.definition.priority ?? Number.POSITIVE_INFINITY;
  if (left !== right) return left < right ? -1 : 1;
  return one.name < other.name ? -1 : 1;
}
