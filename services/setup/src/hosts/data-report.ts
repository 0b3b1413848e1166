// Reports how much data each host had when an elector last heard it, as the difference to the host with the most.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { compareServiceData, isServiceData } from '@koi/lib/protocol/service-data';
import { shippedFactsOf } from '@koi/lib/settings/shipped-agents';
import { groupsIn } from './cluster-survey.ts';

/**
 * Returns a sentence for each service and host on how far its last reported data were behind the most advanced host's.
 * Hosts that were never heard are missing. `agents`: the agent of each service, if known, for the units.
 */
export function describeData(
  cluster: Cluster,
  agents: ReadonlyMap<string, string>,
): readonly string[] {
  const reports = groupsIn(cluster)
    .flatMap(({ runners }) => runners)
    .flatMap(({ name: host, services, reportAge }) =>
      services.map(({ name, data }) => ({ host, name, data, age: reportAge?.seconds ?? 0n })),
    )
    .filter(({ data }) => isServiceData(data));
  return [...Map.groupBy(reports, ({ name }) => name)].flatMap(([service, all]) => {
    const [best, ...others] = all.toSorted((one, other) =>
      compareServiceData(other.data, one.data),
    );
    if (best === undefined) return [];
    const unit = shippedFactsOf(agents.get(service))?.positionUnit;
    const line = ({ host, age }: typeof best, amount: string) =>
      `${service} on ${host} had ${amount} when it last reported, ${age} s ago`;
    return [
      line(best, 'the most data that koi knows of'),
      ...others.map((one) => line(one, difference(one.data, best.data, best.host, unit))),
    ];
  });
}

function difference(data: string, most: string, host: string, unit: string | undefined): string {
  if (compareServiceData(data, most) === 0) return `as much data as ${host}`;
  const [own, best] = [data.split('.'), most.split('.')];
  if (unit === undefined || own.length !== 2 || best.length !== 2)
    return `less data than ${host} (position ${data}, compared with ${most})`;
  if (own[0] !== best[0]) return `data from an earlier primary than ${host}`;
  const missing = BigInt(best[1] ?? 0) - BigInt(own[1] ?? 0);
  return `${missing.toLocaleString('en')} ${unit} less than ${host}`;
}
