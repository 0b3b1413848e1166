// What the agent has just seen of its directories and of the other hosts, and the steps that it can take.
import type { Duration } from '@koi/lib/base/time';
import type { DataPoint } from '@koi/lib/protocol/in-sync-set';
import type { CallFacts, CallMemory, Outcome } from '../../core/facts/call-memory.ts';
import type { Room } from '../../core/facts/check.ts';
import type { Master } from '../../core/facts/invocation.ts';
import type { Lack, Mark } from './mark.ts';

/** R9: data whose copy can be inconsistent. `kind` is the word for them in the setting `may-lose`. */
export interface Fragile {
  readonly kind: 'sqlite' | 'git' | 'maildir' | 'server-data';
  readonly path: string;
}

/** One directory of this host. */
export interface Directory {
  readonly path: string;
  /** Its short name in the cluster's value. */
  readonly key: string;
  /** Empty unless it is a complete copy. */
  readonly token: string;
  readonly lack: Lack | undefined;
  /** Why it must not be copied, with the remedy. */
  readonly refusal: string | undefined;
  /** The files that it had when it was read. Undefined: it is being read, or does not exist. */
  readonly files: number | undefined;
  readonly exists: boolean;
  /** R9: the databases, repositories and mailboxes inside, whose copies can be inconsistent. */
  readonly fragile: readonly Fragile[];
  /** Why some changes are not noticed at once. */
  readonly unwatched: string | undefined;
}

/** A standby, as the master has heard it last. */
export interface Standby {
  readonly host: string;
  /** Undefined: it has not called this master yet. */
  readonly isComplete: boolean | undefined;
  readonly silentFor: Duration;
  readonly trouble: string;
  /** Whether it has all changes up to the last step `flush`. */
  readonly hasAll: boolean;
  readonly lackedBytes: number;
  readonly behind: Duration;
}

export interface Serving {
  readonly kind: 'serving';
  readonly epoch: number;
  /** The number of the last step `flush`. Undefined: it has found no complete copy here. */
  readonly flushed: number | undefined;
  readonly standbys: readonly Standby[];
}

export interface Following {
  readonly kind: 'following';
  readonly master: Master;
  readonly value: string;
  readonly behind: Duration;
  readonly trouble: string | undefined;
  /** What the present pass has received. */
  readonly bytes: number;
}

export interface FilesSnapshot {
  readonly isStarted: boolean;
  readonly role: Serving | Following | { readonly kind: 'idle' };
  readonly directories: readonly Directory[];
  /** The fullest disk of the directories. Absent until it has been measured. */
  readonly room?: Room | undefined;
  readonly mark: Mark;
  /** What keeps this host from copying or being copied, with the remedy. */
  readonly fault: string | undefined;
  /** The setting `may-lose`. */
  readonly mayLose: readonly string[];
  readonly service: string;
  /** Where the mark is. */
  readonly stateDirectory: string;
  /** The number of files that are set aside: the last writes of this or another master, and all others. */
  readonly filesAside: Readonly<Record<'last' | 'other', number>>;
  /** An administrator has created the file `accept` there. */
  readonly isAccepted: boolean;
  readonly successor: string;
  readonly needed: DataPoint | undefined;
}

export type FilesStep =
  | { readonly kind: 'start' | 'stop' | 'rest' | 'serve' | 'flush' | 'accept' }
  | { readonly kind: 'follow'; readonly master: Master; readonly value: string }
  /** Makes a directory count as complete. Without a token it gets a new one. */
  | { readonly kind: 'adopt'; readonly path: string; readonly token: string | undefined };

export interface FilesMemory extends CallMemory<Outcome<FilesStep>> {
  /** The host that had all files at the end of the last `before-demote`. */
  readonly prepared?: string | undefined;
  /** The epoch in which this host has declined because it lacked the last files. */
  readonly declinedIn?: number | undefined;
}

export type FilesSituation = FilesSnapshot & CallFacts<FilesMemory>;
