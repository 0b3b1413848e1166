// Warns of settings for read replicas (D10) that do not do what they say.

import { type Check, checkOf } from '../facts/check.ts';
import type { Invocation } from '../facts/invocation.ts';
import { isNamedReplica, isReadReplica } from './read-replica.ts';

/** Returns why the settings for read replicas do not take effect, or undefined if they do. */
function faultOfSettings(invocation: Invocation): string | undefined {
  const { readReplicas, members, host, isPromoted } = invocation;
  if (isNamedReplica(invocation) && !isReadReplica(invocation))
    return `${isPromoted ? 'the primary ' : ''}${host} is listed as a read replica, ${interimRoleText(invocation)}`;
  const unknown = readReplicas.filter((named) => !members.some(({ name }) => name === named));
  if (!isPromoted || unknown.length === 0) return undefined;
  const known = members.map(({ name }) => name).join(', ');
  const cause = `the service file lists ${unknown.join(' and ')} as a read replica, but the hosts are ${known}`;
  return `${cause}: correct the name, or add the host`;
}

/** Returns the end of the warning: what a host that is named as a read replica does while the cluster depends on it. */
function interimRoleText({ host, isPromoted, inSync, commits }: Invocation): string {
  if (isPromoted)
    return (
      'and will become one when another host is master. ' +
      'If that is not intended, remove it from the list in the service file'
    );
  if (inSync?.members.length === 1 && inSync.members[0] === host)
    return 'but is the only host in sync, so it replays without a delay and can take over';
  const until =
    commits === 'strict'
      ? 'two other hosts are in sync'
      : 'the leader has removed it from the hosts in sync';
  return `but is still in sync. It acts as a normal standby, without a delay, until ${until}`;
}

/**
 * Returns the check `read-replicas`, or no check if none are configured. It warns if this host cannot be a read replica
 * yet although it is named as one, or if the primary finds an unknown name. A takeover works all the same.
 */
export function replicaChecks(invocation: Invocation, triedAt: number): readonly Check[] {
  if (invocation.readReplicas.length === 0) return [];
  return [checkOf('read-replicas', 'warning', faultOfSettings(invocation), triedAt)];
}
