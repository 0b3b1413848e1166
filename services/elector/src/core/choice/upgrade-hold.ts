// What people are told when a choice waits while a major upgrade of PostgreSQL holds hosts. A held host does not seal
// and cannot be promoted, but it has lost nothing. So only the upgrade's own command helps.
import type { FailureReport, ServiceReport } from '@koi/lib/protocol/report';
import type { RuleInput } from './rule-input.ts';

const COMMAND = 'koi-setup upgrade-postgresql';

/**
 * Returns the message with which an upgrade holds a service, or undefined if it does not. A service whose data are
 * replaced has no check: its start fails until it has the settings for the other data.
 */
function holdOf(service: ServiceReport, failures: readonly FailureReport[]): string | undefined {
  const output = failures.findLast((one) => one.service === service.name)?.output;
  if (service.failure !== '' && output?.includes(`${COMMAND} again`)) return output;
  return service.checks?.find(({ name }) => name === 'upgrade')?.text;
}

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
    return { name: entry.name, hold: holdOf(found, entry.report?.failures ?? []) };
  });
  const held = hosts.filter(({ hold }) => hold !== undefined);
  const isAwaited = held.some(({ name }) => awaited.includes(name));
  if (held.length === 0 || (!isAwaited && held.length < hosts.length)) return undefined;
  const version = new RegExp(`${COMMAND} (\\d+)`).exec(held[0]?.hold ?? '')?.[1] ?? 'VERSION';
  const names = held.map(({ name }) => name).join(' and ');
  const cause = `${service} waits for ${awaited.join(' and ')}, and a major upgrade holds ${names}`;
  return isAwaited
    ? `${cause}. If its command has ended, type it again: "${COMMAND} ${version}"`
    : `${cause}. Wait, or lose all writes to the new version: "${COMMAND} ${version} --go-back"`;
}
