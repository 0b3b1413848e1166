// C3: stores everything that an elector must remember after a restart, in one file. A new record is written to
// a second file, synced, and renamed over the first, then the directory is synced. So after a crash either the
// old or the new record is there, complete. The first line has a checksum of the rest, and a file that does not
// match it is refused.
import { createHash } from 'node:crypto';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { create, fromJsonString, toJsonString } from '@bufbuild/protobuf';
import { ElectorRecordSchema } from '@koi/gen/koi/election/v1/charter_pb';
import { hasCode, isTemporary, messageOf } from '@koi/lib/base/caught-error';
import { syncPath } from '@koi/lib/base/files';
import { replaceFile } from '@koi/lib/base/replace-file';
import type { Duration } from '@koi/lib/base/time';
import { StartRefusal } from '@koi/lib/daemon/daemon';
import type { ElectorRecord } from '../core/facts/effect.ts';
import type { Input } from '../core/facts/input.ts';
import { recordCodec } from './wire/wire-charter.ts';

export const RECORD_FILE = 'elector-record';

const TEMPORARY_FILE = 'elector-record.new';
const FILE_MODE = 0o600;

/** The format number in the first line of the file. */
const FORMAT = 1;

/** The format number while the charter has service groups. */
const GROUPS_FORMAT = 2;

const EMPTY: ElectorRecord = { grantedTerm: 0, grantedTo: undefined, charter: undefined };

/** The file cannot be trusted. The elector must not vote until an administrator has looked at it. */
export class DamagedRecordError extends StartRefusal {
  constructor(file: string, what: string, cause?: unknown) {
    super(
      `${file} is damaged: ${what}. This elector will not start, because it may have forgotten a vote. ` +
        'If the other electors have a leader, move the file away, and this elector will get the ' +
        "cluster's state from that leader. If a majority of the electors have lost their state, and only then, " +
        'stop all electors, and copy the state directory from an intact one to the others',
      cause === undefined ? undefined : { cause },
    );
    this.name = 'DamagedRecordError';
  }
}

/**
 * Reads the elector's stored vote and charter from its state directory, and removes a half-written draft. Returns an
 * empty record if there is no file. Throws a `DamagedRecordError` if the file cannot be trusted.
 */
export async function readRecord(directory: string): Promise<ElectorRecord> {
  const file = join(directory, RECORD_FILE);
  // No other elector has relied on a half-written record.
  await rm(join(directory, TEMPORARY_FILE), { force: true });
  // The last process may have been killed between its rename and its sync, and this one relies on it.
  await syncPath(directory);
  try {
    return decodeRecord(await readFile(file, 'utf8'), file);
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return EMPTY;
    // If the file itself is intact, the message must not advise to move it away.
    if (error instanceof DamagedRecordError || isTemporary(error)) throw error;
    throw new DamagedRecordError(file, 'it cannot be read', error);
  }
}

/** Writes records without blocking the event loop. If several wait, only the newest is written. */
export class RecordFile {
  readonly #directory: string;
  /** Called after each write, in order. */
  readonly #feed: (input: Input) => void;
  /** Called with the duration of each write that has succeeded. */
  readonly #onWritten: (took: Duration) => void;
  #waiting: { readonly number: number; readonly record: ElectorRecord } | undefined;
  #writing = false;

  constructor(
    directory: string,
    feed: (input: Input) => void,
    onWritten = (_took: Duration) => {},
  ) {
    this.#onWritten = onWritten;
    this.#directory = directory;
    this.#feed = feed;
  }

  /**
   * Writes a record as soon as possible. It replaces one that still waits, because a newer record contains
   * everything.
   */
  persist(number: number, record: ElectorRecord): void {
    this.#waiting = { number, record };
    if (!this.#writing) void this.#write();
  }

  async #write(): Promise<void> {
    this.#writing = true;
    while (this.#waiting !== undefined) {
      const { number, record } = this.#waiting;
      this.#waiting = undefined;
      const startedAt = performance.now();
      await writeRecord(this.#directory, record).then(
        () => {
          this.#onWritten(performance.now() - startedAt);
          this.#feed({ kind: 'persisted', number });
        },
        (error) => this.#feed({ kind: 'persist-failed', number, reason: messageOf(error) }),
      );
    }
    this.#writing = false;
  }
}

/** Replaces the elector's record in its state directory, atomically and durably. */
export async function writeRecord(directory: string, record: ElectorRecord): Promise<void> {
  const draft = join(directory, TEMPORARY_FILE);
  await replaceFile(join(directory, RECORD_FILE), encodeRecord(record), { mode: FILE_MODE, draft });
}

function formatOf({ charter }: ElectorRecord): number {
  return charter?.groups === undefined ? FORMAT : GROUPS_FORMAT;
}

/** Returns the content of the record file: a header with the format and checksum, then the record as JSON. */
export function encodeRecord(record: ElectorRecord): string {
  const body = `${toJsonString(ElectorRecordSchema, create(ElectorRecordSchema, recordCodec.toWire(record)))}\n`;
  return `koi-elector-record ${formatOf(record)} sha256 ${checksum(body)}\n${body}`;
}

/**
 * Parses the content of a record file. Throws a `DamagedRecordError` that names `file` if the header, checksum or
 * content is invalid.
 */
export function decodeRecord(text: string, file: string): ElectorRecord {
  const header = /^koi-elector-record (\d+) sha256 ([0-9a-f]{64})\n/.exec(text);
  if (header === null) {
    throw new DamagedRecordError(file, 'its first line is not the header of a record');
  }
  const [line, format] = header;
  if (Number(format) > GROUPS_FORMAT) {
    throw new DamagedRecordError(
      file,
      `its format is ${format}, which this version of koi does not know`,
    );
  }
  const body = text.slice(line.length);
  if (checksum(body) !== header[2]) {
    throw new DamagedRecordError(file, 'its content does not match its checksum');
  }
  let record: ElectorRecord;
  try {
    // Unknown fields of a later version are ignored, as in messages. A field that must not be ignored comes
    // with a new format number.
    const options = { ignoreUnknownFields: true };
    record = recordCodec.fromWire(fromJsonString(ElectorRecordSchema, body, options));
  } catch (error) {
    throw new DamagedRecordError(file, 'its content is not a record', error);
  }
  if (format === `${formatOf(record)}`) return record;
  throw new DamagedRecordError(
    file,
    `its header says format ${format}, but its content is in a different format`,
  );
}

function checksum(body: string): string {
  return createHash('sha256').update(body).digest('hex');
}
