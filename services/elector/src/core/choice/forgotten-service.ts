// Whether the cluster may forget a service (D12). Only the charter knows whose data are old, so no host may be left
// that would run the service without that knowledge.
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import { type Charter, isRemoved, storedServices } from '../facts/charter.ts';
import type { RosterEntry } from './roster.ts';
import type { RuleInput } from './rule-input.ts';

/**
 * Returns why one group may not drop what it stores about a service, or undefined if it may. It objects while a host
 * has the service, or may still have it.
 */
export function objectionToForgetting(service: string, input: RuleInput): string | undefined {
  const { charter, roster, now } = input;
  const holder = roster
    .all()
    .find(
      (one) =>
        roster.heard(one, now) &&
        (one.report.services.some(({ name }) => name === service) ||
          one.report.waiting?.includes(service)),
    );
  if (holder !== undefined)
    return `${holder.name} still has ${service}: remove it from all hosts first`;
  if (!storedServices(charter).includes(service)) return undefined;
  const sets = charter.inSync.filter((set) => set.service === service);
  for (const runner of [...charter.runners, ...forgottenMembers(sets, charter)]) {
    const entry = roster.get(runner);
    if (!roster.heard(entry, now)) {
      const remedy = `start it, or run "koi-admin forget ${runner}" if it is gone for good`;
      return `${runner} is not responding, and may still have ${service}: ${remedy}`;
    }
    if (entry.hasShownServices !== true) {
      const remedy = 'start it if it is stopped, and check that it can read its services directory';
      return `${runner} has not reported its services, and may still have ${service}: ${remedy}`;
    }
  }
  return undefined;
}

/**
 * Returns the members of in-sync sets that were dropped from the charter's runners for their silence, and not by an
 * administrator's order.
 */
export function forgottenMembers(sets: readonly InSyncSet[], charter: Charter): readonly string[] {
  return sets
    .flatMap(({ members }) => members)
    .filter((name) => !charter.runners.includes(name) && !isRemoved(name, charter));
}

/** Whether a runner has shown that the service is not in its services directory. */
export function hasRemoved(entry: RosterEntry | undefined, service: string): boolean {
  const { services = [] } = entry?.report ?? {};
  const isThere = services.some(({ name, removed }) => name === service && !removed);
  return entry?.hasShownServices === true && !isThere;
}

/** Says that hosts lack a service that has an in-sync set, and how to end that. */
export function describeRemoved(service: string, hosts: readonly string[]): string {
  const remedy = `put it back, or remove it from all hosts and run "koi-admin forget-service ${service}"`;
  return `${service} is missing from the services of ${hosts.join(' and ')}: ${remedy}`;
}
