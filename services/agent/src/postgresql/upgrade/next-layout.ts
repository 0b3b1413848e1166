// Decides where the new version's programs, data and configuration are on this host, and which settings name them.
import { statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Layout, LayoutSettings, VersionChange } from '@koi/lib/services/major-upgrade';
import type { PostgresqlSettings } from '../../io/agent-settings.ts';
import { nearestExisting, realPathOf } from '../../io/data-directory.ts';
import { mayAccess } from '../../io/owned-files.ts';
import { runProgram } from '../../io/programs.ts';
import { renumbered } from '../core/upgrade-paths.ts';
import { findPlaces, type Places } from '../server/places.ts';

const PROGRAMS = [
  'postgres',
  'initdb',
  'pg_upgrade',
  'pg_dump',
  'pg_dumpall',
  'pg_resetwal',
  'pg_rewind',
  'pg_basebackup',
  'psql',
  'vacuumdb',
];

/**
 * Returns possible paths for the new version, best first: the old path and its real path with the version replaced,
 * then the real path with the version appended.
 */
function candidatesFor(old: string, from: number, to: number): readonly string[] {
  const paths = [old, realPathOf(old)];
  const changed = paths.map((path) => renumbered(path, from, to));
  return [...changed.filter((path) => !paths.includes(path)), `${realPathOf(old)}-${to}`];
}

/**
 * Chooses the new data directory, or throws. Hard links need the old data's file system, and koi's marks need a parent
 * directory that postgres may write.
 */
function nextData(old: Layout, version: number): string {
  const { dev } = statSync(old.data);
  const found = candidatesFor(old.data, old.version, version).find((path) => {
    const isNear = statSync(nearestExisting(path)).dev === dev;
    return isNear && mayAccess(nearestExisting(dirname(path)), 'write');
  });
  if (found !== undefined && mayAccess(dirname(old.data), 'write')) return found;
  const remedy =
    'While this host is a stopped standby, move the data one level down, ' +
    `for example to ${old.data}/${old.version}, and set data: in its service file`;
  throw new Error(
    `the new data directory is created next to ${old.data}, ` +
      `so the parent directory must be on the same file system, and writable by postgres. ${remedy}`,
  );
}

function nextConfiguration(old: Layout, version: number, data: string): string {
  if (old.configuration === old.data) return data;
  const paths = candidatesFor(old.configuration, old.version, version);
  // A purge of the old version's Debian package drops each cluster that has its configuration there.
  const purged = `/etc/postgresql/${old.version}/`;
  const found = paths.find(
    (path) => !path.startsWith(purged) && mayAccess(nearestExisting(path), 'write'),
  );
  if (found !== undefined) return found;
  throw new Error(`postgres cannot create ${paths[0]}. Run: install -d -o postgres ${paths[0]}`);
}

/**
 * Translates a path below the old configuration or data directory into the new layout. Any other path serves both
 * versions, and is returned unchanged.
 */
export function movedPath(path: string, old: Layout, next: Omit<Layout, 'rules'>): string {
  const key = (['configuration', 'data'] as const).find((one) => path.startsWith(`${old[one]}/`));
  return key === undefined ? path : `${next[key]}${path.slice(old[key].length)}`;
}

async function requirePrograms({ bin, doubt }: Places, version: number): Promise<void> {
  const remedy = 'or specify the directory of the programs with --programs';
  if (!mayAccess(`${bin}/postgres`, 'run'))
    throw new Error(`${doubt?.split(', or add')[0]}, ${remedy}`);
  const missing = PROGRAMS.find((name) => !mayAccess(`${bin}/${name}`, 'run'));
  if (missing !== undefined)
    throw new Error(
      `${missing} is missing from ${bin}: install all the programs of PostgreSQL ${version}`,
    );
  const { out, errors } = await runProgram(`${bin}/postgres`, ['--version']);
  if (Number(/\d+/.exec(out)?.[0]) !== version)
    throw new Error(
      `${bin} contains ${(out || errors).trim()}: install PostgreSQL ${version}, ${remedy}`,
    );
}

function layoutOf({ data, configuration, rules, bin, version }: Places): Layout {
  const odd = [data, configuration, rules, bin].find((path) => /[^\w/.+-]|\/\.\.(\/|$)/.test(path));
  if (odd === undefined) return { data, configuration, rules, bin, version };
  throw new Error(
    `a path may contain only letters, digits and the characters /._+- and no /../, so koi cannot use ${odd}`,
  );
}

/** Returns the layout settings that are not empty. */
function nonEmptySettings(
  settings: Pick<PostgresqlSettings, keyof LayoutSettings>,
): LayoutSettings {
  const { cluster, programs, data, configuration } = settings;
  const entries = Object.entries({ cluster, programs, data, configuration });
  return Object.fromEntries(entries.filter(([, value]) => value !== ''));
}

/**
 * Returns this host's old and new directories for an upgrade to `version`, with the service's settings for each.
 * Changes nothing. `programs` is the directory of the new binaries, if the administrator has named one. If the service
 * has that version already, old and new are the same. Rejects if programs or a suitable place are missing.
 */
export async function planMove(
  settings: PostgresqlSettings,
  version: number,
  programs: string | undefined,
): Promise<VersionChange> {
  const places = await findPlaces(settings);
  if (places.doubt !== undefined) throw new Error(places.doubt);
  const [old, oldSettings] = [layoutOf(places), nonEmptySettings(settings)];
  if (old.version === version) return { old, next: old, oldSettings, nextSettings: oldSettings };
  if (old.version > version)
    throw new Error(`it has PostgreSQL ${old.version}, and cannot be downgraded to ${version}`);
  const named = {
    ...settings,
    cluster: `${version}/${settings.cluster.split('/')[1] ?? 'main'}`,
    programs: programs ?? renumbered(settings.programs, old.version, version),
  };
  const usual = await findPlaces({ ...named, data: '', configuration: '' });
  await requirePrograms(usual, version);
  const data = nextData(old, version);
  const configuration = nextConfiguration(old, version, data);
  const next = { data, configuration, bin: usual.bin, version };
  const withData = { ...named, data: settings.data === '' && data === usual.data ? '' : data };
  const implied = await findPlaces({ ...withData, configuration: '' });
  const isImplied = settings.configuration === '' && implied.configuration === configuration;
  return {
    old,
    next: { ...next, rules: movedPath(old.rules, old, next) },
    oldSettings,
    nextSettings: nonEmptySettings({ ...withData, configuration: isImplied ? '' : configuration }),
  };
}

/**
 * Rejects if the new version's data or configuration would be those of another service, as with `17/main` next to
 * `18/main`. An adoption would take them for the converted ones.
 */
export async function requireOwnPlaces(
  { old, next }: VersionChange,
  others: ReadonlyMap<string, PostgresqlSettings>,
): Promise<void> {
  for (const [name, settings] of old === next ? [] : others) {
    const places = await findPlaces(settings);
    const shared = (['data', 'configuration'] as const).find(
      (key) => realPathOf(places[key]) === realPathOf(next[key]),
    );
    if (shared !== undefined)
      throw new Error(
        `the new version needs ${next[shared]}, which belongs to the service ${name}. ` +
          'Hand one of the two services back, rename its cluster with pg_renamecluster, and add it again',
      );
  }
}
