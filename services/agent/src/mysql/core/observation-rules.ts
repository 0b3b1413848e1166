// What follows from an observation of the server: the flags that change, and the mark of its data.
import { type Invocation, isMaster } from '../../core/facts/invocation.ts';
import type { Mark } from '../../core/facts/mark.ts';
import type { Server } from '../../core/synchronous/facts/snapshot.ts';
import type { Flags } from './mysql-flags.ts';
import { markOf, type Role } from './role-text.ts';

/** One fact that the observer has just seen. */
export type Finding =
  | { readonly kind: 'stopped' | 'answers' }
  | { readonly kind: 'primary'; readonly isReadOnly: boolean; readonly invocation: Invocation }
  /** The number of transactions that a standby has received, now and at the previous observation. */
  | { readonly kind: 'standby'; readonly received: bigint; readonly receivedBefore: bigint };

/** Returns the flags that a finding changes, with their new values. */
export function flagsAfter(finding: Finding): Partial<Flags> {
  switch (finding.kind) {
    case 'stopped':
      return { source: undefined };
    case 'answers':
      // The server has koi's options, so it counts as koi's even if somebody else has started it.
      return { isStarted: true };
    case 'primary':
      return isMaster(finding) && !finding.isReadOnly
        ? { writableIn: finding.invocation.epoch }
        : {};
    case 'standby':
      // Somebody has deleted its relay log, perhaps while the server did not run.
      return finding.received < finding.receivedBefore ? { isRelayLogComplete: false } : {};
  }
}

export interface MarkFacts {
  readonly invocation: Invocation;
  readonly server: Server;
  /** The contents of koi.role, if that file exists. */
  readonly role: Role | undefined;
  /** A copy has begun to replace the data, and has not finished. */
  readonly isHalfPlaced: boolean;
}

/** Returns the state and role of this host's data, from koi.role, the data directory and the running server. */
export function observedMark({ invocation, server, role, isHalfPlaced }: MarkFacts): Mark {
  if (
    invocation.value === '' &&
    !(role && (server.kind === 'primary' || invocation.action === 'demote'))
  )
    return { state: invocation.host === invocation.firstHost ? 'first' : 'none' };
  if (isHalfPlaced) return { state: 'broken' };
  if (role === undefined) return { state: 'none' };
  const mark = markOf(role);
  // The file has no number of a history: a server that writes another one has another `server_id`.
  return server.kind === 'primary' && mark.role === 'primary'
    ? { ...mark, history: server.position.history }
    : mark;
}
