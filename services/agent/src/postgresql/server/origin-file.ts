// pg_upgrade gives the data a new system identifier, while the cluster keeps calling its database by the first one. A
// file in the data directory connects the two, so copies and backups have it as well.
import { join } from 'node:path';
import { rareTextOf, replaceDurably } from '../../io/owned-files.ts';

export const ORIGIN = 'koi.origin';

/** What the cluster calls the database with this system identifier. */
export function identityOf(data: string, system: string | undefined): string | undefined {
  const [, own, origin] = /^(\d+) (\d+)$/m.exec(rareTextOf(join(data, ORIGIN)) ?? '') ?? [];
  return own === system ? origin : system;
}

export async function writeOrigin(data: string, system: string, identity: string): Promise<void> {
  await replaceDurably(join(data, ORIGIN), `${system} ${identity}\n`);
}
