// Decides whether the directories of a server can be upgraded, and how the new ones are named. All paths are absolute.
import { isWithin } from './spare-files.ts';

/**
 * Returns the absolute form of `path` from `directory`, as PostgreSQL resolves an included file: `..` removes the name
 * before it, even that of a link.
 */
export function resolvePath(directory: string, path: string): string {
  const names: string[] = [];
  for (const name of (path.startsWith('/') ? path : `${directory}/${path}`).split('/')) {
    if (name === '..') names.pop();
    else if (name !== '' && name !== '.') names.push(name);
  }
  return `/${names.join('/')}`;
}

/**
 * Returns the path with the new version instead of the old one, or unchanged if it names none. The last directory that
 * is called just like the version changes, or else the last mention. So `17/odoo17` becomes `18/odoo17`: a purge of
 * Debian's package postgresql-17 would drop a cluster `17/odoo18`.
 */
export function renumbered(path: string, from: number, to: number): string {
  const directory = new RegExp(`^(.*/)${from}(?=/|$)`);
  const mention = new RegExp(`^(.*\\D)${from}(?!\\d)`);
  return path.replace(directory.test(path) ? directory : mention, (_, start) => `${start}${to}`);
}

export interface Directories {
  readonly data: string;
  readonly configuration: string;
}

/** The directories that an upgrade concerns, with all links resolved. */
export interface UpgradePaths {
  readonly old: Directories;
  readonly next: Directories;
  readonly tablespaces: readonly string[];
  /** Undefined unless pg_wal is a link. */
  readonly wal: string | undefined;
}

function overlap(one: string, other: string): boolean {
  return isWithin(one, other) || isWithin(other, one);
}

/**
 * Returns why overlapping directories prevent a major upgrade, with a remedy, or undefined if none do. Each version
 * needs directories of its own. Otherwise the new one would depend on those of the old one.
 */
export function whyNotUpgradable({
  old,
  next,
  tablespaces,
  wal,
}: UpgradePaths): string | undefined {
  for (const { data, configuration } of [old, next]) {
    if (data === configuration || !overlap(data, configuration)) continue;
    return (
      `${configuration} and ${data} are nested, one inside the other. Move postgresql.conf and its related files ` +
      'into the data directory itself or into a separate directory, and set configuration: in the service file'
    );
  }
  for (const directory of [old.data, old.configuration]) {
    const inside = (path: string) => `${path} is inside ${directory}, which the upgrade replaces`;
    const space = tablespaces.find((one) => isWithin(one, directory));
    if (space !== undefined)
      return `the tablespace in ${inside(space)}. Move its tables to another tablespace, and drop it`;
    if (wal !== undefined && isWithin(wal, directory))
      return `the WAL in ${inside(wal)}. While this host is a stopped standby, move the WAL into pg_wal itself`;
    const shared = [next.data, next.configuration].find((one) => overlap(one, directory));
    if (shared !== undefined)
      return `the new version needs ${shared}, which overlaps ${directory}. Remove the link that causes this`;
  }
  return undefined;
}
