// M4, L1: tells which services a kill ends completely. Their stop script only tidies up, so a late or failed one is no
// reason to reset the host.
import { shippedFactsOf } from '@koi/lib/settings/shipped-agents';
import type { KillReach } from '../facts/input.ts';
import type { Action, ScriptSettings, ServiceDefinition } from '../facts/service-definition.ts';
import { agentOf, settingsOf } from './held-settings.ts';
import type { LastHealth } from './last-health.ts';

/** A user's script in the place of one of these may add or remove anything, such as an address. */
const CHANGES_OF_ROLE: readonly Action[] = ['promote', 'demote', 'stop'];

/** With these checks, the agents warn of processes outside the cgroups, or of a unit that systemd would restart. */
const CONTROL_CHECKS = ['unit-under-control', 'container-under-control'];

interface KilledService {
  readonly definition: ServiceDefinition;
  readonly held: ScriptSettings | undefined;
  readonly health: LastHealth;
}

/** Whether a kill with this reach has ended all that a service does as master. */
export function isEndedBy(reach: KillReach | undefined, service: KilledService): boolean {
  return reach === 'server' || (reach === 'cgroups' && hasOnlyProcesses(service));
}

/** Whether all that a service does as master is done by the processes in its cgroups. */
export function hasOnlyProcesses(service: KilledService): boolean {
  const settings = service.held ?? settingsOf(service.definition);
  if (settings === undefined || !shippedFactsOf(agentOf(settings))?.hasOnlyProcesses) return false;
  // A unit's socket or timer starts it again until the stop script has stopped them too.
  if (settings.variables['KOI_SET_TRIGGERS']) return false;
  const warnings = service.health.notPassed(Number.POSITIVE_INFINITY);
  if (warnings.some(({ name }) => CONTROL_CHECKS.includes(name))) return false;
  return CHANGES_OF_ROLE.every((action) => settings.shared.includes(action));
}
