// The part of MariaDB and MySQL in `rebuild-standby`: it marks the data as broken, so that the next start copies them.
import { join } from 'node:path';
import type { RebuildRequest } from '@koi/lib/services/standby-rebuild';
import { refused } from '@koi/lib/terminal/command-failure';
import { BootFiles } from '../io/boot-files.ts';
import { forgetCopies } from '../io/copy-count.ts';
import { isHalfPlaced } from '../io/data-directory.ts';
import { namesIn, replaceDurably, textOf } from '../io/owned-files.ts';
import { foreignData, type ReplaceableData } from '../io/rebuild-request.ts';
import { roleIn, roleText } from './core/role-text.ts';
import { UNCOPIED } from './inventory.ts';
import { userDatabases } from './server/data-facts.ts';
import { MARIADB, MYSQL } from './server/dialect.ts';
import { askPlaces, placesIn } from './server/places.ts';
import { settingsIn } from './server/settings.ts';
import { hasRunWithoutKoi } from './server/start-trace.ts';

/** Finds the data of a MariaDB or MySQL service on this host. */
export async function findMysqlData({ service, record }: RebuildRequest): Promise<ReplaceableData> {
  const dialect = service.agent === 'mysql' ? MYSQL : MARIADB;
  const settings = settingsIn({ values: service.settings, password: '' });
  const { data } = placesIn(await askPlaces(settings, dialect));
  if (data === '')
    throw refused(
      `${dialect.name} rejects its configuration, which a copy would not fix`,
      `run \`${dialect.program} --verbose --help\` on that host to see why`,
    );
  const file = join(data, 'koi.role');
  const role = roleIn(textOf(file));
  return {
    directory: data,
    uncopied: UNCOPIED,
    requireReplaceable() {
      if (role === undefined && !isHalfPlaced(data) && userDatabases({ data }).length > 0)
        throw foreignData(data);
    },
    inspect() {
      const saved = namesIn(data).filter((name) => name.startsWith('koi.unreplicated.'));
      return {
        isDiscarded: role === undefined || role.role === 'broken',
        hasOwnWrites: hasRunWithoutKoi({ data, dialect }),
        saved: saved.map((name) => join(data, name)),
      };
    },
    async discard() {
      forgetCopies(new BootFiles(`${record}.agent`));
      if (role === undefined) return;
      // No status may have seen the last local writes. With `by-hand`, the copy looks for them, and saves their logs.
      await replaceDurably(file, roleText({ ...role, role: 'broken', divergence: 'by-hand' }));
    },
  };
}
