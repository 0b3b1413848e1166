// The steps that the decisions for Redis can order, and what these find.
import type { Duration } from '@koi/lib/base/time';
import type { Member } from '../facts/agent-assignment.ts';
import type { Taken } from '../facts/move.ts';
import type { DiskData } from './disk-data.ts';
import type { Answer, Endpoint, Unanswered } from './redis-snapshot.ts';

export type RedisStep =
  /** Fails if the host's settings allow no server. */
  | { readonly kind: 'inspect-host' }
  | { readonly kind: 'take-from-systemd' }
  /** Fails if a server that is not koi's has the port or the data. Finds what is on the disk. */
  | { readonly kind: 'inspect-disk' }
  | { readonly kind: 'start-server'; readonly writesLog: boolean }
  /** The server saves its data, and is killed after `patience`. Without patience it saves nothing. */
  | { readonly kind: 'stop-server'; readonly patience: Duration }
  /** Has the server write all its data into a new log, and waits for that. */
  | { readonly kind: 'write-log'; readonly patience: Duration }
  | { readonly kind: 'correct'; readonly name: string; readonly value: string }
  /** Adds the password in the file to those that the server accepts. */
  | { readonly kind: 'give-password' }
  | { readonly kind: 'save' }
  | { readonly kind: 'end-script' }
  /** Asks another host's server. If that takes no writes, it is asked again for as long as `patience`. */
  | { readonly kind: 'ask-peer'; readonly address: string; readonly patience: Duration }
  | { readonly kind: 'follow'; readonly source: Endpoint }
  /** Notes where the server's data are from. */
  | { readonly kind: 'note-origin'; readonly origin: 'cluster' | 'foreign' }
  /** Checks the lease immediately before. */
  | { readonly kind: 'promote' }
  /** Waits until these replicas have everything that is written here by now. */
  | {
      readonly kind: 'wait-for-replicas';
      readonly replicas: readonly Member[];
      readonly pausesWrites: boolean;
      readonly patience: Duration;
    }
  /** Closes the connections of the replicas at these addresses. */
  | { readonly kind: 'drop-replicas'; readonly addresses: readonly string[] }
  /** Makes the server a replica without a master, and closes its clients' connections. */
  | { readonly kind: 'demote'; readonly patience: Duration }
  /** Copies the server's last warnings to koi's log. */
  | { readonly kind: 'tell-errors' };

export interface RedisFindings {
  readonly disk?: DiskData;
  readonly peer?: (Answer & { readonly kind: 'answering' }) | Unanswered;
  /** The offset for which the replicas were awaited, and those that have not reached it. */
  readonly awaited?: { readonly offset: bigint; readonly behind: readonly string[] };
}

export interface RedisOutcome extends Taken<RedisStep>, RedisFindings {}
