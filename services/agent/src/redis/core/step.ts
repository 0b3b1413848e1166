// The steps that the decisions for Redis can order, and what these find.
import type { Duration } from '@koi/lib/base/time';
import type { Outcome } from '../../core/facts/call-memory.ts';
import type { Member } from '../../core/facts/invocation.ts';
import type { DiskData, DiskPoint } from './disk-data.ts';
import type { Answer, Endpoint, Unanswered } from './snapshot.ts';
import type { Promotion } from './value.ts';

export type RedisStep =
  /** Fails if the host's settings allow no server. */
  | { readonly kind: 'inspect-host' }
  | { readonly kind: 'take-from-systemd' }
  /** Fails if a server that is not koi's has the port or the data. Finds what is on the disk. */
  | { readonly kind: 'inspect-disk' }
  | { readonly kind: 'start-server'; readonly writesAof: boolean }
  /** The server saves its data, and is killed after `timeout`. If that is 0, it saves nothing. */
  | { readonly kind: 'stop-server'; readonly timeout: Duration }
  /** Has the server write all its data into a new log, and waits for that. */
  | { readonly kind: 'write-log'; readonly timeout: Duration }
  /** Changes a setting by CONFIG SET. */
  | { readonly kind: 'correct'; readonly name: string; readonly value: string }
  /** Adds the password in the file to those that the server accepts. */
  | { readonly kind: 'give-password' }
  /** Does the same with the password as people type it. */
  | { readonly kind: 'give-typed-password' }
  | { readonly kind: 'save' }
  | { readonly kind: 'end-script' }
  /** Ends a CLIENT PAUSE. */
  | { readonly kind: 'unpause' }
  | { readonly kind: 'drop-clients' }
  /** Asks another host's server. If that takes no writes, it is asked again for as long as `timeout`. */
  | { readonly kind: 'ask-peer'; readonly address: string; readonly timeout: Duration }
  /** Asks these hosts' servers, all at once. */
  | { readonly kind: 'ask-peers'; readonly members: readonly Member[] }
  /** Finds whether a server accepts a connection. */
  | { readonly kind: 'reach-peer'; readonly source: Endpoint; readonly limit?: Duration }
  /** Finds how recent the running server's data are. */
  | { readonly kind: 'find-point' }
  | { readonly kind: 'follow'; readonly source: Endpoint }
  /** Notes where the server's data are from. */
  | { readonly kind: 'note-origin'; readonly origin: 'cluster' | 'foreign' | 'clients' }
  /** Notes that the master of this epoch has not answered. */
  | { readonly kind: 'note-silence'; readonly epoch: number }
  /** Gives the server a history that no master knows, so that its next link starts with a complete copy. */
  | { readonly kind: 'drop-history' }
  /** Checks the lease, notes the promotion, and makes the server a master. */
  | { readonly kind: 'promote'; readonly promotion: Promotion }
  /** Waits until these replicas have everything that is written here by now. */
  | {
      readonly kind: 'wait-for-replicas';
      readonly replicas: readonly Member[];
      readonly pausesWrites: boolean;
      readonly timeout: Duration;
    }
  /** Closes the connections of the replicas at these addresses. */
  | { readonly kind: 'drop-replicas'; readonly addresses: readonly string[] }
  /** Makes the server a replica without a master, and closes its clients' connections. */
  | { readonly kind: 'demote'; readonly timeout: Duration }
  /** Copies the server's last warnings to koi's log. */
  | { readonly kind: 'tell-errors' };

export type Peer = (Answer & { readonly kind: 'answering' }) | Unanswered;

export interface RedisFindings {
  readonly disk?: DiskData;
  readonly point?: DiskPoint;
  readonly peer?: Peer;
  readonly isReached?: boolean;
  /** By the names of their hosts. A host whose address is not known is missing. */
  readonly peers?: ReadonlyMap<string, Peer>;
  /** The offset for which the replicas were awaited, and those that have not reached it. */
  readonly awaited?: { readonly offset: bigint; readonly behind: readonly string[] };
}

export interface RedisOutcome extends Outcome<RedisStep>, RedisFindings {}
