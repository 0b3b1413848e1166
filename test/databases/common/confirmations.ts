// What the writer's records show about the servers.
import type { Duration, Instant } from '@koi/lib/base/time';

/** A row that a host's server has taken between `sentAt` and `at`. */
export interface Confirmation {
  readonly row: number;
  readonly client: string;
  readonly host: string;
  readonly connection: number;
  /** The same for the rows of a connection between two refusals. */
  readonly streak: number;
  readonly sentAt: Instant;
  readonly at: Instant;
}

/** The longest time without a confirmed row, from `since` to the last row. */
export function longestPause(confirmed: readonly Confirmation[], since: Instant): Duration {
  const times = confirmed.map(({ at }) => at).filter((at) => at > since);
  return times.reduce((most, at, index) => Math.max(most, at - (times[index - 1] ?? since)), 0);
}

/**
 * Describes each time that two servers took writes at once: each took a row that was sent after the other one had
 * confirmed its first. So an answer that is read late does not count, nor does a master that is elected again.
 */
export function writesAtOnce(confirmed: readonly Confirmation[]): readonly string[] {
  const streaks = new Map<number, { host: string; from: Instant; to: Instant }>();
  for (const { streak, host, sentAt, at } of confirmed)
    streaks.set(streak, { host, from: streaks.get(streak)?.from ?? at, to: sentAt });
  return [...streaks.values()].flatMap((one, index, all) =>
    all
      .slice(index + 1)
      .filter(({ host, from, to }) => host !== one.host && from < one.to && one.from < to)
      .map(({ host, from }) => {
        const time = new Date(performance.timeOrigin + from).toISOString();
        return `${one.host} and ${host} took writes at ${time}`;
      }),
  );
}
