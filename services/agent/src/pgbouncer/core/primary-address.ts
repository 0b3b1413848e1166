// Where PgBouncer has to send its clients.
import type { Master } from '../../core/facts/invocation.ts';
import type { PoolerIni } from './ini.ts';

/** What a call says about the master, which may be this host. */
export interface MasterNews {
  readonly master: Master | undefined;
  readonly masterPromoted: readonly string[];
}

/**
 * Returns the host to which PgBouncer sends its clients: the master's address, or its name if TLS verifies names.
 * Undefined until the database is promoted there: a standby would admit clients too, and refuse their writes.
 */
export function primaryAddress(
  { master, masterPromoted }: MasterNews,
  { service, tlsDomain }: { readonly service: string; readonly tlsDomain: string },
  { needsName }: PoolerIni,
): string | undefined {
  if (!master?.address || !masterPromoted.includes(service)) return undefined;
  return needsName ? [master.name, tlsDomain].filter(Boolean).join('.') : master.address;
}
