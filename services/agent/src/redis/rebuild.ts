// The part of Redis and Valkey in `rebuild-standby`. They have no mark: a replica without files copies its master. So
// the files are set aside, and stay until an administrator removes them.
import { existsSync, statSync } from 'node:fs';
import { mkdir, rename } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { syncPath } from '@koi/lib/base/files';
import type { RebuildRequest } from '@koi/lib/services/standby-rebuild';
import { refused } from '@koi/lib/terminal/command-failure';
import { isSameFile, mayAccess, namesIn } from '../io/owned-files.ts';
import type { ReplaceableData } from '../io/rebuild-request.ts';
import { processesNamed } from '../io/server-processes.ts';
import { ANSWER_MAX } from '../release/released-server.ts';
import { type Configuration, configurationIn } from './configuration.ts';
import { FILE_NAMES } from './core/disk-data.ts';
import { ASIDE, diskDataOf, setAsideIn } from './data-files.ts';
import { serverSettingsIn } from './instance.ts';
import { connectionFor } from './local-session.ts';

/** Matches what follows `appendfilename` in the name of a part of the log. */
const PART = /^\.(\d+\.(base\.(rdb|aof)|incr\.aof)|manifest)$/;

function pathOf({ directory, get }: Configuration, setting: keyof typeof FILE_NAMES): string {
  return join(directory, get(setting) ?? FILE_NAMES[setting]);
}

/** Returns this server's files. Servers with the same `dir` usually share the directory of their logs, too. */
function ownFilesOf(configuration: Configuration): readonly string[] {
  const [log, logs] = [
    pathOf(configuration, 'appendfilename'),
    pathOf(configuration, 'appenddirname'),
  ];
  const start = basename(log);
  const parts = namesIn(logs).filter(
    (name) => name.startsWith(start) && PART.test(name.slice(start.length)),
  );
  return [
    pathOf(configuration, 'dbfilename'),
    log,
    ...parts.map((name) => join(logs, name)),
  ].filter(existsSync);
}

/** Throws if a server has one of these files open. It would not notice the move, and restart without data. */
function requireUnused(files: readonly string[]): void {
  for (const id of processesNamed(['redis-server', 'valkey-server'])) {
    const descriptors = `/proc/${id}/fd`;
    // The processes of other users are hidden.
    const open = mayAccess(descriptors, 'read') ? namesIn(descriptors) : [];
    const used = files.find((file) =>
      open.some((name) => isSameFile(join(descriptors, name), file)),
    );
    if (used !== undefined)
      throw refused(
        `a server that koi did not start is using ${used} (process ${id})`,
        'stop that server, or give each server its own appendfilename, and run the same command again',
      );
  }
}

/** Returns the path that a file gets in a directory named `aside`, on the disk where it is now. */
function placeFor(file: string, directory: string, aside: string): string {
  const root = statSync(dirname(file)).dev === statSync(directory).dev ? directory : dirname(file);
  return join(root, aside, relative(root, file));
}

/** Finds the data of a Redis or Valkey service on this host. */
export async function findRedisData({
  service,
  password,
}: RebuildRequest): Promise<ReplaceableData> {
  const settings = serverSettingsIn(service.settings, password);
  const configuration = configurationIn(settings.configuration);
  const { directory } = configuration;
  return {
    directory,
    async isVolatile() {
      // Until its first rewrite has succeeded, a log is missing or old. Redis does not say which rewrite is the first.
      const server = connectionFor(settings);
      const { writesAof, isRewritingAof } = await server.use(ANSWER_MAX, (one) => one.ask());
      return !writesAof || isRewritingAof;
    },
    uncopied: [`${ASIDE}*`],
    inspect() {
      const { dump, aof } = diskDataOf(configuration, undefined);
      return {
        isDiscarded: !dump.hasData && !aof.hasData,
        keepsOldData: true,
        saved: setAsideIn(configuration),
      };
    },
    async discard() {
      const files = ownFilesOf(configuration);
      requireUnused(files);
      const aside = `${ASIDE}${new Date().toISOString().replace(/\D/g, '')}`;
      const changed = new Set<string>();
      for (const file of files) {
        const place = placeFor(file, directory, aside);
        await mkdir(dirname(place), { recursive: true, mode: 0o700 });
        await rename(file, place);
        changed
          .add(dirname(place))
          .add(dirname(dirname(place)))
          .add(dirname(file));
      }
      for (const path of changed) await syncPath(path);
    },
  };
}
