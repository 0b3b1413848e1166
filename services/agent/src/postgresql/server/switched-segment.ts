// A primary fills a segment with zeros behind a WAL switch. A standby that has not received them all has the old
// bytes of a recycled file there. No replay reads those, but an archive refuses a second copy that differs.
import { createHash } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import { copyFile, type FileHandle, open, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { syncPath } from '@koi/lib/base/files';
import { SEGMENT_NAME, segmentNumber } from '../core/wal-names.ts';
import { FIRST_HEADER_BYTES, isPageAt, pageBytesIn, SwitchSearch } from '../core/wal-pages.ts';

const CHUNK_BYTES = 1 << 16;

async function withFile<Value>(
  path: string,
  flags: string,
  use: (file: FileHandle, size: number) => Promise<Value>,
): Promise<Value> {
  const file = await open(path, flags);
  try {
    return await use(file, (await file.stat()).size);
  } finally {
    await file.close();
  }
}

/** Returns where the switch record ends in a copy of the complete segment `name`. Undefined if it has none. */
async function endOfSwitch(path: string, name: string): Promise<number | undefined> {
  if (!SEGMENT_NAME.test(name)) return undefined;
  return await withFile(path, 'r', async (file, size) => {
    const read = async (at: number, bytes: number) =>
      (await file.read(new DataView(new ArrayBuffer(bytes)), 0, bytes, at)).buffer;
    const pageBytes = pageBytesIn(await read(0, FIRST_HEADER_BYTES), size);
    if (pageBytes === undefined) return undefined;
    const start = segmentNumber(name, BigInt(size)) * BigInt(size);
    const pageAt = async (at: number) => {
      const page = await read(at, pageBytes);
      return isPageAt(page, start + BigInt(at)) ? page : undefined;
    };
    // Most segments of a large backlog are full.
    const first = (await pageAt(size - pageBytes)) ? size - 2 * pageBytes : 0;
    const search = new SwitchSearch();
    for (let at = first; at < size; at += pageBytes) {
      const page = await pageAt(at);
      if (page === undefined) break;
      const end = search.endIn(page, at === 0);
      if (end !== undefined) return at + end;
    }
    return undefined;
  });
}

/** Returns a checksum of a copy of the WAL file `name`, without the bytes behind a switch record. */
export async function digestOfRecords(path: string, name: string): Promise<string> {
  const end = (await endOfSwitch(path, name)) ?? Number.POSITIVE_INFINITY;
  const hash = createHash('sha256');
  for await (const bytes of createReadStream(path, { end: end - 1 })) hash.update(bytes);
  return hash.digest('hex');
}

async function hasOnlyZerosFrom(path: string, start: number): Promise<boolean> {
  const zeros = Buffer.alloc(CHUNK_BYTES);
  for await (const bytes of createReadStream(path, { start, highWaterMark: CHUNK_BYTES }))
    if (!zeros.subarray(0, bytes.length).equals(bytes)) return false;
  return true;
}

/**
 * Gives a complete segment the zeros behind its switch record, and resolves with whether any were missing. It
 * replaces the file by a copy: the server may recycle the file itself at any moment, and write new WAL into it.
 */
export async function padSegment(path: string): Promise<boolean> {
  const end = await endOfSwitch(path, basename(path));
  if (end === undefined || (await hasOnlyZerosFrom(path, end))) return false;
  const draft = join(dirname(path), 'koi.compared');
  try {
    await copyFile(path, draft);
    await withFile(draft, 'r+', async (file, size) => {
      // A hole would need room when the server reuses the file.
      const zeros = Buffer.alloc(CHUNK_BYTES);
      for (let at = end; at < size;)
        at += (await file.write(zeros, 0, Math.min(CHUNK_BYTES, size - at), at)).bytesWritten;
      await file.sync();
    });
    if (!existsSync(path)) return false;
    await rename(draft, path);
    await syncPath(dirname(path));
    return true;
  } finally {
    await rm(draft, { force: true });
  }
}
