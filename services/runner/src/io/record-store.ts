// M6: stores the record of this runner in its state directory, so that the next process on the same boot
// continues where this one ends. The record is written before any action that depends on it. It is not synced,
// because the services end with the host too.
import { accessSync, constants, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import { type Duration, describeDuration, type Instant, LONG_AGO, NEVER } from '@koi/lib/base/time';
import { DEMOTE_GRACE_MIN } from '@koi/lib/config/timing-rules';
import { STATE_FILE_MODE } from '@koi/lib/daemon/state-directory';
import { UPTIME_STEP } from '@koi/lib/loop/uptime';
import type { FolderEntry } from '@koi/lib/services/service-place';
import {
  type LeaseRecord,
  LOST_RECORD,
  type RunnerRecord,
  shiftRecord,
  withLease,
} from '../core/facts/record.ts';
import { readLease } from './process/lease-file.ts';
import { findScripts } from './process/living-process.ts';
import { readText, restoreText, writeText } from './process/text-file.ts';

const FILE = 'record.json';

/** Must be raised if earlier records can no longer be understood. */
const FORMAT = 1;

interface StoredRecord {
  readonly format: number;
  readonly boot: string;
  /** In this format, the lease has the key `mandate`. */
  readonly record: Omit<RunnerRecord, 'lease'> & { readonly mandate: LeaseRecord };
}

/** The clocks for translating times in a record. */
export interface RecordClocks {
  /** This process's own clock. */
  readonly now: () => Instant;
  /** Milliseconds since the host's boot. */
  readonly uptime: () => Duration;
  readonly boot: string;
}

/** The result of reading the record of an earlier process. */
export interface FoundRecord {
  /**
   * Undefined if there is nothing to continue from. A record marked `lost` replaces one that has disappeared or is
   * damaged.
   */
  readonly record: RunnerRecord | undefined;
  /** The locations of its services' scripts. */
  readonly places: readonly FolderEntry[];
  /** Why the stored record cannot be used. Empty if it can, or if there is no such file. */
  readonly objection: string;
}

export class RecordStore {
  readonly #directory: string;
  readonly #clocks: RecordClocks;
  /** The path of a marker file with the id of the boot in which a record was stored. */
  readonly #bootMarker: string;
  /** The text that this process has last stored. */
  #text: string | undefined;

  constructor(directory: string, clocks: RecordClocks) {
    this.#directory = directory;
    this.#clocks = clocks;
    this.#bootMarker = join(dirname(directory), `.${basename(directory)}.boot`);
  }

  /** Reads the record of an earlier process on this boot, with its times translated to this process's clock. */
  read(): FoundRecord {
    const none = (objection: string, lost: boolean): FoundRecord => ({
      record: lost ? LOST_RECORD : undefined,
      places: [],
      objection,
    });
    const path = join(this.#directory, FILE);
    try {
      const found: StoredRecord = JSON.parse(readFileSync(path, 'utf8'), decode);
      if (found.format !== FORMAT) throw new Error(`its format is not ${FORMAT}`);
      if (found.boot !== this.#clocks.boot) {
        return none(
          `${path} is from an earlier boot, so nothing listed in it is still running`,
          false,
        );
      }
      const { mandate: lease, ...rest } = found.record;
      return { ...this.#translate({ lease, ...rest }), objection: '' };
    } catch (error) {
      if (hasCode(error, 'ENOENT')) return none('', this.#wasHere ?? this.#mayHaveBeenHere);
      return none(`${path} is damaged: ${messageOf(error)}`, this.#wasHere ?? true);
    }
  }

  /** Stores a record. Throws if that fails; then nothing that depends on it may happen. */
  keep(record: RunnerRecord): void {
    if (this.#text === undefined) this.#writeBootMarker();
    const { boot, now, uptime } = this.#clocks;
    const stored = encodeRecord(shiftRecord(record, uptime() - now()));
    const text = JSON.stringify({ format: FORMAT, boot, record: stored });
    writeText(join(this.#directory, FILE), text);
    this.#text = text;
  }

  /** Stores the last record again if somebody has removed it. Returns whether that was necessary. */
  restore(): boolean {
    if (this.#text === undefined) return false;
    if (!existsSync(this.#bootMarker)) this.#writeBootMarker();
    return restoreText(join(this.#directory, FILE), this.#text);
  }

  /**
   * Adds the stored lease to a record, converts its times to this process's clock, and extracts the locations of its
   * scripts.
   */
  #translate(found: RunnerRecord): Pick<FoundRecord, 'record' | 'places'> {
    const { now, uptime } = this.#clocks;
    const renewed = withLease(found, readLease(this.#directory));
    // Records of commit f2c254d have no `demoteGrace`. No other host can have waited for less than the minimum.
    const { demoteGrace = DEMOTE_GRACE_MIN } = renewed.lease;
    const timed = { ...renewed, lease: { ...renewed.lease, demoteGrace } };
    const definitions: readonly Partial<FolderEntry>[] = found.services.map(
      ({ definition }) => definition,
    );
    return {
      // Both uptimes may be rounded down, so the lease end is set a little earlier than it may be.
      record: shiftRecord(timed, now() - uptime() - UPTIME_STEP),
      places: definitions.filter((entry): entry is FolderEntry => entry.place !== undefined),
    };
  }

  /**
   * Whether a koi-runner has stored a record since the host's boot. A small file next to the state directory
   * shows that, even if the directory was emptied. Undefined without such a file.
   */
  get #wasHere(): boolean | undefined {
    const boot = readText(this.#bootMarker);
    return boot === '' ? undefined : boot === this.#clocks.boot;
  }

  /**
   * Whether a koi-runner may have run although there is no marker file. That may have been removed with the record. The
   * koi-deadman of such a runner stays for as long as it has services to demote.
   */
  get #mayHaveBeenHere(): boolean {
    return !this.#canWriteBootMarker || findScripts('koi-deadman', this.#directory).length > 0;
  }

  /** Whether an earlier process could have created the marker file. Only then does its absence mean anything. */
  get #canWriteBootMarker(): boolean {
    try {
      accessSync(dirname(this.#bootMarker), constants.W_OK);
      return true;
    } catch {
      return false;
    }
  }

  /** Writes the marker file for this boot. */
  #writeBootMarker(): void {
    if (this.#wasHere === true) return;
    try {
      // Never through a symbolic link that another user has created.
      rmSync(this.#bootMarker, { force: true });
      writeFileSync(this.#bootMarker, this.#clocks.boot, { flag: 'wx', mode: STATE_FILE_MODE });
    } catch {
      // Without the file, a missing record counts as lost, which is safe.
    }
  }
}

/** The times in a record. Only they may be infinite, which JSON has no number for. */
const TIMES: ReadonlySet<string> = new Set([
  'leaseEnd',
  'maintenanceEnd',
  'killAt',
  'fenceAt',
  'since',
  'last',
  'forgetAt',
]);

/** Returns a record in its stored form. A replacer of JSON.stringify would be called for each field of each service. */
function encodeRecord({ lease, recovery, ...rest }: RunnerRecord): object {
  return { mandate: encodeTimes(lease), recovery: encodeTimes(recovery), ...rest };
}

/** Replaces infinite times by words. */
function encodeTimes(part: object): object {
  const words = new Map<unknown, string>([
    [NEVER, 'never'],
    [LONG_AGO, 'long ago'],
  ]);
  return Object.fromEntries(
    Object.entries(part).map(([key, value]) => [key, words.get(value) ?? value]),
  );
}

/** A reviver for JSON.parse that restores infinite times. Up to 0.3.0, some empty fields were stored as null. */
function decode(key: string, value: unknown): unknown {
  if (value === null) return undefined;
  if (typeof value !== 'string' || !TIMES.has(key)) return value;
  return value === 'never' ? Number.POSITIVE_INFINITY : Number.NEGATIVE_INFINITY;
}

/**
 * M6: returns the first log line of koi-runner, with its level: from which record it continues, or why it has none.
 * `now` is by the clock to which the times in the record were translated.
 */
export function describeFoundRecord(
  { record, objection }: Pick<FoundRecord, 'record' | 'objection'>,
  directory: string,
  now: Instant,
): { readonly level: 'info' | 'warn'; readonly text: string } {
  if (record !== undefined && record.lost === undefined) {
    const services = record.services.map(({ definition, state }) => `${definition.name} ${state}`);
    const they = services.join(', ') || 'no services';
    const lease = describeLease(record.lease, now);
    return {
      level: 'info',
      text: `resuming from the state of an earlier process: ${they}; ${lease}`,
    };
  }
  const none = objection || `there is no record of an earlier process in ${directory}`;
  const then =
    record === undefined
      ? ': the status scripts will show which services are running'
      : ', but koi-runner may have run since this host booted: ' +
        'services without a clear status will be demoted before they are started';
  const isExpected = record === undefined && objection === '';
  return { level: isExpected ? 'info' : 'warn', text: `${none}${then}` };
}

function describeLease({ epoch, released, leaseEnd }: LeaseRecord, now: Instant): string {
  if (epoch === 0) return 'it never held a lease';
  if (epoch <= released) return `epoch ${epoch} was released`;
  const left = leaseEnd - now;
  return left > 0
    ? `the lease of epoch ${epoch} is valid for another ${describeDuration(left)}`
    : `the lease of epoch ${epoch} ended ${describeDuration(-left)} ago`;
}
