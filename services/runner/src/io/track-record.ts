// K7: remembers across boots when this host last served as master, and which of its applications have failed then. The
// file is on the host, and not in the charter, so that a new machine with the same name starts without a past.
import { readFileSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { replaceFile } from '@koi/lib/base/replace-file';
import type { Duration, WallTime } from '@koi/lib/base/time';
import type { Config } from '@koi/lib/config/config';
import { lastingDirectory } from '@koi/lib/config/lasting-directory';
import type { SentenceLog } from '@koi/lib/log/log-throttle';
import { type Report, servesWithoutFault, type TrackRecord } from '@koi/lib/protocol/report';
import * as v from 'valibot';
import type { PastFailure } from '../core/facts/input.ts';

/** How often a serving master stores the time. After a power cut, `servedTime` is at most this much too early. */
const STORED_EVERY: Duration = 60_000;

const Stored = v.object({
  cluster: v.string(),
  host: v.string(),
  startTime: v.number(),
  servedTime: v.optional(v.number()),
  failures: v.array(
    v.object({
      service: v.string(),
      problem: v.string(),
      isOutage: v.optional(v.boolean()),
      installation: v.optional(v.string()),
    }),
  ),
});

type Stored = v.InferOutput<typeof Stored>;

export class TrackRecordKeeper {
  readonly #file: string;
  readonly #log: Pick<SentenceLog, 'warn'>;
  #present: Stored;
  /** The record of the last write, even if that failed. */
  #written: Stored | undefined;
  #writing: Promise<void> | undefined;
  #hasFailed = false;

  constructor(config: Config, group: string | undefined, log: Pick<SentenceLog, 'warn'>) {
    const name = group === undefined ? 'track-record' : `track-record.${group}`;
    this.#file = join(lastingDirectory(config, 'runner'), name);
    this.#log = log;
    const { cluster, name: host } = config;
    const found = this.#read();
    this.#written = found?.cluster === cluster && found.host === host ? found : undefined;
    this.#present = this.#written ?? { cluster, host, startTime: Date.now(), failures: [] };
  }

  get failures(): readonly PastFailure[] {
    return this.#present.failures;
  }

  /** Notes a report of this runner, and returns the record to send with it. It never waits for the disk. */
  note(report: Report, failures: readonly PastFailure[], now: WallTime = Date.now()): TrackRecord {
    const serving = servesWithoutFault(report);
    this.#present = {
      ...this.#present,
      failures: [...failures],
      ...(serving && { servedTime: now }),
    };
    const { startTime, servedTime } = this.#present;
    const age = Math.abs((servedTime ?? 0) - (this.#written?.servedTime ?? 0));
    const isStored =
      deepEqual(failures, this.#written?.failures) && (serving ? age < STORED_EVERY : age === 0);
    if (!isStored && report.services.length > 0) this.#writing ??= this.#write();
    return { startTime, serving, servedTime: serving ? undefined : servedTime };
  }

  /** Resolves when the last note is on the disk. */
  async flush(): Promise<void> {
    await this.#writing;
    if (this.#written !== undefined && !deepEqual(this.#written, this.#present))
      await this.#write();
  }

  #read(): Stored | undefined {
    try {
      return v.parse(Stored, JSON.parse(readFileSync(this.#file, 'utf8')));
    } catch (error) {
      if (!hasCode(error, 'ENOENT'))
        this.#log.warn(
          `this host's history is lost, because ${this.#file} is damaged: ${messageOf(error)}`,
        );
      return undefined;
    }
  }

  async #write(): Promise<void> {
    this.#written = this.#present;
    const options = { mode: 0o600, draft: `${this.#file}.new` };
    try {
      await mkdir(dirname(this.#file), { recursive: true, mode: 0o700 });
      await replaceFile(this.#file, `${JSON.stringify(this.#written)}\n`, options);
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed)
        this.#log.warn(
          `after a reboot, koi will not know when this host last served: ${messageOf(error)}`,
        );
      this.#hasFailed = true;
    }
    this.#writing = undefined;
  }
}
