// PostgreSQL's part in `rebuild-standby`: it marks the data as broken, so that the next start copies them.
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { RebuildRequest } from '@koi/lib/services/standby-rebuild';
import { refused } from '@koi/lib/terminal/command-failure';
import { POSTGRESQL_SETTINGS } from '../io/agent-settings.ts';
import { BootFiles } from '../io/boot-files.ts';
import { settingsOf } from '../io/call-settings.ts';
import { forgetCopies } from '../io/copy-count.ts';
import { readMark } from '../io/mark-file.ts';
import { mayAccess, namesIn, replaceLines } from '../io/owned-files.ts';
import { foreignData, type ReplaceableData } from '../io/rebuild-request.ts';
import { contentsOfCluster } from './inventory.ts';
import { linkedTablespacesOf } from './server/data-survey.ts';
import { findPlaces, hasData } from './server/places.ts';
import { postmasterOf } from './server/postmaster.ts';

/** Throws if a tablespace outside the data directory has files, since a copy needs that directory to be empty. */
function requireEmptyTablespaces(data: string): void {
  const used = linkedTablespacesOf(data).filter((space) => namesIn(space).length > 0);
  if (used.length === 0) return;
  throw refused(
    `koi never overwrites a tablespace, and there are files in ${used.join(', ')}`,
    'stop this host with `koi-admin stop HOST --wait`, move those files elsewhere, and run the same command again',
  );
}

/** Finds the data of a PostgreSQL service on this host. */
export async function findPostgresData({
  service,
  record,
}: RebuildRequest): Promise<ReplaceableData> {
  const { data } = await findPlaces(settingsOf(POSTGRESQL_SETTINGS, service.settings));
  const { state, role } = readMark(data, false);
  return {
    directory: data,
    uncopied: ['pg_wal'],
    requireReplaceable() {
      if (state === 'none' && contentsOfCluster(data).length > 0) throw foreignData(data);
      // A copy that is under way fills the tablespaces itself.
      if (state !== 'broken') requireEmptyTablespaces(data);
    },
    inspect() {
      const wasPromoted =
        role === 'standby' && hasData(data) && !existsSync(join(data, 'standby.signal'));
      return {
        isDiscarded: state === 'broken' || state === 'none',
        hasOwnWrites: role === 'by-hand' || wasPromoted,
      };
    },
    async discard() {
      if (postmasterOf(data) !== undefined)
        throw refused(
          `a server that koi did not start is running in ${data}`,
          'stop that server, and run the same command again',
        );
      forgetCopies(new BootFiles(record));
      // Unmarked data are copied anyway. With a mark they would be removed, instead of being set aside.
      if (state === 'none') return undefined;
      const mark = `${data}.koi`;
      if (!mayAccess(dirname(mark), 'write')) return { markForRoot: mark };
      await replaceLines(mark, 'broken\n');
      return undefined;
    },
  };
}
