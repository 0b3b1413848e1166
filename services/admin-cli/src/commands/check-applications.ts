// Advises on the applications that share a group with a database, for `koi-admin check-config`.

import type { FolderEntry } from '@koi/lib/services/service-place';
import { agentNameOf } from '@koi/lib/settings/agent-folders';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { type AgentRole, hasRole } from '@koi/lib/settings/shipped-agents';

const KEYS = 'failed: { restarts: 3, failover: false }';

/**
 * Returns advice on the applications among one group's services, if the group has a database: on those whose failure
 * would make the database fail over, and on those that start before its address is up. Either key below `failed:` shows
 * that the user has chosen, and ends the first advice.
 */
export function adviceOnApplications(group: readonly FolderEntry[]): readonly string[] {
  const [database] = withRole(group, 'database');
  if (database === undefined) return [];
  const addresses = withRole(group, 'address');
  return withRole(group, 'application').flatMap((application) => {
    const remedy = `Unless ${database.name} needs it, add \`${KEYS}\` to its ${SERVICE_FILE}`;
    const onKeys = `every failure of ${application.name} makes ${database.name} fail over. ${remedy}`;
    return [
      ...(application.onFailure === undefined ? [onKeys] : []),
      ...addresses.flatMap((address) => adviceOnOrder(application, address) ?? []),
    ];
  });
}

/**
 * Returns advice if an application may start before the address service is up, otherwise undefined. Services with the
 * same priority, or without one, do not wait for each other.
 */
function adviceOnOrder(
  { name, priority = 0 }: FolderEntry,
  address: FolderEntry,
): string | undefined {
  if (address.priority !== undefined && priority > address.priority) return undefined;
  const remedy =
    address.priority === undefined
      ? `give both services a priority, with the higher one for ${name}`
      : `give it a priority above ${address.priority}`;
  return `${name} starts before ${address.name} is up. If it connects to the database at that address, ${remedy}`;
}

/** Returns the services that use one of these agents. */
function withRole(group: readonly FolderEntry[], role: AgentRole) {
  return group.filter(
    ({ place }) =>
      place.kind === 'directory' && place.settings && hasRole(agentNameOf(place.settings), role),
  );
}
