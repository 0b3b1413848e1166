// Finds out for which servers the virtual addresses of a group of services must be meant.
import { agentNameOf } from '../settings/agent-folders.ts';
import { isDatabase } from '../settings/databases.ts';
import type { FolderEntry } from './service-place.ts';

const WITHOUT_CLIENTS = ['virtual-ip', 'dns', 'files', 'drbd'];

/**
 * Returns the configured ports of the databases among a group's services. Empty if the group has any service besides
 * databases, virtual-ip, dns and files, since that may be the one that clients want at the virtual address.
 */
export function serverPortsOf(entries: readonly Pick<FolderEntry, 'place'>[]): readonly string[] {
  const ports: string[] = [];
  for (const { place } of entries) {
    const settings = place.kind === 'directory' ? place.settings : undefined;
    const agent = settings === undefined ? '' : agentNameOf(settings);
    if (isDatabase(agent)) ports.push(settings?.variables['KOI_SET_PORT'] ?? '');
    else if (!WITHOUT_CLIENTS.includes(agent)) return [];
  }
  return ports;
}
