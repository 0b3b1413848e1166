// Gives the new version a copy of this host's configuration. The old one stays as it is, for the way back.
import { constants, existsSync } from 'node:fs';
import { chmod, copyFile, mkdir, rm, symlink, writeFile } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join } from 'node:path';
import { bytesOf } from '@koi/lib/base/raw-path';
import { realPathOf } from '../../io/data-directory.ts';
import { replaceDurably, textOf } from '../../io/owned-files.ts';
import { MADE_IN } from '../core/own-names.ts';
import { includesInRules, leadsUp, withAbsoluteIncludes } from '../core/rule-includes.ts';
import { withoutSetting } from '../core/server-settings.ts';
import { isWithin } from '../core/spare-files.ts';
import {
  modeOfCopy,
  pathsIn,
  withAbsolutePaths,
  withNewPaths,
} from '../core/upgrade-configuration.ts';
import { resolvePath } from '../core/upgrade-paths.ts';
import { askSetting } from '../server/places.ts';
import {
  contentOf,
  decodePath,
  pathsBelow,
  permits,
  resolveLinks,
  statusOf,
  targetOf,
} from './byte-paths.ts';
import { movedPath } from './next-layout.ts';
import type { UpgradedHost } from './upgraded-host.ts';
import { allRuleFilesOf, configurationOf } from './version-files.ts';

/** In a data directory, these belong to neither the server nor the host's configuration. */
const NEVER_COPIED = /^(log|pg_upgrade_output\.d|koi\..+|lost\+found)$/;

/** Logs, backups and the state of extensions have such names. They are copied only if the configuration names them. */
const SELDOM_COPIED = /^(pg_\w+(\.d)?|backup_\w+|postmaster\.\w+|\w+\.signal)$/;

const UNKNOWN = /unrecognized configuration parameter "([\w.]+)" in file "([^"]+)" line (\d+)/g;

/**
 * Returns the names of a data directory's entries that belong to its host and not to the database, such as
 * postgresql.auto.conf and certificates.
 */
export function hostFilesIn(data: string): readonly string[] {
  const names = pathsBelow(data).map((path) => basename(path));
  return names.filter((name) => !MADE_IN.data.test(name) && !NEVER_COPIED.test(name));
}

function isOwn({ uid }: { readonly uid: bigint }): boolean {
  return Number(uid) === process.geteuid?.();
}

/** Copies entries of one old directory. Resolves with sentences about those that differ from their originals. */
async function copyEntries(
  { old, next, settings }: UpgradedHost,
  root: string,
  names: readonly string[],
  target: string,
): Promise<readonly string[]> {
  const { files } = configurationOf(old);
  const read = new Set(files.map(resolveLinks));
  const rules = new Set(allRuleFilesOf(old).map(resolveLinks));
  const notes: string[] = [];
  const pin = (file: string) => {
    const own = contentOf(file);
    if (rules.has(resolveLinks(file))) return withAbsoluteIncludes(own, file);
    return read.has(resolveLinks(file))
      ? withAbsolutePaths(own, file, resolveLinks(old.data))
      : own;
  };
  const adapt = (file: string) => {
    const moved = withNewPaths(pin(file), old, next, settings.cluster.split('/')[1] ?? 'main');
    return file.endsWith('.auto.conf') ? withoutSetting(moved, 'primary_conninfo') : moved;
  };
  const copy = async (from: string, to: string) => {
    const status = statusOf(from);
    // A directory with this file has the data of a server.
    if (status === undefined || from.endsWith('/lost+found') || statusOf(join(from, 'PG_VERSION')))
      return;
    const mode = modeOfCopy(Number(status.mode), isOwn(status));
    if (status.isSymbolicLink()) {
      const written = targetOf(from);
      const leaves = !isAbsolute(written) && written.split('/').includes('..');
      const absolute = join(resolveLinks(dirname(from)), written);
      await symlink(bytesOf(leaves ? absolute : written), bytesOf(to));
    } else if (!permits(from)) {
      await symlink(bytesOf(from), bytesOf(to));
      notes.push(
        decodePath(
          `postgres cannot read ${from}, so koi has not copied it: ${to} is a link to it instead`,
        ),
      );
    } else if (status.isDirectory()) {
      await mkdir(bytesOf(to), 0o700);
      for (const path of pathsBelow(from)) await copy(path, join(to, basename(path)));
      await chmod(bytesOf(to), mode | 0o700);
    } else if (status.isFile()) {
      if (from.endsWith('.conf') || read.has(resolveLinks(from)) || rules.has(resolveLinks(from)))
        await writeFile(bytesOf(to), bytesOf(adapt(from)), { flag: 'wx', mode: 0o600 });
      else await copyFile(bytesOf(from), bytesOf(to), constants.COPYFILE_EXCL);
      await chmod(bytesOf(to), mode);
      if (!isOwn(status) && (mode & 0o077) === 0)
        notes.push(
          decodePath(
            `unlike the original, ${to} is owned by postgres and has no group permissions`,
          ),
        );
    }
  };
  for (const name of names) await copy(join(root, name), join(target, name));
  return notes;
}

/**
 * Throws if a linked pg_hba.conf or pg_ident.conf has a relative include that would lead elsewhere from the new
 * directory. The copy of a link leads to the file that the old version reads, so koi cannot change the paths in it.
 */
function requireMovableRules({ old, next }: UpgradedHost): void {
  for (const file of allRuleFilesOf(old)) {
    const root = [old.configuration, old.data].find((one) => isWithin(file, one));
    if (root === undefined || resolveLinks(file) === resolveLinks(root) + file.slice(root.length))
      continue;
    for (const path of includesInRules(contentOf(file)).filter(leadsUp)) {
      const target = resolvePath(dirname(file), path);
      const later = resolvePath(dirname(movedPath(file, old, next)), path);
      if (later === target || later === movedPath(target, old, next)) continue;
      const cause =
        `${file} refers to ${path}, ` +
        "which would resolve to a different file from the new version's directory";
      throw new Error(
        decodePath(
          `${cause}. koi does not edit files through symbolic links: change that path to ${target}`,
        ),
      );
    }
  }
}

/**
 * Copies the old version's configuration directory to the new one's, and adapts the paths in its files. Existing
 * entries stay. Copies nothing if the configuration is in the data directory. Resolves with notes on copies that differ
 * from their originals.
 */
export async function copyConfiguration(host: UpgradedHost): Promise<readonly string[]> {
  const { old, next } = host;
  requireMovableRules(host);
  if (old.configuration === old.data) return [];
  // The permissions of the directory may be all that protects a password in it.
  const status = statusOf(resolveLinks(old.configuration));
  const mode = status === undefined ? 0 : modeOfCopy(Number(status.mode), isOwn(status));
  await mkdir(dirname(next.configuration), { recursive: true });
  await mkdir(next.configuration, { recursive: true, mode: mode | 0o700 });
  const names = pathsBelow(old.configuration)
    .filter((path) => !statusOf(join(next.configuration, basename(path))))
    .filter((path) => !isWithin(next.configuration, path))
    .map((path) => basename(path));
  return await copyEntries(host, old.configuration, names, next.configuration);
}

/**
 * Copies this host's own files, such as postgresql.auto.conf and certificates, from the old data directory to the new
 * one, replacing those that initdb has made. Resolves with notes on copies that differ from their originals.
 */
export async function copyHostFiles(host: UpgradedHost): Promise<readonly string[]> {
  const { old, next } = host;
  for (const name of hostFilesIn(next.data))
    await rm(bytesOf(join(next.data, name)), { recursive: true });
  const named = configurationOf(old)
    .parameters.filter(({ name }) => name !== 'log_directory')
    .flatMap(({ value }) => pathsIn(value, old.data))
    .map((path) => join(path))
    .concat(allRuleFilesOf(old));
  const isNeeded = (name: string) =>
    !SELDOM_COPIED.test(name) || named.some((path) => isWithin(path, join(old.data, name)));
  return await copyEntries(host, old.data, hostFilesIn(old.data).filter(isNeeded), next.data);
}

/**
 * Comments out the settings that the new version no longer has, in its copy of the configuration. Resolves with a note
 * for each. Rejects if the new version refuses the configuration for another reason.
 */
export async function dropUnknownSettings({ next }: UpgradedHost): Promise<readonly string[]> {
  const main = join(next.configuration, 'postgresql.conf');
  const notes: string[] = [];
  // PostgreSQL reads postgresql.auto.conf only if all other files are right.
  for (let round = 0; round < 3; round += 1) {
    const { succeeded, errors } = await askSetting(next.bin, 'port', next.data, main);
    if (succeeded) return notes;
    const found = [...errors.matchAll(UNKNOWN)].filter(([, , file = '']) => {
      // A link may lead to a file that the old version reads, too.
      const directories = [next.configuration, next.data].map(realPathOf);
      return existsSync(file) && directories.some((one) => isWithin(realPathOf(file), one));
    });
    if (found.length === 0) {
      const remedy = 'Correct the current configuration so that both versions accept it';
      throw new Error(`PostgreSQL ${next.version} rejects the configuration: ${errors}\n${remedy}`);
    }
    for (const [, name, file = '', number] of found) {
      const lines = (textOf(file, 'latin1') ?? '').split('\n');
      const place = Number(number) - 1;
      await replaceDurably(
        realPathOf(file),
        lines.with(place, `# not in PostgreSQL ${next.version}: ${lines[place]}`).join('\n'),
      );
      notes.push(
        `PostgreSQL ${next.version} no longer has the setting ${name}, so koi comments out ${file}:${number}`,
      );
    }
  }
  return notes;
}
