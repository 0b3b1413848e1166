// The settings of Redis that koi decides. A start has them after the host's own, and each look compares them (A3).
import type { ServerSettings } from './snapshot.ts';

/** Redis 6.2 does not know it. Without it, a replica that cannot save ends itself. */
export const SURVIVE_FULL_DISK = ['replica-ignore-disk-write-errors', 'yes'] as const;

/** With these a replica logs in to its master. */
export function loginSettings({ password, user }: ServerSettings): ReadonlyMap<string, string> {
  const settings = new Map([['masterauth', password]]);
  return user === '' ? settings : settings.set('masteruser', user);
}

export function roleSettings({ minReplicasToWrite }: ServerSettings): ReadonlyMap<string, string> {
  return new Map([
    ['replica-read-only', 'yes'],
    // Otherwise a replica evicts keys that its master keeps.
    ['replica-ignore-maxmemory', 'yes'],
    // The master recognises its replicas by their real addresses and ports.
    ['replica-announce-ip', ''],
    ['replica-announce-port', '0'],
    ['min-replicas-to-write', `${minReplicasToWrite}`],
    ['min-replicas-max-lag', '2'],
  ]);
}

/** Editors of Windows add a byte-order mark and a line end. Hosts and scripts send these, and people do not. */
export function typedPasswordOf({ password }: ServerSettings): string {
  return password.replaceAll(/^\ufeff|\r$/g, '');
}
