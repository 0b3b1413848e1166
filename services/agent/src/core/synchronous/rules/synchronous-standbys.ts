// For which standbys commits wait. Each confirmed commit is on a majority of the hosts in sync: on the primary, and on
// half of the others (D1, D2).
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Duration } from '@koi/lib/base/time';
import type { InSync, Invocation } from '../../facts/invocation.ts';
import { once } from '../../rules/rule-moves.ts';
import type { Situation } from '../facts/agent-situation.ts';
import type { Primary, Standby, SynchronousStandbys } from '../facts/snapshot.ts';
import type { CommonMove } from './agent-rule.ts';

const NOBODY: SynchronousStandbys = { needed: 0, hosts: [] };

/**
 * Returns the standbys that commits on `primary` must wait for, and how many of them. Each commit then reaches a
 * majority of the hosts in sync, and of the hosts proposed to replace them.
 */
export function synchronousStandbysFor(
  invocation: Invocation,
  { commits, members, next }: InSync,
  primary = invocation.host,
): SynchronousStandbys {
  if (commits === 'off') return NOBODY;
  const others = (needed: number, hosts: readonly string[]): SynchronousStandbys => {
    const standbys = hosts.filter((host) => host !== primary);
    return standbys.length === 0 ? NOBODY : { needed, hosts: standbys };
  };
  // One of the two lists contains the other.
  const proposed = next.length > 0 ? next : members;
  const [fewer, more] =
    members.length > proposed.length ? [proposed, members] : [members, proposed];
  if (more.length <= 1) {
    // No standby is in sync: with `strict`, commits wait until one is.
    if (invocation.commits !== 'strict') return NOBODY;
    const everybody = invocation.members.map(({ name }) => name).filter((name) => name !== primary);
    // If only read replicas are left, one of them confirms: `strict` promises a second copy.
    const standbys = everybody.filter((name) => !invocation.readReplicas.includes(name));
    return others(1, standbys.length > 0 ? standbys : everybody);
  }
  // So many hosts of the shorter list are enough for both. If it has fewer, all of the longer list have to confirm.
  const half = Math.floor(more.length / 2);
  return fewer.length > half ? others(half, fewer) : others(more.length - 1, more);
}

/** The hosts that commits have to wait for on this server, now or after its promotion. */
function wantedSynchronousStandbys(situation: Situation<Primary | Standby>): SynchronousStandbys {
  const { server, invocation, inSync } = situation;
  if (server.kind === 'primary') {
    const { needed, hosts } = synchronousStandbysFor(invocation, inSync);
    // The server cannot tell a foreign client from the host whose name it uses. So it waits for one more for each.
    const impostors = server.impostors.filter((host) => hosts.includes(host));
    return { needed: needed + impostors.length, hosts };
  }
  // If the other one of two hosts is gone, this one will continue alone. Setting that in advance saves time.
  const willBeAlone =
    invocation.isSealing && inSync.members.length === 2 && inSync.commits !== 'strict';
  const members = willBeAlone ? [invocation.host] : inSync.members;
  const next = invocation.action === 'promote' ? inSync.next : [];
  return synchronousStandbysFor(invocation, { ...inSync, members, next });
}

/** Whether the server's synchronous standbys are proved to be those that it needs, now or after its promotion. */
export function areSynchronousStandbysInForce(situation: Situation<Primary | Standby>): boolean {
  const { synchronousStandbys } = situation.server;
  const sorted = ({ needed, hosts }: SynchronousStandbys) => [needed, hosts.toSorted()];
  return (
    synchronousStandbys !== undefined &&
    deepEqual(sorted(synchronousStandbys), sorted(wantedSynchronousStandbys(situation)))
  );
}

/**
 * Returns a move that configures the synchronous standbys that the server needs, or undefined if this call has already
 * tried that.
 */
export function setSynchronousStandbys(
  situation: Situation<Primary | Standby>,
  timeout: Duration,
): CommonMove | undefined {
  return once(situation, {
    kind: 'set-confirmers',
    synchronousStandbys: wantedSynchronousStandbys(situation),
    timeout,
  });
}
