// What follows from the settings in agents/postgresql/agent.yaml.
import type { Member } from '../../core/facts/invocation.ts';
import type { PostgresqlSettings } from '../../io/agent-settings.ts';

export function socketOf({ sockets, port }: PostgresqlSettings): string {
  return `${sockets}/.s.PGSQL.${port}`;
}

/** libpq looks for this in the passfile, and with `verify-full` in the host's certificate. */
export function libpqHostOf(
  { tls, tlsDomain }: PostgresqlSettings,
  { name, address }: Member,
): string {
  if (tls !== 'verify-full') return address;
  return tlsDomain === '' ? name : `${name}.${tlsDomain}`;
}
