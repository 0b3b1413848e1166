// M4: tells which services a kill ends completely. Their stop script only tidies up, so a late one is no reason to
// reset the host.
import type { ServiceRecord } from '../facts/record.ts';
import type { Action } from '../facts/service-definition.ts';
import { agentOf, settingsOf } from './held-settings.ts';

/** koi's agents that leave nothing but processes on a master. A database's server may have been started by hand. */
const AGENTS: ReadonlySet<string> = new Set(['command', 'dns', 'files', 'systemd-unit']);

/** A user's script in the place of one of these may add or remove anything, such as an address. */
const CHANGES_OF_ROLE: readonly Action[] = ['promote', 'demote', 'stop'];

/** Whether all that a service does as master is done by the processes in its cgroups. */
export function hasOnlyProcesses({
  definition,
  held,
}: Pick<ServiceRecord, 'definition' | 'held'>): boolean {
  const settings = held ?? settingsOf(definition);
  if (settings === undefined || !AGENTS.has(agentOf(settings))) return false;
  // A unit's socket or timer starts it again until the stop script has stopped them too.
  if (settings.variables['KOI_SET_TRIGGERS']) return false;
  return CHANGES_OF_ROLE.every((action) => settings.shared.includes(action));
}
