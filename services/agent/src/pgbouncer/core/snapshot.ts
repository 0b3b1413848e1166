// What the agent sees of PgBouncer at one moment, and the steps that it can take.
import type { Instant } from '@koi/lib/base/time';
import type { Probe } from '../../core/facts/check.ts';
import type { PoolerIni } from './ini.ts';

/** The connections of one user to one database that follows the primary. */
export interface Pool {
  readonly database: string;
  readonly user: string;
  readonly isSessionMode: boolean;
  /** How many of its server connections wait for the server or belong to a client. */
  readonly busy: number;
  /** How many clients wait for a server connection. */
  readonly waiting: number;
}

export type Pooler =
  | {
      readonly kind: 'stopped';
      readonly failedStart?: { readonly why: string; readonly at: Instant } | undefined;
    }
  | { readonly kind: 'silent'; readonly why: string; readonly since: Instant }
  | { readonly kind: 'answering'; readonly pools: readonly Pool[] };

export interface PoolerSnapshot {
  /** Whether koi has started the service, and has not stopped it since. */
  readonly isWanted: boolean;
  readonly pooler: Pooler;
  /** Whether the user's files have changed since koi has accepted or refused them. */
  readonly hasNewFiles: boolean;
  /** Why the present files are not in force. */
  readonly refusal: string | undefined;
  /** Whether koi has accepted any configuration since the host's boot. */
  readonly isConfigured: boolean;
  /** PgBouncer's warnings about parts of the accepted files that it skips; empty if there are none. */
  readonly skipped: string;
  readonly sessionPools: readonly string[];
  /** The files that are in force, and the users in their auth_file. */
  readonly ini: PoolerIni;
  readonly users: readonly string[];
  /** The setting `differs`. */
  readonly differs: readonly string[];
  /** What takes effect only after a restart. */
  readonly pending: readonly string[];
  /** The name of the database's service. */
  readonly service: string;
  /** The master's address or name, while that service is promoted there. */
  readonly primary: string | undefined;
  /** The address to which clients are sent; empty: none. */
  readonly target: string;
  /** Whether the master has another epoch than when clients were sent there. */
  readonly isNewEpoch: boolean;
  /** The last attempt to open a TCP connection to `target`. */
  readonly reach: Probe | undefined;
  /** Whether koi holds clients. */
  readonly isPaused: boolean;
}

export type PoolerStep =
  | { readonly kind: 'begin' | 'load-files' | 'start-pooler' | 'kill-pooler' | 'pause' | 'end' }
  /** Sends clients to this address, lets held ones continue, and disconnects those of the `stuck` databases. */
  | { readonly kind: 'point'; readonly address: string; readonly stuck: readonly string[] };
