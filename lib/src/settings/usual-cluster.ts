// Chooses the cluster of a PostgreSQL service whose file names none, since each release of Debian has another version.
// agent.yaml keeps `15/main` as the default: with another one, an upgrade of koi would change running services.
import { access, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode, messageOf } from '../base/caught-error.ts';
import { ConfigError, problemWith } from '../config/config-error.ts';

const OLDEST_VERSION = 15;

/** Debian's directory of PostgreSQL configurations. It changes when a host gets a further version. */
export const CONFIGURATIONS = '/etc/postgresql';
const PROGRAMS = '/usr/lib/postgresql';
const DATA = '/var/lib/postgresql';

/** With one of these settings, the service's file chooses the server, which may have none of Debian's paths. */
const OWN_PLACES = ['cluster', 'programs', 'data', 'configuration'];

/**
 * Whether a PostgreSQL service sets none of `cluster`, `programs`, `data` and `configuration`, so that koi chooses
 * among the PostgreSQL clusters on the host.
 */
export function leavesClusterOpen(written: Readonly<Record<string, unknown>>): boolean {
  return OWN_PLACES.every((name) => written[name] === undefined);
}

/**
 * Returns the PostgreSQL cluster `main` of the oldest supported version among `keys`, such as `17/main`, or undefined
 * if there is none. It is the oldest, because a newer version must never lead a service to other data.
 */
export function oldestMain(keys: readonly string[]): string | undefined {
  return mainsByAge(keys)[0];
}

function mainsByAge(keys: readonly string[]): readonly string[] {
  return [...new Set(keys)]
    .filter((key) => /^\d+\/main$/.test(key) && versionOf(key) >= OLDEST_VERSION)
    .toSorted((one, other) => versionOf(one) - versionOf(other));
}

function versionOf(key: string): number {
  return Number.parseInt(key, 10);
}

/**
 * Returns the PostgreSQL cluster, such as `17/main`, for a service that names none: the oldest `main` of which this
 * host has the configuration, the data or koi's mark. Without any, it is that of the oldest installed server. Throws if
 * koi has marked only a newer one: somebody may have created the older one since, or the newer one may belong to
 * another service.
 */
export async function defaultPostgresCluster(root = '/'): Promise<string> {
  const oldest = `${OLDEST_VERSION}/main`;
  const names = await Promise.all(
    [CONFIGURATIONS, PROGRAMS].map((top) => readdir(join(root, top)).catch(ifAbsent(top, []))),
  );
  const keys = mainsByAge([oldest, ...names.flat().map((name) => `${name}/main`)]);
  const has = (path: string) => access(join(root, path)).then(() => true, ifAbsent(path, false));
  // The configuration comes first: the disk with the data may hang.
  const traces = (key: string) => [join(CONFIGURATIONS, key), join(DATA, key), markOf(key)];
  const firstWith = async (among: readonly string[], paths: (key: string) => readonly string[]) => {
    for (const key of among) for (const path of paths(key)) if (await has(path)) return key;
    return undefined;
  };
  const found = await firstWith(keys, traces);
  if (found === undefined)
    return (
      (await firstWith(keys, (key) => [`${PROGRAMS}/${versionOf(key)}/bin/postgres`])) ?? oldest
    );
  const marked = await firstWith(keys.slice(keys.indexOf(found) + 1), (key) => [markOf(key)]);
  if (marked === undefined || (await has(markOf(found)))) return found;
  const cause = `koi has run ${marked} on this host, but ${found} is older`;
  const remedy = `name one in the service, as in cluster: ${marked}`;
  throw new ConfigError([problemWith(markOf(marked), `${cause}: ${remedy}`)]);
}

function markOf(key: string): string {
  return `${DATA}/${key}.koi`;
}

/**
 * Returns an error handler that yields `value` for a missing path. Other errors throw: an unreadable path may exist.
 */
function ifAbsent<Value>(path: string, value: Value): (error: unknown) => Value {
  return (error) => {
    if (hasCode(error, 'ENOENT') || hasCode(error, 'ENOTDIR')) return value;
    const remedy = 'name the cluster in the service, as in cluster: 17/main';
    throw new ConfigError([problemWith(path, `cannot be read (${messageOf(error)}): ${remedy}`)]);
  };
}
