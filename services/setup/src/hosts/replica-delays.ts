// Finds the delayed replicas whose delay a copy of the services would shorten. Such a host may have the only copy of
// rows that were deleted by mistake, and replays the deletion at once.
import type { Duration } from '@koi/lib/base/time';
import { formatDuration, readDuration } from '@koi/lib/config/config-duration';
import type { ServiceTree } from '../own-host/service-tree.ts';
import { partsOf, settingsIn } from './tree-changes.ts';

/** The default of the setting `delay` in the agents of all databases. */
export const DEFAULT_DELAY: Duration = 3_600_000;

export interface DelayCut {
  readonly host: string;
  /** What happens, as a sentence. */
  readonly cause: string;
  readonly remedy: string;
}

function delaysIn(tree: ServiceTree, host: string): ReadonlyMap<string, Duration> {
  const delayed = settingsIn(tree).filter(({ valuesOf }) =>
    valuesOf('delayed-replicas').some((entry) => entry.split('\n').includes(host)),
  );
  return new Map(
    delayed.map(({ name, valuesOf }) => [
      name,
      readDuration(valuesOf('delay')[0] ?? '') ?? DEFAULT_DELAY,
    ]),
  );
}

/** Returns the delays that a host loses if it gets the `wanted` services, apart from the `skipped` ones. */
export function delayCuts(
  host: string,
  wanted: ServiceTree,
  live: ServiceTree,
  skipped: readonly string[],
): readonly DelayCut[] {
  const [copied, delays] = [partsOf(wanted), delaysIn(wanted, host)];
  return [...delaysIn(live, host)].flatMap(([service, before]) => {
    const after = delays.get(service) ?? 0;
    if (after >= before || !copied.has(service) || skipped.includes(service)) return [];
    const change =
      after === 0
        ? `loses its delay of ${formatDuration(before)}`
        : `gets a delay of ${formatDuration(after)} instead of ${formatDuration(before)}`;
    return {
      host,
      cause: `${service} on ${host} ${change}, so it replays what it was holding back, and its earlier state is lost`,
      remedy:
        `to keep the delay, copy \`delayed-replicas\` and \`delay\` from the koi-service.yaml on ${host} into yours. ` +
        `To give it up, add --shorten-delay ${host}`,
    };
  });
}
