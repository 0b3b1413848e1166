// Durations and moments, which are plain numbers of milliseconds, and the clock that koi measures them with.

/** A length of time in milliseconds, fractions allowed. */
export type Duration = number;

/** A moment on one host's monotonic clock, in milliseconds. It means nothing on another host. */
export type Instant = number;

/**
 * A wall-clock moment in milliseconds since 1970. It is for people: only heartbeat-moments.ts decides anything by it.
 */
export type WallTime = number;

/** Before every instant of any clock. */
export const LONG_AGO: Instant = Number.NEGATIVE_INFINITY;

/** After every instant of any clock. */
export const NEVER: Instant = Number.POSITIVE_INFINITY;

/** The earliest of some deadlines; `NEVER` if there is none. */
export function earliest(...instants: readonly Instant[]): Instant {
  return Math.min(NEVER, ...instants);
}

/** The latest of some bounds; `LONG_AGO` if there is none. */
export function latest(...instants: readonly Instant[]): Instant {
  return Math.max(LONG_AGO, ...instants);
}

/** A host's own clock. It never runs backwards, and counts the time during which the host was suspended (P10). */
export interface Clock {
  now(): Instant;
  wall(): WallTime;
  /**
   * Calls back once, at or after an instant. Returns a function that cancels this. An `idle` timer does not keep the
   * process alive.
   */
  at(instant: Instant, callback: () => void, idle?: 'idle'): () => void;
}

/** Formats a duration for people, rounded: "2.7 s", "350 ms", "12 min". */
export function describeDuration(duration: Duration): string {
  if (!Number.isFinite(duration)) return 'for ever';
  if (duration < 1_000) return `${Math.round(duration)} ms`;
  if (duration < 120_000) return `${(duration / 1_000).toFixed(1)} s`;
  if (duration < 7_200_000) return `${Math.round(duration / 60_000)} min`;
  return `${(duration / 3_600_000).toFixed(1)} h`;
}

/** Formats a duration as a lower bound: "at least 2.7 s". Minutes and hours are rounded down. */
export function describeLowerBound(duration: Duration): string {
  const step = duration < 7_200_000 ? 60_000 : 360_000;
  return `at least ${describeDuration(duration < 120_000 ? duration : duration - (duration % step))}`;
}

/** Formats a duration as an estimate, without fractions of a second: "about 3 s", "about 12 min". */
export function describeEstimate(duration: Duration): string {
  const seconds = Math.max(1, Math.round(duration / 1_000));
  return `about ${seconds < 120 ? `${seconds} s` : describeDuration(seconds * 1_000)}`;
}
