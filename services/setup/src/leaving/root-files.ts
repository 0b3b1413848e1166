// Changes those files of a server that its user cannot change. That user may have chosen the path, so root writes only
// where its own settings or files lead, and only in directories of its own (A1).
import { lstatSync, rmSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { syncPath } from '@koi/lib/base/files';
import { replaceFile } from '@koi/lib/base/replace-file';
import { GuardedPath } from '@koi/lib/config/guarded-path';
import type { CopiedService } from '@koi/lib/services/configuration-copy';
import type { FileForRoot } from '@koi/lib/services/server-release';
import { refused } from '@koi/lib/terminal/command-failure';
import { ownerOf } from '../own-host/agent-program.ts';

/** The files that a hand-back adds to a configuration. */
const ADDED = ['after-koi.conf', 'zz-after-koi.cnf'];

/** The files that root has given to a service, by its settings or by installing a package. */
function mainFilesOf(service: CopiedService): readonly string[] {
  const { cluster, configuration } = service.settings;
  if (service.agent === 'postgresql') return [`/etc/postgresql/${cluster}/start.conf`];
  if (configuration) return [`${configuration}`];
  const { name } = ownerOf(service);
  const file = service.agent === 'redis' ? `${name}.conf` : 'my.cnf';
  return [`/etc/${name}/${file}`, `/etc/${file}`];
}

/** Whether a file that only root controls names this directory in an `!includedir` line. */
function namesDirectory(file: string, directory: string): boolean {
  if (lstatSync(file, { throwIfNoEntry: false }) === undefined) return false;
  using place = new GuardedPath(file);
  const { bytes, stats } = place.read();
  const named = bytes.toString().match(/(?<=^\s*!includedir\s+)\/.*\S/gm) ?? [];
  return (
    place.shared === undefined && stats.uid === 0 && named.some((one) => resolve(one) === directory)
  );
}

/** Removes the lines that the agent's `root-step` has added to pg_hba.conf. */
function withoutKoisLines(text: string): string {
  return text.replaceAll(/^host(ssl)? \S*replication koi .*\n?/gm, '');
}

/**
 * Whether root may make this change: remove koi's mark, write a main file or one of `ADDED`, or remove koi's own lines.
 */
function isAllowed(
  { path, text }: FileForRoot,
  place: GuardedPath,
  service: CopiedService,
): boolean {
  // The mark next to a mount point.
  if (text === undefined) return place.pinned.endsWith('.koi');
  const mainFiles = mainFilesOf(service);
  if (mainFiles.includes(path)) return true;
  const directory = dirname(path);
  if (ADDED.includes(basename(path)))
    return mainFiles.some((main) => dirname(main) === directory || namesDirectory(main, directory));
  const before = place.read().bytes.toString('latin1');
  const lines = new Set(before.split('\n'));
  const addsNothing = text.split('\n').every((line) => lines.has(line));
  return text !== before && addsNothing && withoutKoisLines(text) === withoutKoisLines(before);
}

/**
 * Writes a server's file as root, or removes it if there is no text. An existing file keeps its owner and its mode.
 * Throws if another user could have chosen the path. With `isTrial`, it only checks.
 */
export async function changeAsRoot(
  file: FileForRoot,
  service: CopiedService,
  { isTrial = false } = {},
): Promise<void> {
  const { path, text, isSecret } = file;
  const user = ownerOf(service);
  using place = new GuardedPath(path);
  if (place.shared !== undefined || !isAllowed(file, place, service))
    throw refused(
      `koi needs to change ${path}, but the user ${user.name} cannot write to its directory`,
      'give that user write access. For safety, ' +
        'koi does not use root to change a file that another user could have ' +
        'chosen',
    );
  if (isTrial) return;
  if (text === undefined) {
    rmSync(place.pinned);
    return await syncPath(dirname(place.pinned));
  }
  const found = lstatSync(place.pinned, { throwIfNoEntry: false });
  const asNew = isSecret ? { mode: 0o600, owner: user } : { mode: 0o644 };
  const options = found === undefined ? asNew : { mode: found.mode, owner: found };
  await replaceFile(place.pinned, Buffer.from(text, 'latin1'), options);
}
