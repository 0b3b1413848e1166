// Disables a timer or its job on this host, and enables it again as it was. The agent's status uses the same script.
import { join } from 'node:path';
import { shippedAgents } from '@koi/lib/settings/agent-folders';
import { runOrThrow } from './local-programs.ts';

/**
 * Runs the agent's script `boot-links`, which describes these actions. Returns its sentence for the user, or none if
 * there was nothing to do.
 */
export function changeBootLinks(
  action: 'disable' | 'restore' | 'forget',
  unit: string,
): readonly string[] {
  const script = join(shippedAgents(), 'systemd-timer/boot-links');
  return runOrThrow([script, action, unit]).split('\n').filter(Boolean);
}
