// pg_upgrade gives the data a new system identifier, while the cluster keeps calling its database by the first one. A
// file in the data directory connects the two, so copies and backups have it as well.
import { join } from 'node:path';
import { rareTextOf, replaceDurably } from '../../io/owned-files.ts';

export const ORIGIN = 'koi.origin';

/**
 * Returns the identifier by which the cluster knows the database in `data`: its original system identifier if
 * pg_upgrade has changed that to `system`, or else `system` itself.
 */
export function identityOf(data: string, system: string | undefined): string | undefined {
  const [, own, origin] = /^(\d+) (\d+)$/m.exec(rareTextOf(join(data, ORIGIN)) ?? '') ?? [];
  return own === system ? origin : system;
}

/**
 * Records in the data directory that the cluster knows the database with this new `system` identifier as `identity`.
 */
export async function writeOrigin(data: string, system: string, identity: string): Promise<void> {
  await replaceDurably(join(data, ORIGIN), `${system} ${identity}\n`);
}
