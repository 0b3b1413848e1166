// K7: remembers across boots when this host last served as master, and what it has learned about its services. The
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
import { UnitFiles } from '@koi/lib/installation/unit-scope';
import type { SentenceLog } from '@koi/lib/log/log-throttle';
import { type Report, servesWithoutFault, type TrackRecord } from '@koi/lib/protocol/report';
import { pathOf } from '@koi/lib/services/service-place';
import * as v from 'valibot';
import type { PastFailure } from '../core/facts/input.ts';
import type { MeasuredTimes, RunnerRecord } from '../core/facts/record.ts';
import type { PastDifference } from './installation/installation-watch.ts';

/** How often a serving master stores the time. After a power cut, `servedTime` is at most this much too early. */
const STORED_EVERY: Duration = 60_000;

const TIME_OF_SERVICE: ReadonlySet<string> = new Set<keyof Stored>(['servedTime']);

const StoredCheck = v.object({
  name: v.string(),
  result: v.picklist(['passed', 'warning', 'failed']),
  text: v.string(),
  cause: v.optional(v.string()),
});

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
  // The remaining keys are missing in the files of 0.3.0.
  services: v.optional(v.array(v.object({ path: v.string(), digests: v.string() })), []),
  differences: v.optional(
    v.array(
      v.object({
        service: v.string(),
        host: v.string(),
        compared: v.pipe(v.array(StoredCheck), v.readonly()),
        digest: v.string(),
        inherited: v.optional(UnitFiles),
      }),
    ),
    [],
  ),
  times: v.optional(
    v.array(
      v.object({
        service: v.string(),
        promotionTimes: v.pipe(v.array(v.number()), v.readonly()),
        takedownTimes: v.optional(
          v.object({ demote: v.exactOptional(v.number()), stop: v.exactOptional(v.number()) }),
        ),
      }),
    ),
    [],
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
    this.#present = this.#written ?? {
      cluster,
      host,
      startTime: Date.now(),
      failures: [],
      services: [],
      differences: [],
      times: [],
    };
  }

  get failures(): readonly PastFailure[] {
    return this.#present.failures;
  }

  /** M17: the services that koi-runner has supervised, with the digests of their settings. */
  get services(): Stored['services'] {
    return this.#present.services;
  }

  get times(): readonly MeasuredTimes[] {
    return this.#present.times;
  }

  get differences(): readonly PastDifference[] {
    return this.#present.differences;
  }

  /** K6: notes how this host differed from the master from which it took over. That is stored with the next report. */
  noteDifferences(differences: readonly PastDifference[]): void {
    this.#present = { ...this.#present, differences: [...differences] };
  }

  /** Notes the services in the runner's record, and their times. They are stored with the next report. */
  noteRecord({ services, lease }: RunnerRecord): void {
    // The record lacks services until their directory is read, and some of them until a leader is heard (M17).
    if (services.length === 0 || lease.told === undefined) return;
    const times = services.flatMap(({ definition, promotionTimes = [], takedownTimes }) =>
      promotionTimes.length === 0 && takedownTimes === undefined
        ? []
        : { service: definition.name, promotionTimes, ...(takedownTimes && { takedownTimes }) },
    );
    const supervised = services.flatMap(({ definition, removed }) => {
      const { place, contest, digests = '' } = definition;
      return place && !contest && !removed ? { path: pathOf({ place }), digests } : [];
    });
    this.#present = { ...this.#present, services: supervised, times };
  }

  /** Notes a report of this runner, and returns the record to send with it. It never waits for the disk. */
  note(report: Report, failures: readonly PastFailure[], now: WallTime = Date.now()): TrackRecord {
    const serving = servesWithoutFault(report);
    this.#present = {
      ...this.#present,
      failures: [...failures],
      ...(serving && { servedTime: now }),
    };
    const { startTime, servedTime, times } = this.#present;
    const age = Math.abs((servedTime ?? 0) - (this.#written?.servedTime ?? 0));
    const isStored =
      deepEqual(this.#present, this.#written, TIME_OF_SERVICE) &&
      (serving ? age < STORED_EVERY : age === 0);
    if (!isStored && report.services.length > 0) this.#writing ??= this.#write();
    const promotionTimes = times
      .filter((one) => one.promotionTimes.length > 0)
      .map((one) => ({ service: one.service, longest: Math.max(...one.promotionTimes) }));
    return {
      startTime,
      serving,
      servedTime: serving ? undefined : servedTime,
      promotionTimes: promotionTimes.length > 0 ? promotionTimes : undefined,
    };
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
