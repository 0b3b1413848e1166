// What the common rules can order. Each database performs these steps in its own way, and adds its own ones.
import type { Duration } from '@koi/lib/base/time';
import type { Mark } from '../../facts/mark.ts';
import type { Position } from '../../facts/position.ts';
import type { Source, SynchronousStandbys } from './snapshot.ts';

export type CommonStep =
  /** Locates the server's files again. Fails if no server of koi can work on this host. */
  | { readonly kind: 'inspect-host' }
  /** Fails if koi must leave the server that it has found here alone. */
  | { readonly kind: 'check-takeover' }
  /** Keeps the distribution from starting the server. */
  | { readonly kind: 'take-over' }
  /** Creates the data of the first primary, unless `make-first` does. */
  | { readonly kind: 'create-data' }
  | { readonly kind: 'mark'; readonly mark: Mark }
  /** Starts the server as a standby. */
  | { readonly kind: 'start-server'; readonly source: Source | undefined }
  /**
   * Stops the server, and kills it after `timeout`. With `leavesRemains`, processes that cannot write may continue.
   */
  | { readonly kind: 'stop-server'; readonly timeout: Duration; readonly leavesRemains: boolean }
  /** Writes what a shutdown would have to write, while clients still work. */
  | { readonly kind: 'flush'; readonly timeout: Duration }
  | { readonly kind: 'follow'; readonly source: Source | undefined }
  /** Connects anew to the primary that it has followed last. It keeps the log that it has, and ends no query. */
  | { readonly kind: 'follow-again'; readonly source: Source }
  /** Follows a standby that has `position`. Fails if that one has left the history of this position. */
  | { readonly kind: 'fetch'; readonly host: string; readonly position: Position }
  /** Resets the count of copies that did not help, since the last copy has helped. */
  | { readonly kind: 'forget-copies' }
  /** Succeeds only when it has proved that commits wait for these hosts. */
  | {
      readonly kind: 'set-confirmers';
      readonly synchronousStandbys: SynchronousStandbys;
      readonly timeout: Duration;
    }
  /** Finds `follows` if the master accepts writes. */
  | { readonly kind: 'ask-master' }
  /** Finds out whether the master has the record that ends at `position`, and still has its log from `next` on. */
  | {
      readonly kind: 'compare';
      readonly position: Position;
      readonly next: bigint;
      /** How long it waits for the master's promotion. */
      readonly timeout: Duration;
    }
  /** Starts a rewind or a copy, which continues after the call. */
  | { readonly kind: 'begin-repair' }
  /** Ends a repair, and all other work in the background. */
  | { readonly kind: 'end-jobs' }
  /** Makes this host's own data the first primary. */
  | { readonly kind: 'make-first' }
  /** Begins the promotion, to this history or a later one. It checks the lease immediately before. */
  | { readonly kind: 'promote'; readonly history: number | undefined }
  /**
   * Ends the queries for which the replay waits. Meanwhile it neither changes its source nor promotes the server.
   * `endsPause`: it also resumes a replay that somebody has paused.
   */
  | { readonly kind: 'unblock-replay'; readonly endsPause?: true }
  | { readonly kind: 'chore'; readonly name: string }
  /** Copies the server's last errors to koi's log, and forgets that koi has started it if it has ended. */
  | { readonly kind: 'tell-errors' };

/**
 * What a question to the master has shown:
 * - follows: it accepts writes, and has everything that is here.
 * - diverged: this host has changes that it does not have.
 * - removed: it no longer has the log that this host needs next.
 * - early: it is not promoted yet.
 * - refused, silent: it does not let this host in, or does not answer.
 */
export type Finding = 'follows' | 'diverged' | 'removed' | 'early' | 'refused' | 'silent';

export interface Findings {
  readonly finding?: Finding;
  /**
   * The other host's error message for `refused` and `silent`. Otherwise why this server receives nothing, if known.
   */
  readonly detail?: string;
}
