// How long scripts take, counted by service and script, for monitoring.
import { type Duration, type Instant, LONG_AGO } from '@koi/lib/base/time';
import { SCRIPT_TIME_BOUNDS, type ScriptTimes } from '@koi/lib/protocol/report';

/** How often all counts are sent. They are totals, so if a report is lost, the next one replaces it. */
const SENT_EVERY: Duration = 10_000;

export class ScriptClock {
  readonly #times = new Map<string, ScriptTimes>();
  #dueAt: Instant = LONG_AGO;

  /** Adds the duration of one run to the histogram of that script. */
  note(service: string, action: string, took: Duration): void {
    const key = `${service}/${action}`;
    const place = SCRIPT_TIME_BOUNDS.findIndex((bound) => took <= bound);
    const { counts, total } = this.#times.get(key) ?? {
      counts: [...SCRIPT_TIME_BOUNDS.map(() => 0), 0],
      total: 0,
    };
    const raised = counts.with(place, (counts.at(place) ?? 0) + 1);
    this.#times.set(key, { service, action, counts: raised, total: total + took });
  }

  /** Sends the counts with the next report, for an elector that has just connected and has none. */
  demand(): void {
    this.#dueAt = LONG_AGO;
  }

  /** The counts to send now, without those of removed services; undefined: none are due. */
  due(services: readonly { readonly name: string }[], now: Instant) {
    if (now < this.#dueAt) return undefined;
    const names = new Set(services.map(({ name }) => name));
    const times = [...this.#times.values()].filter(({ service }) => names.has(service));
    if (times.length === 0) return undefined;
    this.#dueAt = now + SENT_EVERY;
    return times;
  }
}
