// What follows from the settings in agents/postgresql/agent.yaml.
import type { Member } from '../../core/facts/invocation.ts';
import type { PostgresqlSettings } from '../../io/agent-settings.ts';

/** Returns the path of the server's Unix socket. */
export function socketOf({ sockets, port }: PostgresqlSettings): string {
  return `${sockets}/.s.PGSQL.${port}`;
}

/**
 * Returns libpq's parameter `host` for another host: its name with `verify-full`, and otherwise its address. libpq
 * looks for this value in the passfile, and with `verify-full` in the host's certificate.
 */
export function libpqHostOf(
  { tls, tlsDomain }: PostgresqlSettings,
  { name, address }: Member,
): string {
  if (tls !== 'verify-full') return address;
  return tlsDomain === '' ? name : `${name}.${tlsDomain}`;
}
