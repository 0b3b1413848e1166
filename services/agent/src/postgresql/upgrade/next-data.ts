// Creates and removes the data directory of a version, with its parts on other disks.
import { existsSync, lstatSync, realpathSync } from 'node:fs';
import { chmod, mkdir, rm, rmdir, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Layout } from '@koi/lib/services/major-upgrade';
import * as v from 'valibot';
import { removeTree, syncFileSystems } from '../../io/data-directory.ts';
import { removeHold } from '../../io/hold-file.ts';
import { namesIn, removeDurably, syncPath } from '../../io/owned-files.ts';
import { outputOf } from '../../io/programs.ts';
import { killAllIn } from '../../io/server-processes.ts';
import { PROCESS_NAMES } from '../server/postmaster.ts';
import type { Question } from '../server/session.ts';
import { copyConfiguration, copyHostFiles, dropUnknownSettings } from './next-configuration.ts';
import { ALONE, controlOf, type UpgradedHost } from './upgraded-host.ts';

const Locale = v.object({
  encoding: v.string(),
  collate: v.string(),
  ctype: v.string(),
  provider: v.string(),
  locale: v.nullable(v.string()),
});

/** The column for ICU's locale has another name from PostgreSQL 17 on. */
const LOCALE: Question<v.InferOutput<typeof Locale>> = {
  answer: Locale,
  text: `select json_build_object('encoding', pg_encoding_to_char(encoding), 'collate', datcollate, 'ctype', datctype,
      'provider', datlocprovider, 'locale', coalesce(to_json(one) ->> 'datlocale', to_json(one) ->> 'daticulocale'))
    from pg_database as one where datname = 'template0'`,
};

const PROVIDERS: Readonly<Record<string, string>> = { i: 'icu', b: 'builtin' };

/** The directories of the tablespaces, by their object identifiers. */
export function tablespacesOf({ data }: Layout): ReadonlyMap<string, string> {
  const links = join(data, 'pg_tblspc');
  return new Map(namesIn(links).map((name) => [name, realpathSync(join(links, name))]));
}

/** Each version has directories of its own in a tablespace. */
function partsInTablespaces(spaces: Iterable<string>, { version }: Layout): readonly string[] {
  return [...spaces].flatMap((space) =>
    namesIn(space)
      .filter((name) => name.startsWith(`PG_${version}_`))
      .map((name) => join(space, name)),
  );
}

function linkedWal({ data }: Layout): string | undefined {
  const link = join(data, 'pg_wal');
  return existsSync(link) && lstatSync(link).isSymbolicLink() ? realpathSync(link) : undefined;
}

/** If the old WAL is on another disk, the new WAL goes there too, under a name like that of a copy's. */
function nextWal({ old, next }: UpgradedHost): string | undefined {
  return linkedWal(old)?.replace(/(\/koi\.\d+)?$/, `/koi.${next.version}`);
}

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
  await syncFileSystems([...own, linkedWal(old) ?? old.data, ...tablespacesOf(old).values()]);
}

async function empty(directory: string, kept = /^lost\+found$/): Promise<void> {
  for (const name of namesIn(directory))
    if (!kept.test(name)) await removeTree(join(directory, name));
}

/** A directory stays if it has other entries, is a link or a mount point, or if postgres may not remove it. */
async function removeIfEmpty(directory: string): Promise<void> {
  const reasons = ['ENOTEMPTY', 'ENOTDIR', 'EBUSY', 'EACCES', 'EPERM', 'ENOENT'];
  await rmdir(directory).catch((error) => {
    if (!reasons.some((code) => hasCode(error, code))) throw error;
  });
}

async function removeDirectories({ data, configuration, version }: Layout): Promise<void> {
  for (const directory of [data, configuration]) {
    await empty(directory);
    await removeIfEmpty(directory);
  }
  await rm(`${data}.koi`, { force: true });
  await removeHold(data);
  // Debian and PGDG have a directory for each version.
  for (const parent of [dirname(data), dirname(configuration)])
    if (parent.endsWith(`/${version}`)) await removeIfEmpty(parent);
}

/** Removes new data that no server of koi has used. Their configuration stays. */
export async function emptyNext(host: UpgradedHost): Promise<void> {
  const { old, next } = host;
  if (host.isOpen) throw new Error(`${next.data} may have taken writes, so koi keeps it`);
  await killAllIn(next.data, PROCESS_NAMES, ALONE.signal);
  await removeDurably(host.inWork('complete'));
  const parts = [...partsInTablespaces(tablespacesOf(old).values(), next), nextWal(host)];
  for (const part of parts) if (part !== undefined) await removeTree(part);
  await empty(next.data);
  await mkdir(next.data, { recursive: true });
  await chmod(next.data, 0o700);
}

/** Removes everything that koi has made for the new version. */
export async function removeNext(host: UpgradedHost): Promise<void> {
  if (!existsSync(host.work)) return;
  await emptyNext(host);
  await removeDirectories(host.next);
  // Files that came back without the work directory would count as somebody else's.
  await syncHost(host);
  await removeTree(host.work);
  await syncPath(dirname(host.work));
}

export async function removeFromTablespaces(layout: Layout): Promise<void> {
  for (const part of partsInTablespaces(tablespacesOf(layout).values(), layout))
    await removeTree(part);
}

export async function removeOld(host: UpgradedHost): Promise<void> {
  const { old } = host;
  const spaces = [...tablespacesOf(old).values()];
  await removeFromTablespaces(old);
  const wal = linkedWal(old);
  if (wal !== undefined) await empty(wal, /^(koi\.\d+|lost\+found)$/);
  // A copy has made that directory.
  if (wal !== undefined && /\/koi\.\d+$/.test(wal)) await removeIfEmpty(wal);
  await removeTree(host.work);
  await removeDirectories(old);
  await syncFileSystems([old.data, old.configuration, wal ?? old.data, ...spaces]);
}

/** Makes the directories of the new version koi's own, and copies the configuration. Rejects if they are in use. */
export async function claimNext(host: UpgradedHost): Promise<void> {
  const { old, next } = host;
  if (!host.isOpen) await removeNext(host);
  const used = [
    ...[next.data, next.configuration].filter((directory) => namesIn(directory).length > 0),
    ...partsInTablespaces(tablespacesOf(old).values(), next),
  ];
  if (used.length > 0) {
    const [, name] = /^\/etc\/postgresql\/\d+\/(.+)$/.exec(next.configuration) ?? [];
    const drop =
      name && `, or if nobody needs that server: pg_dropcluster --stop ${next.version} ${name}`;
    throw new Error(
      `the new version needs ${[...new Set(used)].join(' and ')}: move away what is there${drop ?? ''}`,
    );
  }
  // An earlier attempt has left its marks.
  await removeDirectories(next);
  await mkdir(host.work, { recursive: true, mode: 0o700 });
  await syncPath(dirname(host.work));
  await emptyNext(host);
  await copyConfiguration(host);
}

/** Creates an empty database like the old one, with this host's files. Resolves with sentences about these. */
export async function createNext(host: UpgradedHost): Promise<readonly string[]> {
  const { old, next } = host;
  const { hasChecksums, segmentBytes } = await controlOf(old);
  const found = await host.withServer(old, 10_000, (session) => session.ask(LOCALE));
  const provider = PROVIDERS[found.provider];
  await outputOf(join(next.bin, 'initdb'), [
    ...['--pgdata', next.data, '--username=postgres', '--auth=peer', '--no-sync'],
    `--wal-segsize=${segmentBytes / 2 ** 20}`,
    `--encoding=${found.encoding}`,
    ...['--locale=C', `--lc-collate=${found.collate}`, `--lc-ctype=${found.ctype}`],
    ...(provider ? [`--locale-provider=${provider}`, `--${provider}-locale=${found.locale}`] : []),
    // PostgreSQL 18 has them by default, and earlier versions lack the option against them.
    ...(hasChecksums ? ['--data-checksums'] : next.version >= 18 ? ['--no-data-checksums'] : []),
  ]);
  await copyHostFiles(host);
  return await dropUnknownSettings(host);
}
