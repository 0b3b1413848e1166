// Reads files for calls, from disks that may hang. koi-runner must not wait for such a disk, or all services of the
// host would lose their leases. So a thread looks at the file first, and a call that has waited too long for that gets
// the last reading.
import type { BigIntStats } from 'node:fs';
import { stat } from 'node:fs/promises';
import type { Duration } from '@koi/lib/base/time';

const DISK_WAIT_MAX: Duration = 1_000;

/** Called when the file's disk has just answered. `status` is undefined if there is no such file. */
type Reader<Value> = (
  path: string,
  status: BigIntStats | undefined,
  last: Value | undefined,
) => Value | Promise<Value>;

export class FileReadings<Value> {
  readonly #read: Reader<Value>;
  readonly #last = new Map<string, Value>();
  /** A file has one reading at a time, so that it can block only one thread. */
  readonly #running = new Map<string, Promise<Value>>();

  constructor(read: Reader<Value>) {
    this.#read = read;
  }

  /**
   * Returns the reader's value for a file, or the previous one if the disk does not answer in time. Rejects if the
   * reader does.
   */
  async of(path: string): Promise<Value> {
    const reading = this.#running.get(path) ?? this.#start(path);
    const last = this.#last.get(path);
    if (last === undefined) return await reading;
    const late = Promise.withResolvers<Value>();
    const timer = setTimeout(late.resolve, DISK_WAIT_MAX, last);
    return await Promise.race([reading, late.promise]).finally(() => clearTimeout(timer));
  }

  #start(path: string): Promise<Value> {
    const reading = this.#readNow(path).finally(() => this.#running.delete(path));
    this.#running.set(path, reading);
    return reading;
  }

  async #readNow(path: string): Promise<Value> {
    const status = await stat(path, { bigint: true }).catch(() => undefined);
    const value = await this.#read(path, status, this.#last.get(path));
    this.#last.set(path, value);
    return value;
  }
}
