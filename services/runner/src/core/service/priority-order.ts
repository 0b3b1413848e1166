// Decides which services wait for others because of their priorities. They start and promote from low to high priority,
// and demote and stop from high to low. A service without a priority waits for no other, and no other waits for it.

import type { Action } from '../facts/service-definition.ts';
import type { Service } from './service.ts';
import { isApplication } from './user-services.ts';

/**
 * The order among the services at one moment. Results are cached, so the services are not scanned again for each one.
 */
export class PriorityOrder {
  readonly #all: readonly Service[];
  readonly #ranges = new Map<string, { readonly from: number; readonly to: number }>();

  constructor(all: readonly Service[]) {
    this.#all = all;
  }

  /** Whether the priorities allow a service to run this script now. */
  mayAct(action: Action, service: Service): boolean {
    const { definition, counts } = service;
    const { priority } = definition;
    if (priority === undefined) return true;
    const key = `${action} ${counts}`;
    const range = this.#ranges.getOrInsertComputed(key, () => this.#rangeFor(action, counts));
    if (priority < range.from || priority > range.to) return false;
    return action !== 'promote' || !this.#awaitsCheckBelow(service, priority);
  }

  /**
   * K2: whether an application waits for the first pass of a lower one. Databases and addresses do not: the check may
   * need them, and so do other clients.
   */
  #awaitsCheckBelow(service: Service, priority: number): boolean {
    const awaited = this.#all.filter((one) => one.awaitsCheck && one.counts && !one.isLeftBehind);
    return (
      isApplication(service) &&
      awaited.some((one) => (one.definition.priority ?? priority) < priority)
    );
  }

  /**
   * Returns the range of priorities whose services may run this script now. `counts` is `Service.counts` of the service
   * that asks.
   */
  #rangeFor(action: Action, counts: boolean) {
    const range = { from: Number.NEGATIVE_INFINITY, to: Number.POSITIVE_INFINITY };
    for (const other of this.#all) {
      const { priority } = other.definition;
      if (priority === undefined) continue;
      if (isAboveAndNotDown(action, other)) range.from = Math.max(range.from, priority);
      // Established services do not wait for a new one.
      if ((!counts || other.counts) && !other.isLeftBehind && isBelowAndNotUp(action, other))
        range.to = Math.min(range.to, priority);
    }
    return range;
  }
}

/** Whether `lower` delays the start or promotion of services with a higher priority. */
function isBelowAndNotUp(action: Action, lower: Service): boolean {
  const { aim, proven, state, wanted } = lower;
  // L3: after a failed stop, a master's service may be up only in part until it is promoted again.
  const up = lower.up && proven && (lower.leftover === undefined || wanted !== 'promoted');
  // A service may have to go down before it rises again, as after an interrupted promote. It does not count as up.
  if (action === 'start') return wanted !== 'stopped' && !(up && aim !== 'stopped');
  if (action === 'promote') {
    return wanted === 'promoted' && !(proven && state === 'promoted' && aim === 'promoted');
  }
  return false;
}

/** Whether `higher` delays the demotion or stop of services with a lower priority. */
function isAboveAndNotDown(action: Action, higher: Service): boolean {
  if (higher.down) return false;
  // A service that stays up does not delay the others: a single service can be removed.
  const { aim, promoted, state } = higher;
  if (action === 'demote') return state === 'demoting' || (promoted && aim !== 'promoted');
  if (action === 'stop') return aim === 'stopped' || state === 'stopping' || state === 'failing';
  return false;
}

/**
 * Compares two services for sorting them in the order in which they start: by priority, then by name. Those without a
 * priority come last.
 */
export function byStartOrder(one: Service, other: Service): number {
  const left = one.definition.priority ?? Number.POSITIVE_INFINITY;
  const right = other.definition.priority ?? Number.POSITIVE_INFINITY;
  if (left !== right) return left < right ? -1 : 1;
  return one.name < other.name ? -1 : 1;
}
