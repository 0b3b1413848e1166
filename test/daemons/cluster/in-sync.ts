// Tells when a test can rely on the in-sync set. The set alone does not show that: a host that restarts, as the old
// primary does in a switchover, is a member for a while. It may be removed just as it is back, and then joins again.
import { durationMs } from '@bufbuild/protobuf/wkt';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';

/** A view in which the set has the wanted hosts, and the master reports that they keep up. */
interface Sighting {
  readonly number: bigint;
  readonly reportAge: Duration;
}

function sightingIn(cluster: Cluster, hosts: readonly string[]): Sighting | undefined {
  const [set] = cluster.replicated;
  const master = cluster.runners.find(({ name }) => name === cluster.master);
  if (set === undefined || !master?.promoted || master.reportAge === undefined) return undefined;
  if (set.inSync.toSorted().join() !== hosts.toSorted().join()) return undefined;
  const { replication } = master.services.find(({ name }) => name === set.service) ?? {};
  const keepUp = [master.name, ...(replication?.replicas ?? [])];
  if (!hosts.every((host) => keepUp.includes(host))) return undefined;
  return { number: set.number, reportAge: durationMs(master.reportAge) };
}

/**
 * Returns the condition for one wait: exactly these hosts are in sync, and two reports of the master have not changed
 * that. One report would not do, since the view shows it before the change that it causes is committed.
 */
export function stayInSync(hosts: readonly string[]): (cluster: Cluster) => boolean {
  let last: Sighting | undefined;
  let isConfirmed = false;
  return (cluster) => {
    const [before, now] = [last, sightingIn(cluster, hosts)];
    last = now;
    if (now === undefined || now.number !== before?.number) isConfirmed = false;
    else isConfirmed ||= now.reportAge < before.reportAge;
    return isConfirmed;
  };
}
