// Reads the verdict (READY, BLOCKED, DOWN or UNKNOWN, with its reason) from an answer of the API.
import { create } from '@bufbuild/protobuf';
import {
  type Cluster,
  type Verdict,
  VerdictSchema,
  VerdictState,
} from '@koi/gen/koi/cluster/v1/cluster_pb';

/** Every elector sends a verdict, but protobuf allows any field to be absent. */
const MISSING = create(VerdictSchema, {
  state: VerdictState.UNKNOWN,
  reason: 'the elector has sent no verdict',
});

/** Returns the verdict on the whole cluster, which is the worst one of all groups. */
export function wholeVerdictIn(cluster: Cluster): Verdict {
  return cluster.verdict ?? MISSING;
}

/** Returns the verdict on one group of services. An empty name means the services in no group. */
export function verdictIn(cluster: Cluster, name: string): Verdict {
  const group = cluster.groups.find((one) => one.name === name);
  return (group === undefined ? cluster.ungroupedVerdict : group.verdict) ?? MISSING;
}
