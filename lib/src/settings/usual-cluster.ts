// Chooses the cluster of a PostgreSQL service whose file names none, since each release of Debian has another version.
// agent.yaml keeps `15/main` as the default: with another one, an upgrade of koi would change running services.
import { access, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode, messageOf } from '../base/caught-error.ts';
import { ConfigError, problemWith } from '../config/config-error.ts';

const OLDEST_VERSION = 15;

/** It changes when a host gets a further version. */
export const CONFIGURATIONS = '/etc/postgresql';
const PROGRAMS = '/usr/lib/postgresql';

/** With one of these, the file decides: its server may have none of Debian's places. */
const OWN_PLACES = ['cluster', 'programs', 'data', 'configuration'];

/** Whether the host decides on the cluster of a service with these settings. */
export function leavesClusterOpen(written: Readonly<Record<string, unknown>>): boolean {
  return OWN_PLACES.every((name) => written[name] === undefined);
}

/** The oldest one, because a newer version must never lead a service to other data. `keys`: as in `17/main`. */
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
 * The oldest cluster `main` of which this host has the configuration, the data or koi's mark. Without any, it is that
 * of the oldest server that is installed.
 */
export async function usualCluster(root = '/'): Promise<string> {
  const oldest = `${OLDEST_VERSION}/main`;
  const names = await Promise.all(
    [CONFIGURATIONS, PROGRAMS].map((top) => readdir(join(root, top)).catch(ifAbsent(top, []))),
  );
  const keys = mainsByAge([oldest, ...names.flat().map((name) => `${name}/main`)]);
  const has = (path: string) => access(join(root, path)).then(() => true, ifAbsent(path, false));
  for (const key of keys) {
    const data = `/var/lib/postgresql/${key}`;
    // The configuration comes first: the disk with the data may hang.
    for (const trace of [join(CONFIGURATIONS, key), data, `${data}.koi`])
      if (await has(trace)) return key;
  }
  for (const key of keys) if (await has(`${PROGRAMS}/${versionOf(key)}/bin/postgres`)) return key;
  return oldest;
}

/** What cannot be seen may be there. */
function ifAbsent<Value>(path: string, value: Value): (error: unknown) => Value {
  return (error) => {
    if (hasCode(error, 'ENOENT') || hasCode(error, 'ENOTDIR')) return value;
    const remedy = 'name the cluster in the service, as in cluster: 17/main';
    throw new ConfigError([problemWith(path, `cannot be read (${messageOf(error)}): ${remedy}`)]);
  };
}
