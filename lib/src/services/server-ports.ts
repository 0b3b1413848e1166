// Finds out for which servers the virtual addresses of a group of services must be meant.
import { agentNameOf } from '../settings/agent-folders.ts';
import { isDatabase } from '../settings/databases.ts';
import { hasRole } from '../settings/shipped-agents.ts';
import type { FolderEntry } from './service-place.ts';

/**
 * Returns the configured ports of the databases among a group's services. Empty if the group has any service besides
 * databases, addresses, files and volumes, since that may be the one that clients want at the virtual address.
 */
export function serverPortsOf(entries: readonly Pick<FolderEntry, 'place'>[]): readonly string[] {
  const ports: string[] = [];
  for (const { place } of entries) {
    const settings = place.kind === 'directory' ? place.settings : undefined;
    const agent = settings === undefined ? '' : agentNameOf(settings);
    if (isDatabase(agent)) ports.push(settings?.variables['KOI_SET_PORT'] ?? '');
    else if (!hasRole(agent, 'address', 'files', 'volume')) return [];
  }
  return ports;
}
