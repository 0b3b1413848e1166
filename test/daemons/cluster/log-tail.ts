// Reads new lines of a cluster's script log, so that a long test need not read the whole log again.

import { closeSync, openSync, readSync } from 'node:fs';
import type { Duration } from '@koi/lib/base/time';
import { ignoreTimeout, until } from '@koi/lib/base/until.fixture';
import { type LogLine, readPromotionLog } from './promotion-log.ts';

/** A line may never come, and the caller then continues without it. */
const LINE_MAX: Duration = 20_000;
const chunk = 65_536;

/** The lines of a log so far, without those of `status`. */
export class LogTail {
  readonly lines: LogLine[] = [];
  readonly #file: number;
  #offset = 0;
  #rest = '';

  constructor(file: string) {
    this.#file = openSync(file, 'r');
  }

  /** Reads new lines. */
  look(): readonly LogLine[] {
    const buffer = Buffer.alloc(chunk);
    let length = 0;
    do {
      length = readSync(this.#file, buffer, 0, chunk, this.#offset);
      this.#offset += length;
      this.#rest += buffer.toString('latin1', 0, length);
    } while (length > 0);
    const end = this.#rest.lastIndexOf('\n') + 1;
    const fresh = readPromotionLog(this.#rest.slice(0, end));
    this.#rest = this.#rest.slice(end);
    this.lines.push(...fresh.filter((line) => line.kind === 'killed' || line.action !== 'status'));
    return this.lines;
  }

  /** Reads new lines until `find` returns something. Returns undefined if that does not happen in time. */
  async find<T>(find: (lines: readonly LogLine[]) => T | undefined): Promise<T | undefined> {
    return await until(() => find(this.look()), { limit: LINE_MAX }).catch(ignoreTimeout);
  }

  close(): void {
    closeSync(this.#file);
  }
}
