// Tests which bytes of a WAL segment koi takes for the remains of a recycled file.
import { linkSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { segmentName } from '../core/wal-names.ts';
import { digestOfRecords, padSegment } from './switched-segment.ts';

const BYTES = 1 << 20;
const NUMBER = 5_000;
const NAME = segmentName(1, BigInt(NUMBER), BigInt(BYTES));

const SWITCH = Buffer.from(`18${'00'.repeat(15)}40000000aabbccdd`, 'hex');

/** A record whose data look like switch records. */
function record(bytes: number): Buffer {
  const filled = Buffer.alloc(bytes, SWITCH);
  filled.writeUInt32LE(bytes);
  return filled;
}

/** A segment as its primary has written it. The first record has `before` bytes in the segment before. */
function segmentOf(page: number, records: readonly Buffer[], before = 0, number = NUMBER) {
  const bytes = Buffer.alloc(BYTES);
  bytes.writeUInt32LE(BYTES, 32);
  bytes.writeUInt32LE(page, 36);
  let end = 0;
  for (const [index, one] of records.entries())
    for (let done = index === 0 ? before : 0; done < one.length && end < BYTES; done += 8) {
      if (end % page === 0) {
        bytes.writeBigUInt64LE(BigInt(number * BYTES + end), end + 8);
        bytes.writeUInt32LE(done === 0 ? 0 : one.length - done, end + 16);
        end += end === 0 ? 40 : 24;
      }
      one.copy(bytes, end, done, done + 8);
      end += 8;
    }
  return { bytes, end };
}

/** The file of a standby that has received the segment only up to `end`. */
function received(page: number, bytes: Buffer, end: number): Buffer {
  const recycled = segmentOf(page, [record(BYTES)], 0, NUMBER - 3).bytes;
  return Buffer.concat([bytes.subarray(0, end), recycled.subarray(end)]);
}

function fileWith(t: ExecutionContext, bytes: Buffer): string {
  const directory = mkdtempSync(join(tmpdir(), 'koi-segment-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, NAME), bytes);
  return join(directory, NAME);
}

for (const page of [4_096, 8_192, 65_536]) {
  const places = {
    'within a page': () => segmentOf(page, [record(3 * page + 5), record(50), SWITCH]),
    'at the end of a page': () => segmentOf(page, [record(page - 64), SWITCH]),
    'across two pages': () => segmentOf(page, [record(page - 48), SWITCH]),
    'across two segments': () => segmentOf(page, [SWITCH], 16),
    'in the last page': () => segmentOf(page, [record((BYTES / page) * (page - 24) - 999), SWITCH]),
  };
  for (const [place, make] of Object.entries(places))
    test(`a segment with pages of ${page} bytes and a switch ${place} becomes the primary's`, async (t) => {
      const { bytes, end } = make();
      const stale = received(page, bytes, end + 100);
      const path = fileWith(t, stale);
      linkSync(path, `${path}.recycled`);
      const digest = await digestOfRecords(path, NAME);
      t.true(await padSegment(path));
      t.true(bytes.equals(readFileSync(path)));
      t.true(stale.equals(readFileSync(`${path}.recycled`)));
      t.is(await digestOfRecords(path, NAME), digest);
      t.false(await padSegment(path));
    });
}

test('a segment without a proven switch keeps all its bytes, and equals no switched one', async (t) => {
  const page = 8_192;
  const switched = segmentOf(page, [record(2 * page), SWITCH]);
  const digest = await digestOfRecords(fileWith(t, switched.bytes), NAME);
  const others = {
    full: segmentOf(page, [record(48), record(BYTES)]).bytes,
    'with the end of a record that looks like a switch': segmentOf(
      page,
      [record(48), record(72)],
      40,
    ).bytes,
    unfinished: received(page, switched.bytes, page),
    'of another position': received(page, segmentOf(page, [SWITCH], 0, 7).bytes, page),
    truncated: switched.bytes.subarray(0, BYTES / 2),
    empty: Buffer.alloc(0),
  };
  for (const [title, bytes] of Object.entries(others)) {
    const path = fileWith(t, bytes);
    t.false(await padSegment(path), title);
    t.not(await digestOfRecords(path, NAME), digest, title);
  }
});
