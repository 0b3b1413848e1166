// Lets `copy-config` continue only with masters whose files are known to work.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Executor } from '../hosts/host-work.ts';
import type { Host } from '../hosts/shell-host.ts';
import { doubtAbout, type Source } from '../hosts/source-doubts.ts';

/** The time that a master gets to survey its files again, and to report the result. */
const SURVEYED_IN: Duration = 8_000;
const LOOK_EVERY: Duration = 500;

/** Throws unless the files of all these sources may be copied. */
export function requireProven(
  sources: readonly Source[],
  cluster: Cluster | undefined,
  ...hints: readonly string[]
): void {
  const doubt = sources.map((one) => doubtAbout(one, cluster)).find(Boolean);
  if (doubt !== undefined) throw refused(doubt.cause, doubt.remedy, ...hints);
}

/**
 * Returns the leader's present view. A master surveys its files only twice a minute, so one that is in doubt because of
 * them first surveys them again: the user may have corrected them a moment ago.
 */
export async function viewAfterSurveys(executor: Executor, via: Host, sources: readonly Source[]) {
  const { clock } = executor;
  let cluster = await executor.cluster(via);
  const doubted = () => sources.filter((one) => doubtAbout(one, cluster)?.kind === 'inherited');
  // If the order fails, the doubt stays, and is reported.
  for (const name of new Set(doubted().map(({ master }) => master)))
    await executor.order(via, { kind: 'reconfigure', name });
  const deadline = clock.now() + SURVEYED_IN;
  while (doubted().length > 0 && clock.now() < deadline) {
    await clock.sleep(LOOK_EVERY);
    cluster = await executor.cluster(via);
  }
  return cluster;
}
