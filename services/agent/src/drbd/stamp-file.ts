// V4: reads and writes the stamp, a counter that shows how recent a disk is. The master writes it to a file on the
// volume, and each host reads that file's block directly from its own disk.
import { constants } from 'node:fs';
import { type FileHandle, mkdir, open, stat } from 'node:fs/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import { ignoring } from '@koi/lib/base/files';
import type { Duration, Instant } from '@koi/lib/base/time';
import { BLOCK_BYTES } from '@koi/lib/services/drbd-volume';
import { outputOf } from '../io/programs.ts';
import { now, waitAtMost } from '../io/waiting.ts';
import type { Stamp } from './core/invitation.ts';
import type { StampFacts } from './core/snapshot.ts';

const NO_STAMP: Stamp = { epoch: 0, count: 0 };

const { O_CREAT, O_DIRECT, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_RDWR } = constants;

/** Node's type declarations do not have the second parameter yet. */
const allocateAligned: (size: number, alignment: number) => Buffer = Buffer.allocUnsafeSlow;

/**
 * Reads a block directly from a device, since the page cache does not see DRBD's writes. It also flushes the disk's
 * cache, so the block that it returns will survive a power cut.
 */
export async function readBlock(path: string, block: number): Promise<Buffer> {
  await using device = await open(path, O_RDONLY | O_DIRECT);
  const memory = allocateAligned(BLOCK_BYTES, BLOCK_BYTES);
  const { bytesRead } = await device.read(memory, 0, BLOCK_BYTES, block * BLOCK_BYTES);
  await device.datasync();
  return memory.subarray(0, bytesRead);
}

export interface StampPlace {
  readonly volume: string;
  readonly device: string;
  readonly directory: string;
  readonly minor: number;
}

export class StampFile {
  readonly #place: StampPlace;
  readonly #log: (text: string) => void;
  #last: Stamp | undefined;
  /** The highest stamp that this process has written since the volume was mounted. */
  #written = NO_STAMP;
  #block: number | undefined;
  #failure: string | undefined;
  #readFailure: string | undefined;
  #reading: { readonly since: Instant; readonly done: Promise<void> } | undefined;
  #writing: Promise<void> | undefined;
  /** Incremented by `forget`, so that the results of reads and writes that began before are ignored. */
  #round = 0;

  constructor(place: StampPlace, log: (text: string) => void) {
    this.#place = place;
    this.#log = log;
  }

  get facts(): StampFacts {
    return {
      last: this.#last,
      readPendingFor: now() - (this.#reading?.since ?? now()),
      block: this.#block,
      isWriting: this.#writing !== undefined,
      failure: this.#failure,
      readFailure: this.#readFailure,
    };
  }

  /** Forgets what is known about the stamp. Call this when the disk or its role changes. */
  forget(): void {
    this.#round += 1;
    [this.#last, this.#block, this.#failure] = [undefined, undefined, undefined];
    this.#written = NO_STAMP;
  }

  /**
   * Reads the stamp from this host's disk, and waits no longer than `limit`. `known` is the block in which the stamp
   * was last seen.
   */
  async read(known: number | undefined, limit: Duration): Promise<void> {
    this.#reading ??= {
      since: now(),
      done: this.#read(this.#block ?? known).finally(() => {
        this.#reading = undefined;
      }),
    };
    await waitAtMost(limit, this.#reading.done, (error) => this.#log(messageOf(error)));
  }

  /** Finds the block of the stamp on the mounted volume. If its file is gone, it is written anew. */
  find(epoch: number): Promise<void> {
    return this.#write(async () => {
      await mkdir(this.#folder, { recursive: true, mode: 0o700 });
      await using file = await this.#open(O_CREAT);
      const found = this.#stampIn(await file.readFile());
      if (found === NO_STAMP) await this.#store(file, epoch, this.#count);
      else this.#written = found;
      const extents = await outputOf('filefrag', [
        '-e',
        '-s',
        `/proc/${process.pid}/fd/${file.fd}`,
      ]);
      const block = /^ *0: +0\.\. *0: +(\d+)\.\./m.exec(extents)?.[1];
      if (block === undefined) throw new Error(`filefrag found no block: ${extents.trim()}`);
      return Number(block);
    });
  }

  /** Increments the stamp, and checks that its file still occupies the same block. */
  raise(epoch: number): Promise<void> {
    return this.#write(async () => {
      const block = this.#block ?? 0;
      await using file = await this.#open(0).catch(ignoring(['ENOENT']));
      if (file === undefined) return undefined;
      await this.#store(file, epoch, this.#count + 1);
      // Somebody may have replaced or moved the file, as a restore or e4defrag does.
      const found = this.#stampIn(await readBlock(this.#place.device, block));
      return found.count === this.#written.count ? block : undefined;
    });
  }

  /** Resolves when no write is under way, or after `limit`. */
  async settle(limit: Duration): Promise<void> {
    await waitAtMost(limit, this.#writing ?? Promise.resolve(), () => {});
  }

  get #count(): number {
    return Math.max(this.#written.count, this.#last?.count ?? 0);
  }

  get #folder(): string {
    return `${this.#place.directory}/lost+found`;
  }

  async #read(block: number | undefined): Promise<void> {
    const round = this.#round;
    const data = await readBlock(this.#place.device, block ?? 0).catch(messageOf);
    if (round !== this.#round) return;
    this.#readFailure = typeof data === 'string' ? data : undefined;
    if (typeof data === 'string') return;
    const found = this.#stampIn(data);
    if (found.count >= this.#written.count) this.#last = found;
  }

  /**
   * Runs `work`, which returns the stamp's block, unless another write is under way. A write hangs while the volume is
   * frozen, so this waits only briefly.
   */
  #write(work: () => Promise<number | undefined>): Promise<void> {
    const round = this.#round;
    const note = (block: number | undefined, failure?: string) => {
      if (round === this.#round) [this.#block, this.#failure] = [block, failure];
    };
    this.#writing ??= work()
      .then(note, (error) => note(this.#block, messageOf(error)))
      .finally(() => {
        this.#writing = undefined;
      });
    return this.settle(200);
  }

  /**
   * Opens the stamp's file, and makes sure that it is an ordinary file on the volume. The application may own the
   * directory, and could redirect the path.
   */
  async #open(flags: number): Promise<FileHandle> {
    const { rdev } = await stat(`/dev/drbd${this.#place.minor}`);
    await using folder = await open(this.#folder, O_RDONLY | O_NOFOLLOW | constants.O_DIRECTORY);
    if ((await folder.stat()).dev !== rdev) throw new Error(`${this.#folder} is not on the volume`);
    const path = `/proc/self/fd/${folder.fd}/koi-stamp`;
    const file = await open(path, O_RDWR | O_NOFOLLOW | O_NONBLOCK | flags, 0o600);
    const status = await file.stat();
    if (status.isFile() && status.nlink === 1 && [0, BLOCK_BYTES].includes(status.size))
      return file;
    await file.close();
    throw new Error(`${this.#folder}/koi-stamp is not koi's file: remove it`);
  }

  async #store(file: FileHandle, epoch: number, count: number): Promise<void> {
    const text = `koi stamp ${this.#place.volume} ${epoch} ${count}\n`;
    await file.write(text.padEnd(BLOCK_BYTES, '\n'), 0);
    await file.datasync();
    this.#written = { epoch, count };
  }

  #stampIn(data: Buffer): Stamp {
    const [, volume, epoch, count] =
      /^koi stamp (\S+) (\d{1,15}) (\d{1,15})\n/.exec(data.toString('latin1', 0, 128)) ?? [];
    return volume === this.#place.volume
      ? { epoch: Number(epoch), count: Number(count) }
      : NO_STAMP;
  }
}
