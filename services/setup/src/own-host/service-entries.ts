// Lists the entries of a services directory and of its groups, as files.
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { groupOfFolder } from '@koi/lib/base/group-name';
import { parseName, whyNameIsIgnored } from '@koi/lib/services/service-entry';

export interface ServiceEntry {
  readonly name: string;
  /** Relative to the services directory, such as `20-web` or `shop.group/20-web`. */
  readonly path: string;
}

/**
 * Lists the name and relative path of each service in a services directory and in its groups, without reading its
 * files. `below` is a group's subdirectory, for the recursion.
 */
export function serviceEntries(directory: string, below = ''): readonly ServiceEntry[] {
  return readdirSync(join(directory, below))
    .toSorted()
    .flatMap((entry) => {
      const path = join(below, entry);
      if (below === '' && groupOfFolder(entry) !== undefined)
        return serviceEntries(directory, path);
      const found = statSync(join(directory, path), { throwIfNoEntry: false });
      const isService = found === undefined || found.isDirectory() || (found.mode & 0o111) !== 0;
      return whyNameIsIgnored(entry) === '' && isService
        ? { name: parseName(entry).name, path }
        : [];
    });
}
