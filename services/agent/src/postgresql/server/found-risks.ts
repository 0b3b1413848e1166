// Finds the data that a change of the primary would destroy, in a server's files.
import { endianness } from 'node:os';
import { join } from 'node:path';
import type { Risk } from '@koi/lib/services/host-inventory';
import { listed } from '../../core/rules/differences.ts';
import { namesIn, textOf } from '../../io/owned-files.ts';
import { databasesWithUnlogged } from './unlogged-files.ts';

/** Offsets in a slot's file: of its database, which only a logical slot has, and of the option `failover`. */
const SLOT_FILE = { database: 80, failover: 194 };

/** Whether a slot is logical, and does not have the option with which PostgreSQL 17 lets it follow the primary. */
function staysBehind(file: string, version: number): boolean {
  const bytes = Buffer.from(textOf(file, 'latin1') ?? '', 'latin1');
  if (bytes.length < SLOT_FILE.database + 4) return false;
  const database = bytes[endianness() === 'LE' ? 'readUInt32LE' : 'readUInt32BE'](
    SLOT_FILE.database,
  );
  return database !== 0 && !(version >= 17 && bytes[SLOT_FILE.failover] === 1);
}

/** Returns the kinds of data in a data directory that every switchover and failover would lose. */
export async function risksIn(data: string, version: number): Promise<readonly Risk[]> {
  const folder = join(data, 'pg_replslot');
  const slots = namesIn(folder).filter((name) => staysBehind(join(folder, name, 'state'), version));
  const risks: Risk[] = [];
  if ((await databasesWithUnlogged(data, version)).length > 0)
    risks.push({
      kind: 'unlogged-tables',
      text: 'every switchover and failover empties its unlogged tables',
      remedy: 'convert them with ALTER TABLE ... SET LOGGED',
    });
  if (slots.length > 0)
    risks.push({
      kind: 'logical-slots',
      text: `every switchover and failover drops the logical slot ${listed(slots, 3)} with its unread changes`,
      remedy: 'drop the slot, or replace it with a failover slot of PostgreSQL 17',
    });
  return risks;
}
