// What a database tries and judges for READY (A4), and what it reports of a repair.
import type { Instant } from '@koi/lib/base/time';
import type { Prevented } from '@koi/lib/protocol/service-health';

/** The latest result of a periodic test, such as a login or a write to the disk. */
export interface Probe {
  readonly triedAt: Instant;
  readonly failure?: {
    /** `silent`: no answer, or a device's error. `refused`: an answer that will not change by itself. */
    readonly kind: 'silent' | 'refused';
    readonly why: string;
    readonly since: Instant;
    /** The attempt has waited for an answer, and has not failed at once. */
    readonly hasWaited?: boolean;
    /** Clients use all connections of that server. */
    readonly isFull?: true;
    /** The login has succeeded, and the server has only refused a query. */
    readonly isWithheld?: true;
  };
}

/** How much room is left on a disk with data. */
export type Room =
  | { readonly level: 'enough' }
  | ({
      readonly level: 'low' | 'full';
      readonly directory: string;
    } /** A write has been refused, although the file system reports free space. */ & (
      | { readonly lacks: 'quota' | 'unknown' }
      /** `wanted`: how many free bytes or inodes end the shortage. */
      | { readonly lacks: 'space' | 'inodes'; readonly wanted: number }
    ));

export interface Probes {
  /** The fullest disk of the data. Absent until it has been measured. */
  readonly room?: Room | undefined;
  /** A write to each disk of the data, with a sync. */
  readonly disk: Probe | undefined;
  /** A new connection to this host's server. */
  readonly client: Probe | undefined;
  /** By host: a login there with today's password, and the rights that a takeover needs. */
  readonly logins: ReadonlyMap<string, Probe>;
}

/** The result of one readiness check, as a status reports it. */
export interface Check {
  readonly name: string;
  /** A warning does not concern a takeover. */
  readonly result: 'passed' | 'warning' | 'failed';
  readonly triedAt: Instant;
  /** The cause and its remedy. */
  readonly text: string;
  /** The check has not passed only because it has not been tried, or not lately. */
  readonly untried?: true;
  readonly prevents?: Prevented;
}

/** Builds a check's result: passed if `failure` is undefined, and otherwise `severity` with `failure` as its text. */
export function checkOf(
  name: string,
  severity: 'warning' | 'failed',
  failure: string | undefined,
  triedAt: Instant,
  prevents?: Prevented,
): Check {
  return {
    name,
    result: failure === undefined ? 'passed' : severity,
    triedAt,
    text: failure ?? '',
    ...(failure !== undefined && prevents && { prevents }),
  };
}

export interface Bytes {
  readonly done: number;
  readonly total: number | undefined;
}

/** The progress of a rewind or a copy. */
export interface Repair {
  /** What it does, such as "is copying the data from a". */
  readonly activity: string;
  readonly bytes?: Bytes;
  /** Why the last attempt has failed. */
  readonly trouble: string | undefined;
}
