// What people are told when a choice waits while a major upgrade of PostgreSQL holds hosts. A held host does not seal
// and cannot be promoted, but it has lost nothing. So only the upgrade's own command helps.
import { isHeldForUpgrade } from '@koi/lib/protocol/service-health';
import type { RuleInput } from './rule-input.ts';

/**
 * Returns advice for the administrator if a major upgrade of PostgreSQL is why an election waits for the hosts
 * `awaited`, otherwise undefined. A held host alone does not show that: the host kept for a rollback stays held for as
 * long as people wish.
 */
export function adviceInUpgrade(
  service: string,
  awaited: readonly string[],
  { roster, now }: RuleInput,
): string | undefined {
  const hosts = roster.all().flatMap((entry) => {
    const found = entry.report?.services.find(({ name }) => name === service);
    if (found === undefined || !roster.heard(entry, now)) return [];
    return { name: entry.name, isHeld: isHeldForUpgrade(found.checks) };
  });
  const held = hosts.filter(({ isHeld }) => isHeld);
  const isAwaited = held.some(({ name }) => awaited.includes(name));
  if (held.length === 0 || (!isAwaited && held.length < hosts.length)) return undefined;
  const names = held.map(({ name }) => name).join(' and ');
  const cause = `${service} is waiting for ${awaited.join(' and ')}, and a major upgrade is holding back ${names}`;
  const command = `koi-setup upgrade-postgresql VERSION --service ${service}`;
  return isAwaited
    ? `${cause}. If the upgrade command is no longer running, run it again: "koi-setup status" shows the command`
    : `${cause}. Wait, or run "${command} --go-back", which loses all writes to the new version`;
}
