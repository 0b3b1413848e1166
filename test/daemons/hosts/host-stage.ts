// Starts three hosts with their own network, for tests and measurements of host faults.
import { existsSync } from 'node:fs';
import type { ClusterOptions } from '../cluster/cluster-options.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { TestNetwork } from '../cluster/test-network.ts';

/** The files are in memory, so that other writes to this machine's disk do not matter. */
const memory = '/dev/shm';

/** The names of the hosts. */
export const hostNames = ['a', 'b', 'c'] as const;

/** A cluster and its network. */
export interface HostStage {
  readonly network: TestNetwork;
  readonly cluster: TestCluster;
  close(): Promise<void>;
}

/** Starts the hosts a, b and c. */
export async function openHostStage(options: ClusterOptions = {}): Promise<HostStage> {
  const network = await TestNetwork.open(hostNames);
  try {
    const parent = existsSync(memory) ? { parent: memory } : {};
    const cluster = await TestCluster.start({ network, web: false, ...parent, ...options });
    const close = async () => {
      await cluster.close();
      network.close();
    };
    return { network, cluster, close };
  } catch (error) {
    network.close();
    throw error;
  }
}
