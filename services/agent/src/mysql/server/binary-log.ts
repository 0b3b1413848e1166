// Reads the transactions in binary logs and relay logs. The servers' own tools print them as text, which changes bytes.
import { existsSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { isHarmless } from '../core/harmless-statements.ts';
import type { SessionStatement } from '../core/lost-table.ts';
import { type Gtid, gtidText } from '../core/mariadb-gtids.ts';

const MAGIC = 0xfe_62_69_6e;
const HEADER_BYTES = 19;
const CHECKSUM_BYTES = 4;
const CHUNK_BYTES = 256 * 1024;

/** The types of events. */
const QUERY = 2;
const COMMIT = 16;
const MYSQL_GTID = 33;
const MYSQL_NO_GTID = 34;
const XA_PREPARE = 38;
const MYSQL_TAGGED_GTID = 42;
const MARIADB_GTID = 162;
const ENCRYPTION = 164;
const COMPRESSED_QUERY = 165;

/** Stop, rotate, format, earlier GTIDs, and checkpoint: they are about the log itself, and may lack a checksum. */
const ABOUT_THE_LOG = [3, 4, 15, 35, 161, 163];

/** The types of events with the values of counters, of `RAND()` and of variables for the next statement. */
const ABOUT_A_STATEMENT = [5, 13, 14];

/** The flag of a statement that depends on its session, as by a temporary table. */
const OF_ITS_SESSION = 4;

/** The log is encrypted, damaged or gone. */
export class Unreadable extends Error {}

export interface LoggedTransaction {
  readonly file: string;
  readonly offset: number;
  /** In MySQL the domain is 0, and the writer is the `server_id`. */
  readonly gtid: Gtid;
  /** If a read-only server has written it: whether it may have changed lasting data. */
  readonly mayChangeData: boolean;
}

/** The part of the logs to read. */
export interface Selection {
  /** The offset of an event in the first file. */
  readonly from?: number | undefined;
  /** Only the events with this `server_id`. The others are skipped unchecked, which is much faster. */
  readonly writer?: number | undefined;
}

interface LogEvent {
  readonly offset: number;
  readonly type: number;
  readonly writer: number;
  readonly flags: number;
  readonly body: Buffer;
}

/**
 * Yields a log file's events after verifying their checksums, except for events about the log itself. Ends silently if
 * the file ends within an event, as after a crash.
 */
async function* eventsIn(file: string, only: Selection = {}): AsyncGenerator<LogEvent> {
  if (!existsSync(file)) throw new Unreadable(`${file} no longer exists`);
  await using handle = await open(file);
  const { size } = await handle.stat();
  let [chunk, start] = [Buffer.alloc(0), 0];
  const load = async (offset: number, length: number) => {
    [chunk, start] = [Buffer.alloc(Math.min(Math.max(length, CHUNK_BYTES), size - offset)), offset];
    await handle.read(chunk, 0, chunk.length, offset);
  };
  await load(0, 4);
  if (size >= 4 && chunk.readUInt32BE() !== MAGIC)
    throw new Unreadable(`${file} is encrypted or damaged`);
  for (let offset = only.from || 4, length = 0; offset + HEADER_BYTES <= size; offset += length) {
    if (offset + HEADER_BYTES > start + chunk.length) await load(offset, HEADER_BYTES);
    const type = chunk.readUInt8(offset - start + 4);
    const writer = chunk.readUInt32LE(offset - start + 5);
    length = chunk.readUInt32LE(offset - start + 9);
    if (length < HEADER_BYTES) throw new Unreadable(`${file} is damaged at byte ${offset}`);
    if (offset + length > size) return;
    if (type === ENCRYPTION) throw new Unreadable(`${file} is encrypted`);
    // The first checksum shows that an event begins at `from`.
    const isSkipped = writer !== (only.writer ?? writer) && offset !== only.from;
    if (isSkipped || ABOUT_THE_LOG.includes(type)) continue;
    if (offset + length > start + chunk.length) await load(offset, length);
    const end = offset - start + length - CHECKSUM_BYTES;
    const event = chunk.subarray(offset - start, end);
    if (crc32(event) !== chunk.readUInt32LE(end))
      throw new Unreadable(`${file} is damaged at byte ${offset}`);
    const flags = event.readUInt16LE(17);
    yield { offset, type, writer, flags, body: event.subarray(HEADER_BYTES) };
  }
}

/** Returns the SQL of a query event, truncated if it is long, or undefined for any other event. */
function statementIn({ type, body }: LogEvent): string | undefined {
  if (type !== QUERY) return undefined;
  // Before it are 13 bytes, the session's variables, and the database with a zero.
  return body.toString('utf8', 13 + body.readUInt16LE(11) + body.readUInt8(8) + 1, 4_000);
}

function isHarmlessEvent({ type, flags }: LogEvent, statement: string | undefined): boolean {
  if (statement === undefined) return type === COMMIT || ABOUT_A_STATEMENT.includes(type);
  return isHarmless(statement, (flags & OF_ITS_SESSION) !== 0);
}

function gtidIn({ type, writer, body }: LogEvent): Gtid | undefined {
  if (type === MARIADB_GTID)
    return { domain: body.readUInt32LE(8), writer, number: body.readBigUInt64LE(0) };
  return type === MYSQL_GTID ? { domain: 0, writer, number: body.readBigUInt64LE(17) } : undefined;
}

/** The most events that `sessionStatementsIn` reads, since a status waits for that search. */
const SEARCHED_EVENTS_MAX = 20_000;

/**
 * Returns the statements in a log file that depend on their session, as by a temporary table, from the transaction at
 * the byte offset `from` on. Empty if that transaction has none. Rejects with `Unreadable` if the log cannot be read.
 */
export async function sessionStatementsIn(
  file: string,
  from: number,
): Promise<readonly SessionStatement[]> {
  const found: SessionStatement[] = [];
  let [events, transactions] = [0, 0];
  for await (const event of eventsIn(file, { from })) {
    events += 1;
    if (gtidIn(event) !== undefined) transactions += 1;
    if (events > SEARCHED_EVENTS_MAX || (transactions > 1 && found.length === 0)) break;
    const text = event.flags & OF_ITS_SESSION ? statementIn(event) : undefined;
    if (text !== undefined) found.push({ connection: event.body.readUInt32LE(0), text });
  }
  return found;
}

/**
 * Yields, as text, the GTID of each transaction that begins in these binary or relay logs. Rejects with `Unreadable` if
 * a log cannot be read, or has a transaction with a tagged GTID or with none.
 */
export async function* gtidsIn(files: readonly string[]): AsyncGenerator<string> {
  for (const file of files) {
    for await (const event of eventsIn(file)) {
      if (event.type === MYSQL_TAGGED_GTID) throw new Unreadable(`${file} has GTIDs with tags`);
      if (event.type === MYSQL_NO_GTID)
        throw new Unreadable(`${file} has transactions without GTIDs`);
      const gtid = gtidIn(event);
      if (gtid === undefined) continue;
      if (event.type === MARIADB_GTID) yield gtidText(gtid);
      else yield `${uuidIn(event.body.subarray(1, 17))}:${gtid.number}`;
    }
  }
}

function uuidIn(bytes: Buffer): string {
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

/**
 * Yields the complete transactions in these binary or relay logs, in order. Rejects with `Unreadable` when it gets to a
 * part that it cannot read.
 */
export async function* transactionsIn(
  files: readonly string[],
  { from, writer }: Selection = {},
): AsyncGenerator<LoggedTransaction> {
  let begun: Omit<LoggedTransaction, 'mayChangeData'> | undefined;
  let mayChangeData = false;
  /** A reader's changes of a temporary table are logged only in a group that ends with a rollback. */
  let mayChangeIfCommitted = false;
  /** Whether it ends with a commit, and not with its only statement. */
  let isGroup = false;
  for (const file of files) {
    for await (const event of eventsIn(file, {
      writer,
      from: file === files[0] ? from : undefined,
    })) {
      const gtid = gtidIn(event);
      if (gtid !== undefined) {
        begun = { file, offset: event.offset, gtid };
        [mayChangeData, mayChangeIfCommitted] = [false, false];
        isGroup = event.type === MARIADB_GTID && (event.body.readUInt8(12) & 1) === 0;
        continue;
      }
      if (begun === undefined) continue;
      const statement = statementIn(event);
      if (!isHarmlessEvent(event, statement)) {
        if (statement !== undefined && event.flags & OF_ITS_SESSION) mayChangeIfCommitted = true;
        else mayChangeData = true;
      }
      isGroup ||= /^(BEGIN$|XA START)/.test(statement ?? '');
      const isEnd = isGroup
        ? [COMMIT, XA_PREPARE].includes(event.type) ||
          statement === 'COMMIT' ||
          statement === 'ROLLBACK'
        : [QUERY, COMPRESSED_QUERY].includes(event.type);
      if (!isEnd) continue;
      mayChangeData ||= mayChangeIfCommitted && statement !== 'ROLLBACK';
      yield { ...begun, mayChangeData };
      begun = undefined;
    }
  }
}

/**
 * Yields the complete transactions at the start and the end of a series of logs. It reads to the end of the file in
 * which `hasFound` becomes true, and then skips to the last file that has any transaction.
 */
export async function* transactionsAtEnds(
  files: readonly string[],
  hasFound: () => boolean,
): AsyncGenerator<LoggedTransaction> {
  let [next, file] = [files.length, ''];
  for await (const transaction of transactionsIn(files)) {
    const isEnough = transaction.file !== file && hasFound();
    file = transaction.file;
    if (isEnough) {
      next = files.indexOf(file);
      break;
    }
    yield transaction;
  }
  for (let from = files.length - 1, hasAny = false; from >= next && !hasAny; from -= 1) {
    for await (const transaction of transactionsIn(files.slice(from))) {
      hasAny = true;
      yield transaction;
    }
  }
}
