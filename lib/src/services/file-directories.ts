// What the agent `files` refuses by its settings alone, and where it keeps its own files.
import type { WallTime } from '../base/time.ts';

/** The directories of one service. Each needs room in the value that the cluster stores. */
export const DIRECTORIES_MAX = 32;

/** This name at the top of a directory is not copied. It has unfinished files, and displaced ones. */
export const WORK_DIRECTORY = '.koi-files';

/** In `aside`, this follows the time of the files that a master has written in its last moments. */
export const LAST_WRITES = '-last';

/** Returns the name of an entry in `aside` or `kept`. The agent tells the age of an entry by its name. */
export function shelfEntryAt(time: WallTime): string {
  return new Date(time).toISOString().replaceAll(':', '');
}

const STATE_ROOT = '/var/lib/koi-files';

const OF_THE_HOST = "is specific to each host: name the application's own directory";
const OF_KOI =
  "contains koi's own files: use koi-setup copy-services to copy the ones that hosts share";
const OF_A_DATABASE =
  "contains a database's files, which would be corrupted by copying: use the agent for that database";

/** Directories that are refused, while those below them are not. */
const SHARED =
  `/ /etc /home /media /mnt /opt /root /tmp /usr /usr/lib /usr/local /usr/share /var /var/cache /var/lib
  /var/log /var/spool /var/tmp`.split(/\s+/);

/** Directories that are refused with all below them, by the reason. */
const RESERVED: Readonly<Record<string, string>> = {
  [OF_THE_HOST]: `/bin /boot /dev /etc/network /etc/ssh /etc/systemd /lib /proc /run /sbin /sys /usr/bin /usr/sbin
    /usr/lib/systemd /var/lib/apt /var/lib/dpkg /var/lib/rpm /var/lib/systemd /var/log/journal`,
  [OF_KOI]: `/etc/koi /usr/lib/koi /usr/share/koi /var/lib/koi /var/lib/koi-drbd ${STATE_ROOT}`,
  [OF_A_DATABASE]:
    '/var/lib/mariadb /var/lib/mysql /var/lib/pgsql /var/lib/postgresql /var/lib/redis /var/lib/valkey',
};

/** Returns the directory with a service's mark, and with `aside`, which has the files that were set aside. */
export function filesStateOf(cluster: string, host: string, service: string): string {
  return `${STATE_ROOT}/${cluster}-${host}-${service}`;
}

/** Whether `path` is that directory, or lies below it. */
export function isWithin(path: string, directory: string): boolean {
  return path === directory || path.startsWith(directory === '/' ? '/' : `${directory}/`);
}

/** Removes repeated slashes, and one at the end. */
export function tidyPath(path: string): string {
  return path.replaceAll(/\/+/g, '/').replace(/(?<=.)\/$/, '');
}

/**
 * Returns why a value of the setting `directory` is refused, as the words after it, or undefined. `earlier`: the values
 * before it.
 */
export function objectionToDirectory(
  written: string,
  earlier: readonly string[] = [],
): string | undefined {
  const path = tidyPath(written);
  if (!path.startsWith('/') || /\/\.\.?(\/|$)/.test(path))
    return 'must be an absolute path without . or .., such as /srv/uploads';
  if (SHARED.includes(path)) return OF_THE_HOST;
  for (const [reason, paths] of Object.entries(RESERVED))
    if (paths.split(/\s+/).some((one) => isWithin(path, one))) return reason;
  if (earlier.length >= DIRECTORIES_MAX)
    return `exceeds the limit of ${DIRECTORIES_MAX} directories per service: name a common parent directory instead`;
  const other = earlier.map(tidyPath).find((one) => isWithin(path, one) || isWithin(one, path));
  return other && `overlaps with ${other}: list only the outer directory`;
}

/** Returns why a value of the setting `exclude` is refused, as the words after it, or undefined. */
export function objectionToExclude(pattern: string): string | undefined {
  if (/[[\\]|\*\*/.test(pattern)) return 'may use only * and ? as wildcards, as in *.tmp';
  if (/(^|\/)\.\.?(\/|$)/.test(pattern))
    return 'must not contain . or ..: write /name to match a name at the top level';
  return /^[/*]*$/.test(pattern) ? 'would exclude every file' : undefined;
}
