// Chooses the priority of a new service. A database starts first, then its address, and then the applications, which
// may connect to that address at their start. Their files come between the database and them.

import { orderToFiles } from '@koi/lib/services/files-rules';
import { type InstalledService, textIn, type Written } from '@koi/lib/services/host-inventory';
import { type AgentRole, hasRole } from '@koi/lib/settings/shipped-agents';

const USUAL_PRIORITY = 50;
const PRIORITY_STEP = 10;
const FILES_STEP = 5;
const PRIORITY_MAX = 99;

export type GroupMember = Pick<InstalledService, 'name' | 'priority' | 'written'>;

function withRole(group: readonly GroupMember[], ...roles: readonly AgentRole[]) {
  return group.filter(({ written }) => hasRole(written['agent'], ...roles));
}

/**
 * Splits the services of one group into databases, addresses and applications. A group without a database has no
 * applications.
 */
export function rolesIn(group: readonly GroupMember[]) {
  const databases = withRole(group, 'database');
  const applications = databases.length === 0 ? [] : withRole(group, 'application');
  return { databases, addresses: withRole(group, 'address'), applications };
}

function prioritiesOf(services: readonly GroupMember[]): readonly number[] {
  return services.flatMap(({ priority }) => priority ?? []);
}

/** Returns a priority one step after all of these and the usual one, but at most 99. */
function after(priorities: readonly number[]): number {
  return Math.min(PRIORITY_MAX, Math.max(USUAL_PRIORITY, ...priorities) + PRIORITY_STEP);
}

/**
 * Returns an address's priority: after the services that clients reach by it, but before the applications that follow a
 * database.
 */
function addressPriority(neighbours: readonly GroupMember[]): number {
  const { databases, addresses, applications } = rolesIn(neighbours);
  const lastDatabase = Math.max(0, ...prioritiesOf(databases));
  const limit = Math.min(...prioritiesOf(applications).filter((one) => one > lastDatabase));
  const listeners = prioritiesOf(neighbours.filter((one) => !addresses.includes(one)));
  return Math.min(limit - 1, after(listeners.filter((one) => one < limit)));
}

/** Whether a service with these settings has to start before the `files` of its group, or after them. */
export function orderOf(written: Written) {
  return orderToFiles(textIn(written, 'agent'), (name) => textIn(written, name));
}

/** R3: if there is no room between the databases and the applications, it matters more to be below the applications. */
function filesPriority(neighbours: readonly GroupMember[]): number {
  const having = (order: string) =>
    prioritiesOf(neighbours.filter(({ written }) => orderOf(written) === order));
  const limit = Math.min(PRIORITY_MAX, ...having('after'));
  return Math.max(
    0,
    Math.min(limit - 1, Math.max(USUAL_PRIORITY, ...having('before')) + FILES_STEP),
  );
}

/**
 * Returns the default start priority of a new service among the others of its group. Lower numbers start first.
 * Undefined for a pooler, which waits for no other service.
 */
export function usualPriority(
  agent: string,
  group: readonly GroupMember[],
  settings: Written = {},
): number | undefined {
  if (hasRole(agent, 'pooler')) return undefined;
  // A job may need any other service, and none needs a timer.
  if (hasRole(agent, 'job')) return PRIORITY_MAX;
  const volumes = withRole(group, 'volume');
  const neighbours = group.filter(({ written }) => !hasRole(written['agent'], 'job', 'volume'));
  // Any other service may keep its files on a volume.
  if (hasRole(agent, 'volume'))
    return Math.max(0, Math.min(USUAL_PRIORITY, ...prioritiesOf(neighbours)) - PRIORITY_STEP);
  const earliest = Math.min(PRIORITY_MAX, Math.max(-1, ...prioritiesOf(volumes)) + 1);
  return Math.max(earliest, priorityWithoutVolumes(agent, neighbours, settings));
}

function priorityWithoutVolumes(
  agent: string,
  neighbours: readonly GroupMember[],
  settings: Written,
): number {
  if (hasRole(agent, 'address')) return addressPriority(neighbours);
  if (hasRole(agent, 'files')) return filesPriority(neighbours);
  const files = prioritiesOf(withRole(neighbours, 'files'));
  const usual = priorityWithoutFiles(agent, neighbours);
  return orderOf({ ...settings, agent }) === 'before'
    ? Math.max(0, Math.min(usual, Math.min(...files) - 1))
    : Math.min(PRIORITY_MAX, Math.max(usual, Math.max(...files) + 1));
}

function priorityWithoutFiles(agent: string, neighbours: readonly GroupMember[]): number {
  const { databases, addresses } = rolesIn(neighbours);
  // This leaves room for an address that is added later.
  if (hasRole(agent, 'application') && databases.length > 0)
    return after([after(prioritiesOf(databases)), ...prioritiesOf(addresses)]);
  const before = prioritiesOf(addresses).map((priority) => priority - PRIORITY_STEP);
  return Math.max(0, Math.min(USUAL_PRIORITY, ...before));
}

/**
 * Whether `one` starts after `other` by their priorities. False if either has none: such a service waits for no other,
 * and no other waits for it.
 */
export function startsAfter(one: GroupMember, other: GroupMember): boolean {
  return (
    one.priority !== undefined && other.priority !== undefined && one.priority > other.priority
  );
}
