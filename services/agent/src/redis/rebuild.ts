// The part of Redis and Valkey in `rebuild-standby`. They have no mark: a replica without files copies its master. So
// the files are set aside, and stay until an administrator removes them.
import { existsSync } from 'node:fs';
import { mkdir, rename } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { syncPath } from '@koi/lib/base/files';
import type { RebuildRequest } from '@koi/lib/services/standby-rebuild';
import { namesIn } from '../io/owned-files.ts';
import type { ReplaceableData } from '../io/rebuild-request.ts';
import { configurationIn } from './configuration.ts';
import { FILE_NAMES } from './core/disk-data.ts';
import { diskDataOf } from './data-files.ts';
import { serverSettingsIn } from './instance.ts';

/** The start of the name of a directory with old files. The time of the rebuild follows. */
const ASIDE = 'koi.before-rebuild.';

/** Finds the data of a Redis or Valkey service on this host. */
export async function findRedisData({ service }: RebuildRequest): Promise<ReplaceableData> {
  const configuration = configurationIn(serverSettingsIn(service.settings, '').configuration);
  const { directory } = configuration;
  return {
    directory,
    uncopied: [`${ASIDE}*`],
    inspect() {
      const { dump, aof } = diskDataOf(configuration, undefined);
      const saved = namesIn(directory).filter((name) => name.startsWith(ASIDE));
      return {
        isDiscarded: !dump.hasData && !aof.hasData,
        keepsOldData: true,
        saved: saved.map((name) => join(directory, name)),
      };
    },
    async discard() {
      const files = Object.entries(FILE_NAMES)
        .map(([name, usual]) => join(directory, configuration.get(name) ?? usual))
        .filter((path) => existsSync(path));
      if (files.length === 0) return;
      const time = new Date().toISOString().replace(/\D/g, '');
      const aside = join(directory, `${ASIDE}${time}`);
      await mkdir(aside, { mode: 0o700 });
      for (const file of files) await rename(file, join(aside, basename(file)));
      for (const changed of [aside, directory]) await syncPath(changed);
    },
  };
}
