// What the packets in the switch show about the services of two hosts.
import { uptime } from 'node:os';
import type { Duration, Instant } from '@koi/lib/base/time';

export const SERVICES = ['address', 'program'] as const;

/** A host has answered for the address, or its program has sent a datagram. */
export interface Sighting {
  readonly host: string;
  readonly service: (typeof SERVICES)[number];
  readonly at: Instant;
}

/** The clock of all sightings. */
export function sinceBoot(): Instant {
  return 1_000 * uptime();
}

/**
 * The hosts in the order in which they were active. A move from a to b gives `a b`. If both were active at once, their
 * sightings alternate, and the list is longer.
 */
export function turnsIn(sightings: readonly Sighting[]): string {
  const hosts = sightings.toSorted((one, other) => one.at - other.at).map(({ host }) => host);
  return hosts.filter((host, index) => host !== hosts[index - 1]).join(' ');
}

/** The longest time between two moments in which one of the services was seen on no host. */
export function longestOutage(
  sightings: readonly Sighting[],
  from: Instant,
  to: Instant,
): Duration {
  const pauses = SERVICES.flatMap((wanted) => {
    const own = sightings.filter(({ service, at }) => service === wanted && at > from && at < to);
    const times = [...own.map(({ at }) => at), to].toSorted((one, other) => one - other);
    return times.map((at, index) => at - (times[index - 1] ?? from));
  });
  return pauses.reduce((most, pause) => Math.max(most, pause));
}
