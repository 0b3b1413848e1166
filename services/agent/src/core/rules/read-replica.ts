// When a host is a read replica (D10). Its settings name it, but as long as it is among the hosts in sync it works as
// any standby: confirmed commits may depend on it. So changed settings and an accepted loss need no further rules.
import type { Duration } from '@koi/lib/base/time';
import type { Invocation } from '../facts/invocation.ts';
import { inSyncOf } from '../stored/stored-value.ts';

/** Whether the settings name this host as a read replica. `isReadReplica` tells whether that has taken effect. */
export function isNamedReplica({ readReplicas, host }: Invocation): boolean {
  return readReplicas.includes(host);
}

/**
 * Whether this host works as a read replica: it is named as one, is not promoted, and is neither in sync nor proposed
 * to be. Nothing depends on it then, and it must not become master.
 */
export function isReadReplica(invocation: Invocation): boolean {
  if (!isNamedReplica(invocation) || invocation.isPromoted) return false;
  const { members, next } = inSyncOf(invocation);
  return ![...members, ...next].includes(invocation.host);
}

/**
 * Whether this host must not report itself as promotable: it is named as a read replica, and is not the only host in
 * sync. This applies even while it is still in the in-sync set.
 */
export function isBarredFromPromotion(invocation: Invocation): boolean {
  const { members } = inSyncOf(invocation);
  const isAlone = members.length === 1 && members[0] === invocation.host;
  return isNamedReplica(invocation) && !isAlone;
}

/**
 * Returns the replay delay that this host's server should have now: the configured one for a read replica, otherwise 0.
 */
export function wantedDelay(invocation: Invocation): Duration {
  return isReadReplica(invocation) ? invocation.delay : 0;
}
