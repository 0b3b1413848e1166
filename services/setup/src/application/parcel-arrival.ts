// Receives a parcel into a directory of root, and checks each file. A broken transfer therefore changes nothing.
import { createHash } from 'node:crypto';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { ParcelHead } from '@koi/lib/installation/installation-request';
import { shownPath } from '@koi/lib/installation/manifest';
import { shortDigest } from '@koi/lib/installation/survey';
import { refused } from '@koi/lib/terminal/command-failure';
import { parseMessage } from '@koi/lib/terminal/json-message';

const NEWLINE = 10;

/** Reads a stream in pieces of chosen lengths. */
class PieceReader {
  readonly #blocks: AsyncIterator<Buffer>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(input: AsyncIterable<Buffer>) {
    this.#blocks = input[Symbol.asyncIterator]();
  }

  /** Returns the next bytes, as many as `lengthIn` chooses from those that have arrived. Throws at the end. */
  async next(lengthIn: (arrived: Buffer) => number): Promise<Buffer> {
    if (this.#rest.length === 0) {
      const { done, value } = await this.#blocks.next();
      if (done)
        throw refused("the transfer of the master's files was incomplete, so nothing was changed");
      this.#rest = value;
    }
    const piece = this.#rest.subarray(0, lengthIn(this.#rest));
    this.#rest = this.#rest.subarray(piece.length);
    return piece;
  }
}

export interface ArrivedParcel extends ParcelHead {
  /** Where each file has arrived, by its path. */
  readonly arrived: ReadonlyMap<string, string>;
}

export async function receiveParcel(
  input: AsyncIterable<Buffer>,
  directory: string,
): Promise<ArrivedParcel> {
  const reader = new PieceReader(input);
  const pieces: Buffer[] = [];
  while (pieces.at(-1)?.at(-1) !== NEWLINE)
    pieces.push(await reader.next((bytes) => bytes.indexOf(NEWLINE) + 1 || bytes.length));
  const head = parseMessage(ParcelHead, Buffer.concat(pieces).toString(), "the master's files");
  const arrived = new Map<string, string>();
  for (const { path, content } of head.written.filter(({ kind }) => kind === 'file')) {
    const place = join(directory, `${arrived.size}`);
    await using file = await open(place, 'wx', 0o600);
    const sum = createHash('sha256');
    for (let left = head.sizes[arrived.size] ?? 0; left > 0; ) {
      const piece = await reader.next(() => left);
      sum.update(piece);
      await file.writeFile(piece);
      left -= piece.length;
    }
    if (shortDigest(sum) !== content)
      throw refused(
        `${shownPath(path)} changed on the master during the copy, so nothing was changed`,
      );
    arrived.set(path, place);
  }
  return { ...head, arrived };
}
