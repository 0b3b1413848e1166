// What `add-host` and `remove-host` have to do about the volumes whose setting `hosts` names the host.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { type InstalledService, listIn } from '@koi/lib/services/host-inventory';
import { hasAgent } from '@koi/lib/settings/setting-digests';
import { refused } from '@koi/lib/terminal/command-failure';
import { askCatalog } from '../adding/adding-work.ts';
import { groupsIn, type Survey, serviceSourceHost } from '../hosts/cluster-survey.ts';
import type { Requester } from '../hosts/host-request.ts';
import type { Step } from '../hosts/host-work.ts';
import { remark } from '../hosts/setup-steps.ts';
import type { Host } from '../hosts/shell-host.ts';
import { askVolume, volumeStep } from '../hosts/volume-request.ts';
import { needsOfShipped, packagesFor } from '../own-host/needed-packages.ts';
import {
  labelStep,
  mountPointStep,
  sizeOnMaster,
  toolsStep,
  volumeIn,
} from '../volumes/standby-steps.ts';

/** Returns the names of the `drbd` services that some host reports. */
export function volumeServicesIn(cluster: Cluster | undefined): readonly string[] {
  return (cluster === undefined ? [] : groupsIn(cluster))
    .flatMap(({ runners }) => runners.flatMap(({ services }) => services))
    .filter(({ digests = '' }) => hasAgent(digests, 'drbd'))
    .map(({ name }) => name);
}

async function volumesIn(executor: Requester, seen: Survey): Promise<readonly InstalledService[]> {
  const source = serviceSourceHost(seen);
  if (source === undefined || volumeServicesIn(seen.cluster).length === 0) return [];
  const { services } = await askCatalog(executor, source, 'drbd');
  return services.filter(({ written }) => written['agent'] === 'drbd');
}

/** Returns the services of the volumes of which the host `name` has a copy, or should have one. */
export async function volumesOn(
  executor: Requester,
  seen: Survey,
  name: string,
): Promise<readonly InstalledService[]> {
  const volumes = await volumesIn(executor, seen);
  return volumes.filter(({ written }) => listIn(written, 'hosts').includes(name));
}

/** Returns the host on which the volume is promoted, or undefined if there is none. */
function masterOf({ cluster, members }: Survey, service: InstalledService) {
  const group = cluster && groupsIn(cluster).find((one) => one.group === service.group);
  const isPromoted = group?.runners
    .find(({ name }) => name === group.master)
    ?.services.some(({ name, state }) => name === service.name && state === ServiceState.PROMOTED);
  return isPromoted ? members.find(({ name }) => name === group?.master) : undefined;
}

/** Returns the steps that prepare a joining host for its volumes. `lacked`: the services that it does not get. */
export async function joiningVolumeSteps(
  executor: Requester,
  seen: Survey,
  host: Host,
  lacked: readonly string[],
): Promise<readonly Step[]> {
  const [checks, changes]: [Step[], Step[]] = [[], []];
  for (const service of await volumesIn(executor, seen)) {
    const holders = listIn(service.written, 'hosts');
    if (!holders.includes(host.name)) {
      if (lacked.includes(service.name)) continue;
      throw refused(
        `${service.name} is already mirrored between ${holders.join(' and ')}, so ${host.name} cannot run it`,
        `to add ${host.name} for other services, use --without ${service.name}`,
        'to replace one of the two, give the new host its name',
      );
    }
    if (lacked.includes(service.name))
      throw refused(
        `${host.name} holds one of the two copies of ${service.name}, so that service cannot be left out`,
        'remove it from --without and from runner.differs',
      );
    const subject = volumeIn(service.written);
    const master = masterOf(seen, service);
    const facts = master && {
      name: master.name,
      facts: await askVolume(executor, master, subject),
    };
    // Without a master, a host may still bring back a disk that has the label. A blank one is refused there.
    const bytes = facts && sizeOnMaster(facts, subject);
    const title = `checks ${subject.device} and ${subject.directory} on ${host.name}`;
    checks.push(volumeStep(host, { kind: 'check', ...subject, bytes }, title));
    changes.push(mountPointStep(host, subject), labelStep(host, subject, bytes));
  }
  if (checks.length === 0) return [];
  const packages = packagesFor(await needsOfShipped('drbd'), 'apt-get');
  return [...checks, toolsStep(host, packages), ...changes];
}

/**
 * Throws if the host to remove still works and has a copy of a volume. If the host is lost, returns a warning for each
 * volume that is left with one copy.
 */
export function removalRemarks(
  volumes: readonly InstalledService[],
  name: string,
  isAlive: boolean,
): readonly Step[] {
  const [first] = volumes;
  if (first !== undefined && isAlive)
    throw refused(
      `${name} holds one of the two copies of ${first.name}, whose \`hosts\` setting lists ${name}`,
      `to replace the machine, switch it off, and run \`koi-setup add-host ${name}\` for a new one of the same name`,
      'to do without the second copy, run `koi-setup hand-back` first',
    );
  return volumes.map((one) =>
    remark(
      `warning: ${one.name} has only one copy until you add a host named ${name} with \`koi-setup add-host ${name}\``,
    ),
  );
}
