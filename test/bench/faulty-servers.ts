// What measurements do to the servers of a replicated database, whichever it is.
import type { DatabaseCluster } from '../databases/common/database-cluster.ts';

/** Three servers, of which one accepts writes. */
export interface FaultyServers {
  /** Makes another host the primary. Resolves once the manager has accepted the command. */
  switchOver(from: string, to: string): Promise<void>;
  /** Kills all processes of a host at once. The caller has already cut the host off. */
  killHost(host: string): void;
  /** Starts what the host would start at boot. */
  startHost(host: string): void;
  /** Kills only the host's server with SIGKILL. */
  killServer(host: string): void;
}

export function underKoi(cluster: DatabaseCluster): FaultyServers {
  return {
    switchOver: (_from, to) => cluster.promote(to),
    killHost: (host) => cluster.killHost(host),
    startHost: (host) => cluster.koi.host(host).start(),
    killServer: (host) => cluster.killServer(host),
  };
}
