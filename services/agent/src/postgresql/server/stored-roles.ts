// Reads the names of a stopped server's roles. PostgreSQL's programs would have to start it, which changes its data.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { FIRST_USER_OBJECT } from './places.ts';

/** The file of pg_authid, until VACUUM FULL gives it another. Each row starts with the role's identifier and name. */
const ROLES_FILE = 'global/1260';
const NAME_BYTES = 64;

/** The offsets and bits of "Database Page Layout" in PostgreSQL's manual. */
const PAGE = { bytes: 8_192, itemsEnd: 12, items: 24 };
const ITEM = { bytes: 4, offset: 0x7fff, state: 0x1_8000, used: 0x8000 };
const ROW = { deleter: 4, flags: 20, headerBytes: 22, isNotDeleted: 0x880 };

function rolesOn(page: Buffer): readonly string[] {
  const names: string[] = [];
  for (let place = PAGE.items; place < page.readUInt16LE(PAGE.itemsEnd); place += ITEM.bytes) {
    const item = page.readUInt32LE(place);
    if ((item & ITEM.state) !== ITEM.used) continue;
    const row = page.subarray(item & ITEM.offset);
    const exists =
      row.readUInt32LE(ROW.deleter) === 0 || (row.readUInt16LE(ROW.flags) & ROW.isNotDeleted) !== 0;
    const columns = row.subarray(row.readUInt8(ROW.headerBytes));
    if (exists && columns.readUInt32LE(0) >= FIRST_USER_OBJECT)
      names.push(columns.toString('utf8', 4, 4 + NAME_BYTES).replace(/\0.*/s, ''));
  }
  return names;
}

/**
 * Returns the names of the roles that users have made, from the data files as of the last checkpoint. Throws if koi
 * cannot read them.
 */
export function storedRoles(data: string): readonly string[] {
  const file = join(data, ROLES_FILE);
  const bytes = readFileSync(file);
  const pages = Array.from({ length: bytes.length / PAGE.bytes }, (_, index) =>
    bytes.subarray(index * PAGE.bytes, (index + 1) * PAGE.bytes),
  );
  if (pages.length === 0) throw new Error(`${file} is empty`);
  try {
    return [...new Set(pages.flatMap(rolesOn))].toSorted();
  } catch (cause) {
    throw new Error(`${file} is damaged or encrypted, or uses a different page size`, { cause });
  }
}
