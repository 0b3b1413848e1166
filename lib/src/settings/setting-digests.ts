// Makes and reads the words `NAME=DIGEST` by which a host reports a service's agent, and its settings that differ from
// their defaults.
import { createHash } from 'node:crypto';
import { SHIPPED_AGENTS } from './shipped-agents.ts';

/**
 * Returns a digest of a setting's value, so short that it reveals no password in a command line. The order of a list's
 * entries does count.
 */
export function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 4);
}

export function hasAgent(digests: string, agent: string): boolean {
  return digests.startsWith(`agent=${digestOf(agent)}`);
}

/** Whether these are the digests of a service whose settings name systemd units. */
export function namesUnits(digests: string): boolean {
  return Object.entries(SHIPPED_AGENTS).some(
    ([agent, { hasUnits }]) => hasUnits && hasAgent(digests, agent),
  );
}

/** The agents of applications, each with the setting without which it runs nothing on a standby. */
const STANDBY_SETTINGS = { 'systemd-unit': 'base-unit', command: 'when' };

/** Whether these are the digests of a unit, timer or program that runs only on the master. */
export function runsOnlyOnMaster(digests = ''): boolean {
  if (hasAgent(digests, 'systemd-timer')) return true;
  return Object.entries(STANDBY_SETTINGS).some(
    ([agent, setting]) => hasAgent(digests, agent) && !digests.includes(` ${setting}=`),
  );
}
