// What `koi-admin get-cluster` reports of hosts in memory.
import { create } from '@bufbuild/protobuf';
import { type Cluster, ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CommitPolicy, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import type { DatabaseCluster } from './database-cluster.ts';
import type { DatabaseHost } from './database-host.ts';

export const SERVICE = 'db';

function stateOf(cluster: DatabaseCluster, host: DatabaseHost): RunnerState {
  if (!host.isOn) return RunnerState.DISCONNECTED;
  if (host === cluster.master) return RunnerState.MASTER;
  if (host.failedAt !== undefined) return RunnerState.FAILED;
  if (host.service === undefined) return RunnerState.STOPPED;
  return host.server && !host.data.hold ? RunnerState.STANDBY : RunnerState.LIVE;
}

function serviceStateOf(cluster: DatabaseCluster, host: DatabaseHost): ServiceState {
  if (host === cluster.master && cluster.isPromoted) return ServiceState.PROMOTED;
  return host.service === undefined ? ServiceState.STOPPED : ServiceState.STARTED;
}

/** Most reports are alike, and building one takes longer than looking it up. */
const reports = new Map<string, Cluster>();

export function reportOf(cluster: DatabaseCluster): Cluster {
  const { hosts, runners, master, maintenance, manual, epoch, inSync } = cluster;
  const fields = {
    leader: cluster.isLed ? (hosts.find(({ isOn }) => isOn)?.name ?? '') : '',
    master: master?.name ?? '',
    maintenance,
    manual,
    replicated: [{ service: SERVICE, inSync: inSync.map(({ name }) => name) }],
    runners: runners.map((host, place) => ({
      name: host.name,
      priority: runners.length - place,
      state: stateOf(cluster, host),
      stopped: cluster.stopped.has(host),
      rejected: cluster.rejectionOf(host),
      services: [
        {
          name: SERVICE,
          state: serviceStateOf(cluster, host),
          replication: { commits: CommitPolicy.AVAILABLE },
        },
      ],
    })),
  };
  const key = `${epoch} ${JSON.stringify(fields)}`;
  const report = reports.get(key) ?? create(ClusterSchema, { ...fields, epoch: BigInt(epoch) });
  reports.set(key, report);
  return report;
}
