// Warns that an accepted loss overwrites the volumes of the agent `drbd`, because koi keeps no copy of them.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { hasAgent } from '@koi/lib/settings/setting-digests';
import { replicatedLines } from '../render/cluster-page.ts';

/** Returns a warning for each DRBD volume of a group. */
export function describeDiscardedVolumes({
  runners,
  replicated,
}: Pick<Cluster, 'runners' | 'replicated'>): readonly string[] {
  const isVolume = (service: string) =>
    runners.some(({ services }) =>
      services.some(({ name, digests = '' }) => name === service && hasAgent(digests, 'drbd')),
    );
  const volumes = replicated.filter(({ service }) => isVolume(service));
  return replicatedLines({ replicated: volumes }).flatMap((line) => [
    line,
    "  When the other host returns, koi overwrites its disk with the new master's, and any data that exists only on",
    "  that host is lost. To save that data, copy the host's device before koi-runner starts there.",
  ]);
}
