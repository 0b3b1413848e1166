// The settings of Redis that koi decides. At a start they override the host's own, and each status compares them (A3).
import type { ServerSettings } from './snapshot.ts';

/** The setting that keeps a replica from exiting when it cannot save. Redis 6.2 does not know it. */
export const SURVIVE_FULL_DISK = ['replica-ignore-disk-write-errors', 'yes'] as const;

export const MIN_REPLICAS = 'min-replicas-to-write';

/**
 * Returns the Redis settings with which a replica logs in to its master: `masterauth`, and `masteruser` if a user is
 * configured.
 */
export function loginSettings({ password, user }: ServerSettings): ReadonlyMap<string, string> {
  const settings = new Map([['masterauth', password]]);
  return user === '' ? settings : settings.set('masteruser', user);
}

/**
 * Returns the replication settings that koi enforces on every server, by name, such as `replica-read-only` and
 * `min-replicas-to-write`. With `awaitsReplica`, a master needs at least one replica.
 */
export function roleSettings(
  { minReplicasToWrite }: ServerSettings,
  awaitsReplica = false,
): ReadonlyMap<string, string> {
  return new Map([
    ['replica-read-only', 'yes'],
    // Otherwise a replica evicts keys that its master keeps.
    ['replica-ignore-maxmemory', 'yes'],
    // The master recognises its replicas by their real addresses and ports.
    ['replica-announce-ip', ''],
    ['replica-announce-port', '0'],
    [MIN_REPLICAS, `${Math.max(minReplicasToWrite, Number(awaitsReplica))}`],
    ['min-replicas-max-lag', '2'],
  ]);
}

/**
 * Returns the password as a person would type it: without the byte-order mark and carriage return that Windows editors
 * add. Hosts and scripts do send those characters.
 */
export function typedPasswordOf({ password }: ServerSettings): string {
  return password.replaceAll(/^\ufeff|\r$/g, '');
}
