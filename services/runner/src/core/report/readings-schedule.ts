// Decides which reports have the readings of the services. They never cause a report of their own (P11).
import { type Duration, type Instant, LONG_AGO } from '@koi/lib/base/time';
import type { Readings } from '@koi/lib/protocol/service-health';

/** Readings are repeated this often, because a report may be lost. */
const REPEATED_EVERY: Duration = 10_000;

export interface ReadingsSource {
  /** Changes whenever the readings change in more than their ages. */
  readonly readingsVersion: number;
  readings(now: Instant): readonly Readings[];
}

export class ReadingsSchedule {
  readonly #source: ReadingsSource;
  #sentVersion = 0;
  #dueAt: Instant = LONG_AGO;

  constructor(source: ReadingsSource) {
    this.#source = source;
  }

  /** Makes the readings due with the next report, for an elector that has just connected and has none. */
  demand(): void {
    this.#dueAt = LONG_AGO;
  }

  /** The readings to send now; undefined: none are due. */
  due(now: Instant): readonly Readings[] | undefined {
    const { readingsVersion } = this.#source;
    if (readingsVersion === this.#sentVersion && now < this.#dueAt) return undefined;
    this.#sentVersion = readingsVersion;
    this.#dueAt = now + REPEATED_EVERY;
    const readings = this.#source.readings(now);
    return readings.length === 0 ? undefined : readings;
  }
}
