// Chooses the events that a full timeline forgets. Something that happens again and again, such as a host that declines
// or a link that flaps, must not push out the events that explain it.
import type { Duration } from '@koi/lib/base/time';
import type { Decision } from '../facts/charter.ts';

/** Of an event that repeats, the timeline keeps the first one, and this many of the last. */
export const REPEATS_KEPT = 5;

/** Events that come more slowly are a cluster's ordinary life, of which the timeline keeps the newest without gaps. */
const REPEATS_WITHIN: Duration = 600_000;

/**
 * Returns the events to drop so that at most `most` remain: repetitions first, then the oldest. `events` must have the
 * oldest first.
 */
export function eventsToDrop(events: readonly Decision[], most: number): readonly Decision[] {
  if (events.length <= most) return [];
  const repetitions = repetitionsIn(events);
  const order = [
    ...events.filter((event) => repetitions.has(event)),
    ...events.filter((event) => !repetitions.has(event)),
  ];
  return order.slice(0, events.length - most);
}

function repetitionsIn(events: readonly Decision[]): ReadonlySet<Decision> {
  const rows = new Map<string, Decision[]>();
  const repetitions = new Set<Decision>();
  for (const event of events) {
    const key = repetitionKeyOf(event);
    const row = rows.getOrInsert(key, []);
    row.push(event);
    const earlier = row.at(-1 - REPEATS_KEPT);
    if (earlier === undefined || earlier === row[0]) continue;
    if (event.at - earlier.at <= REPEATS_WITHIN) repetitions.add(earlier);
  }
  return repetitions;
}

/** Returns a key that all repetitions of an event share. It omits numbers, since epochs, terms and durations differ. */
function repetitionKeyOf({ group = '', subject, rule, text }: Decision): string {
  return [group, subject, rule, text.replaceAll(/[\d.]+( (ms|s|min|h)\b)?/g, '')].join('\n');
}
