// What happens to a standby's relay log. It has commits that the standby has confirmed, and may be their last copy.
import type { GtidForm, PrimaryList } from './gtid-form.ts';

export interface RelayLogFiles {
  readonly index: string;
  /** The files that the index lists, in order. One that does not exist has no size. */
  readonly files: readonly { readonly name: string; readonly bytes: bigint | undefined }[];
  /** The position that the server reports; undefined if it has no source. */
  readonly place: { readonly file: string; readonly offset: bigint } | undefined;
}

/**
 * Returns why the files do not cover the relay log from the server's position on, or undefined if they do or the server
 * has no source. With such a gap, finding no transaction in them proves nothing.
 */
export function relayLogGap({ index, files, place }: RelayLogFiles): string | undefined {
  if (place === undefined) return undefined;
  const start = files.findIndex(({ name }) => name === place.file);
  if (start < 0) return `${index} does not list ${place.file || 'its last file'}`;
  const missing = files.slice(start).find(({ bytes }) => bytes === undefined);
  if (missing !== undefined) return `${missing.name} no longer exists`;
  return (files[start]?.bytes ?? 0n) < place.offset ? `${place.file} is truncated` : undefined;
}

export interface RelayLogFacts {
  /** Whether koi has found transactions there that are not executed. */
  readonly hasRest: boolean;
  /** Whether it has read all that the server has received. Otherwise the standby may lack confirmed commits. */
  readonly isComplete: boolean;
  /** Only a deletion lets the server fetch it again: it still counts on these files, or is a read replica. */
  readonly blocksFetch: boolean;
}

/**
 * Decides whether a standby executes, deletes or keeps its relay log. It keeps an incomplete one with nothing to
 * execute until another host gives it its commits back, or an administrator accepts their loss.
 */
export function relayLogFate(facts: RelayLogFacts): 'execute' | 'keep' | 'delete' {
  if (facts.hasRest) return 'execute';
  return facts.isComplete || facts.blocksFetch ? 'delete' : 'keep';
}

/** How far a standby has got with its relay log. `stuck`: it has stopped with an error. */
export type Execution = 'done' | 'busy' | 'stuck';

export interface SourceChange {
  readonly execution: Execution;
  readonly received: string;
  /** The next source may be another standby. */
  readonly source: {
    readonly executed: string;
    readonly writer: string;
    readonly isReadOnly: boolean;
  };
}

/**
 * Decides whether a standby may change its source, which deletes its relay log. `keep`: not now, since it still
 * executes the log, or the source lacks some of it. `delete`: yes, all is executed. `refetch`: yes, but the source has
 * to send the unexecuted rest again.
 */
export function fateAtSourceChange(
  gtids: GtidForm,
  { execution, received, source }: SourceChange,
): 'keep' | 'delete' | 'refetch' {
  if (execution === 'busy') return 'keep';
  const writer = source.isReadOnly ? 'nobody' : source.writer;
  if (!gtids.contains(source.executed, received, writer)) return 'keep';
  return execution === 'stuck' ? 'refetch' : 'delete';
}

export interface ReplicaChange {
  readonly executed: string;
  readonly primary: PrimaryList;
  /** Whether only the relay log has what the server executes next. */
  readonly isNeeded: boolean;
}

/**
 * Decides whether a read replica may delete its relay log to change its source. It keeps the log if it still needs it,
 * or if the primary lacks some of its transactions. It has confirmed nothing, so only executed transactions count.
 */
export function fateAtReplicaChange(
  gtids: GtidForm,
  { executed, primary, isNeeded }: ReplicaChange,
): 'keep' | 'delete' {
  return gtids.contains(primary.logged, executed, primary.writer) && !isNeeded ? 'delete' : 'keep';
}
