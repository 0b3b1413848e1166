// Creates the directories of the new version, with their parts on other disks, and removes them while they are unused.
import { existsSync, type PathLike } from 'node:fs';
import { chmod, mkdir, rm, rmdir, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import { syncPath } from '@koi/lib/base/files';
import type { Layout } from '@koi/lib/services/major-upgrade';
import * as v from 'valibot';
import { removeTree, syncFileSystems } from '../../io/data-directory.ts';
import { namesIn, removeDurably } from '../../io/owned-files.ts';
import { outputOf } from '../../io/programs.ts';
import { killAllIn } from '../../io/server-processes.ts';
import { whyNotUpgradable } from '../core/upgrade-paths.ts';
import { removeHold } from '../server/hold-file.ts';
import { PROCESS_NAMES } from '../server/postmaster.ts';
import type { Question } from '../server/session.ts';
import { decodePath, resolveLinks } from './byte-paths.ts';
import { fillNext, isClaimed, requireOwnNext, writeClaim } from './next-claim.ts';
import { copyConfiguration, copyHostFiles, dropUnknownSettings } from './next-configuration.ts';
import { controlOf, STANDALONE_TASK, type UpgradedHost } from './upgraded-host.ts';
import { linkedWal, partsInTablespaces, tablespacesOf } from './version-files.ts';

const Locale = v.object({
  encoding: v.string(),
  collate: v.string(),
  ctype: v.string(),
  provider: v.string(),
  locale: v.nullable(v.string()),
});

/**
 * Asks for the encoding and locale of template0. The column for ICU's locale has another name from PostgreSQL 17 on.
 */
const LOCALE: Question<v.InferOutput<typeof Locale>> = {
  answer: Locale,
  text: `select json_build_object('encoding', pg_encoding_to_char(encoding), 'collate', datcollate, 'ctype', datctype,
      'provider', datlocprovider, 'locale', coalesce(to_json(one) ->> 'datlocale', to_json(one) ->> 'daticulocale'))
    from pg_database as one where datname = 'template0'`,
};

const PROVIDERS: Readonly<Record<string, string>> = { i: 'icu', b: 'builtin' };

/**
 * Returns the directory for the new WAL, or undefined if the old pg_wal is not a link. The new WAL goes to the disk of
 * the old one, into a directory koi.VERSION. A copy of the primary names its WAL directory in a similar way.
 */
function nextWal({ old, next }: UpgradedHost): string | undefined {
  const wal = linkedWal(old);
  return wal && decodePath(wal).replace(/(\/koi\.\d+)?$/, `/koi.${next.version}`);
}

/** The directories of the new version on other disks. */
function partsOfNext(host: UpgradedHost): readonly string[] {
  const parts = partsInTablespaces(tablespacesOf(host.old).values(), host.next).map(decodePath);
  return [...parts, nextWal(host) ?? []].flat();
}

/**
 * Moves the new data's pg_wal to the disk of the old WAL, and leaves a link. Does nothing if the old pg_wal is not a
 * link, or the new one already is.
 */
export async function moveWal(host: UpgradedHost): Promise<void> {
  const [wal, link] = [nextWal(host), join(host.next.data, 'pg_wal')];
  if (wal === undefined || linkedWal(host.next) !== undefined) return;
  await mkdir(link, { recursive: true, mode: 0o700 });
  await outputOf('mv', ['-T', link, wal]);
  await symlink(wal, link);
}

/** Writes all file systems of both versions to their disks. */
export async function syncHost({ old, next }: UpgradedHost): Promise<void> {
  const own = [old, next].flatMap(({ data, configuration }) => [data, configuration]);
  const linked = [linkedWal(old) ?? old.data, ...tablespacesOf(old).values()];
  await syncFileSystems([...own, ...linked.map(decodePath)]);
}

async function empty(directory: string): Promise<void> {
  for (const name of namesIn(directory))
    if (name !== 'lost+found') await removeTree(join(directory, name));
}

/**
 * Removes an empty directory. It stays, without an error, if it has entries, is a link or a mount point, or if postgres
 * may not remove it.
 */
export async function removeIfEmpty(directory: PathLike): Promise<void> {
  const reasons = ['ENOTEMPTY', 'ENOTDIR', 'EBUSY', 'EACCES', 'EPERM', 'ENOENT'];
  await rmdir(directory).catch((error) => {
    if (!reasons.some((code) => hasCode(error, code))) throw error;
  });
}

/**
 * Removes a version's data and configuration directories, and their parents that are named after the version, if they
 * are empty.
 */
export async function removeEmptyDirectories({
  data,
  configuration,
  version,
}: Layout): Promise<void> {
  for (const directory of [data, configuration]) await removeIfEmpty(directory);
  // Debian and PGDG have a directory for each version.
  for (const parent of [dirname(data), dirname(configuration)])
    if (parent.endsWith(`/${version}`)) await removeIfEmpty(parent);
}

async function removeMarks({ data }: Layout): Promise<void> {
  await rm(`${data}.koi`, { force: true });
  await removeHold(data);
}

/**
 * Leaves the new version with an empty data directory: kills its processes, and removes its data, also on other disks.
 * A separate configuration directory stays. Rejects unless koi has made these data, and none of its servers has used
 * them.
 */
export async function emptyNext(host: UpgradedHost): Promise<void> {
  const { next } = host;
  requireOwnNext(host);
  await killAllIn(next.data, PROCESS_NAMES, STANDALONE_TASK.signal);
  await removeDurably(host.inWork('complete'));
  for (const part of existsSync(host.work) ? partsOfNext(host) : []) await removeTree(part);
  await empty(next.data);
  await mkdir(next.data, { recursive: true });
  await chmod(next.data, 0o700);
}

/**
 * Kills the new version's processes, and removes its data, its configuration and the work directory. Does nothing if
 * there is no work directory. Rejects unless koi has made these data, and none of its servers has used them.
 */
export async function removeNext(host: UpgradedHost): Promise<void> {
  if (!existsSync(host.work)) return;
  await emptyNext(host);
  await empty(host.next.configuration);
  await removeMarks(host.next);
  await removeEmptyDirectories(host.next);
  // Files that came back without the work directory would count as somebody else's.
  await syncHost(host);
  await removeTree(host.work);
  await syncPath(dirname(host.work));
}

function requireUpgradable({ old, next }: UpgradedHost): void {
  const directoriesOf = ({ data, configuration }: Layout) => ({
    data: resolveLinks(data),
    configuration: resolveLinks(configuration),
  });
  const refusal = whyNotUpgradable({
    old: directoriesOf(old),
    next: directoriesOf(next),
    tablespaces: [...tablespacesOf(old).values()],
    wal: linkedWal(old),
  });
  if (refusal !== undefined) throw new Error(decodePath(refusal));
}

/**
 * Reserves the new version's directories for koi, and copies the configuration. Removes the leftovers of an earlier
 * attempt first. Resolves with notes on the copy. Rejects if the directories have other files, or the layout cannot be
 * upgraded.
 */
export async function claimNext(host: UpgradedHost): Promise<readonly string[]> {
  const { next } = host;
  requireUpgradable(host);
  if (isClaimed(host)) await removeNext(host);
  const needed = new Set([next.data, next.configuration, ...partsOfNext(host)]);
  const used = [...needed].filter((directory) => namesIn(directory).length > 0);
  if (used.length > 0) {
    const [, name] = /^\/etc\/postgresql\/\d+\/(.+)$/.exec(next.configuration) ?? [];
    const drop =
      name &&
      `, or if that server is not needed, run pg_dropcluster --stop ${next.version} ${name}`;
    throw new Error(
      `the new version needs ${used.join(' and ')}: move the existing files elsewhere${drop ?? ''}`,
    );
  }
  // An earlier attempt has left these.
  await removeMarks(next);
  await removeTree(host.work);
  await writeClaim(host);
  await emptyNext(host);
  return await copyConfiguration(host);
}

/**
 * Runs the new version's initdb with the old one's locale, checksums and WAL segment size, and copies this host's
 * configuration files into the new data. Resolves with notes on changed files and dropped settings.
 */
export async function createNext(host: UpgradedHost): Promise<readonly string[]> {
  const { old, next } = host;
  const { hasChecksums, segmentBytes } = await controlOf(old);
  const found = await host.withServer(old, 10_000, (session) => session.ask(LOCALE));
  const provider = PROVIDERS[found.provider];
  const words = [
    ...['--pgdata', next.data, '--username=postgres', '--auth=peer', '--no-sync'],
    `--wal-segsize=${segmentBytes / 2 ** 20}`,
    `--encoding=${found.encoding}`,
    ...['--locale=C', `--lc-collate=${found.collate}`, `--lc-ctype=${found.ctype}`],
    ...(provider ? [`--locale-provider=${provider}`, `--${provider}-locale=${found.locale}`] : []),
    // PostgreSQL 18 has them by default, and earlier versions lack the option against them.
    ...(hasChecksums ? ['--data-checksums'] : next.version >= 18 ? ['--no-data-checksums'] : []),
  ];
  await fillNext(host, () => outputOf(join(next.bin, 'initdb'), words));
  return [...(await copyHostFiles(host)), ...(await dropUnknownSettings(host))];
}
