// Decides how many services this host may promote: as many as it can demote after a lost lease before they would be
// killed (M4). Only koi's own work for each script counts, since nobody knows in advance how long a user's takes.
import type { Duration, Instant } from '@koi/lib/base/time';
import { DEMOTE_START_MAX, KILL_SHARE } from '@koi/lib/config/lost-lease-times';
import type { RunnerOptions } from '../facts/options.ts';
import type { ServiceDefinition } from '../facts/service-definition.ts';

/** So many services of a host may be promoted, however slow it is. */
export const PROMOTED_LEAST = 24;

/** The least time that is assumed for each script: koi-deadman is never measured, and may have to do the work. */
const COST_MIN: Duration = 5;

/** A sample is the mean of so many scripts. */
const SAMPLE_SIZE = 24;

/** How many samples are needed, and how many are kept. */
const SAMPLES_MIN = 4;
const SAMPLES_MAX = 16;

/**
 * The factor that turns the best sample into a typical one. The best sample counts, since other programs do not delay a
 * takedown.
 */
const SAFETY = 1.5;

/** A script of a takedown runs under koi-reaper, so it costs this many times as much as the measured ones. */
const REAPER_FACTOR = 1.6;

/** A recommended demoteGrace has this reserve, and is a multiple of this time. */
const RESERVE = 1.2;
const GRACE_STEP: Duration = 500;

type Ranked = Pick<ServiceDefinition, 'priority' | 'place'>;

/** The script of an agent starts several programs, so it counts like so many empty ones. */
const AGENT_WEIGHT = 3;

function weightOf({ place }: Ranked): number {
  return place?.kind === 'directory' && place.settings?.agent ? AGENT_WEIGHT : 1;
}

/**
 * Estimates the work of demoting these services, as a number of scripts; that of an agent counts as several. Each
 * distinct priority adds one, since the next priority waits for its end.
 */
export function loadOf(services: readonly Ranked[]): number {
  const scripts = services.reduce((sum, service) => sum + weightOf(service), 0);
  return scripts + new Set(services.map(({ priority }) => priority)).size;
}

export class TakedownCapacity {
  /** The load of each other group on this host. All of them may lose their leases at once. */
  otherLoads: readonly number[] = [];
  readonly #options: Pick<RunnerOptions, 'demoteGrace'>;
  #samples: readonly Duration[] = [];
  #next = { sum: 0, count: 0 };
  #lastStart: Instant = 0;

  constructor(options: Pick<RunnerOptions, 'demoteGrace'>) {
    this.#options = options;
  }

  /** Measures how long it took until a script had its process. `since` is when it was ordered. */
  started(since: Instant, now: Instant): void {
    // If several scripts start at once, each counts from the start of the previous one.
    this.#next.sum += now - Math.max(since, this.#lastStart);
    this.#next.count += 1;
    this.#lastStart = now;
    if (this.#next.count < SAMPLE_SIZE) return;
    this.#samples = [...this.#samples, this.#next.sum / SAMPLE_SIZE].slice(-SAMPLES_MAX);
    this.#next = { sum: 0, count: 0 };
  }

  /** How many of these services may be promoted, from the first one on. A group has at least an equal share. */
  countOf(services: readonly Ranked[]): number {
    const groups = 1 + this.otherLoads.length;
    const least = Math.ceil(PROMOTED_LEAST / groups);
    if (services.length <= least) return services.length;
    const whole = (KILL_SHARE * this.#options.demoteGrace - DEMOTE_START_MAX) / this.#cost;
    const share = Math.max(whole / groups, whole - this.#otherLoad);
    const priorities = new Set<number | undefined>();
    let scripts = 0;
    for (const [index, service] of services.entries()) {
      scripts += weightOf(service);
      if (scripts + priorities.add(service.priority).size > share) return Math.max(least, index);
    }
    return services.length;
  }

  /** A demoteGrace with which all these services may be promoted, and those of the other groups. */
  graceFor(services: readonly Ranked[]): Duration {
    const work = RESERVE * this.#cost * (loadOf(services) + this.#otherLoad);
    return GRACE_STEP * Math.ceil((work + DEMOTE_START_MAX) / KILL_SHARE / GRACE_STEP);
  }

  /** The estimated time that koi needs to start one script of a takedown. */
  get #cost(): Duration {
    const measured = this.#samples.length < SAMPLES_MIN ? 0 : SAFETY * Math.min(...this.#samples);
    return REAPER_FACTOR * Math.max(COST_MIN, measured);
  }

  get #otherLoad(): number {
    return this.otherLoads.reduce((sum, load) => sum + load, 0);
  }
}
