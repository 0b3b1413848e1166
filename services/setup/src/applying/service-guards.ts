// Finds the changes to services that `apply` refuses, because an outdated or mistyped file could cost data that way.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { serviceEntriesIn } from '@koi/lib/config/intended-differences';
import { tidyPath } from '@koi/lib/services/file-directories';
import { listIn } from '@koi/lib/services/host-inventory';
import { hasRole } from '@koi/lib/settings/shipped-agents';
import { namesOf } from '../adding/service-recipe.ts';
import { delayCuts } from '../hosts/replica-delays.ts';
import { differingServices, type FileChange } from '../hosts/tree-changes.ts';
import { type ClusterState, type FoundHost, unitsOf } from './cluster-state.ts';
import type { Description, Service, WantedService } from './description.ts';
import { isMaster, joinPlans, obstructed, type Plan, type Wishes } from './plan.ts';

/** A host whose services are compared with the description. */
export interface Holder extends FoundHost {
  readonly services: ReadonlyMap<string, Service>;
  /** The files that differ, by the name of their service or agent. */
  readonly differences: ReadonlyMap<string, readonly FileChange[]>;
}

/** The settings that say which data a service has, and which program opens them. */
const DATA_SETTINGS = [
  ...['agent', 'cluster', 'programs', 'program', 'data', 'configuration'],
  ...['device', 'volume', 'minor', 'hosts', 'directory'],
];

const hasData = ({ agent }: Service) => hasRole(agent, 'database', 'files', 'volume');

/** Returns an obstacle if a new service would store data next to one of the `others`, as after a mistyped rename. */
export function guardCreation(
  service: Service,
  others: readonly Service[],
  { create }: Wishes,
): Partial<Plan> {
  const { name, agent } = service;
  if (hasRole(agent, 'volume'))
    return obstructed(
      `the service ${name} needs a new file system, which would overwrite its device`,
      'create it with `koi-setup add-service drbd`, and then run `koi-setup export` again',
    );
  const twin = others.find((one) => one.agent === agent);
  if (twin === undefined || !hasData(service) || create.includes(name)) return {};
  return obstructed(
    `${name} would be a second service with the agent ${agent}, next to ${twin.name}`,
    `if you mean ${twin.name}, correct the name of the directory. To have both, add --create ${name}`,
  );
}

/** `mayGrow`: a further directory for `files` is no difference. */
function differingDataSettings(
  wanted: Service,
  present: Service,
  mayGrow: boolean,
): readonly string[] {
  const differs = (key: string) => {
    const [before, after] = [present, wanted].map(({ written }) =>
      listIn(written, key).map(tidyPath).toSorted(),
    );
    return mayGrow && key === 'directory' && wanted.agent === 'files'
      ? before?.some((path) => !after?.includes(path))
      : !deepEqual(before, after);
  };
  return [...DATA_SETTINGS.filter(differs), ...(wanted.group === present.group ? [] : ['group'])];
}

/**
 * Returns an obstacle if a change would point a service at other data than those that its master serves, as a file from
 * before a major upgrade would. A standby that has drifted away from the master may be corrected.
 */
export function guardChange(
  wanted: WantedService,
  holders: readonly Holder[],
  cluster: Cluster | undefined,
  { create }: Wishes,
) {
  const { name } = wanted;
  const copies = holders.flatMap((host) => {
    const present = host.services.get(name);
    return present === undefined ? [] : { host, present };
  });
  if (!holders.some(({ differences }) => differences.has(name))) return {};
  const master = copies.filter(({ host, present }) => isMaster(cluster, host.name, present.group));
  for (const { host, present } of master.length > 0 ? master : copies) {
    if (!hasData(present) && !hasData(wanted)) continue;
    const keys = differingDataSettings(wanted, present, true);
    if (keys.length > 0)
      return obstructed(
        `the service ${name} has another ${keys.join(' and ')} on ${host.name}, ` +
          'so the change could leave its data behind',
        'if the directory is outdated, run `koi-setup export` again. If you do mean it, use `koi-setup copy-services`',
      );
    if (!create.includes(name) && differingDataSettings(wanted, present, false).length > 0)
      return obstructed(
        `the service ${name} would copy a further directory, and set aside whatever the standbys have in it`,
        `make sure that ${host.name} has the right files there, and add --create ${name}`,
      );
    if (!deepEqual(wanted.written['port'], present.written['port']))
      return obstructed(
        `the hosts reach each other on the port of ${name}, so koi cannot change it one host at a time`,
        'use `koi-setup copy-services`. Then run `koi-admin stop HOST` for each host, ' +
          'the master last, and start them again',
      );
  }
  return {};
}

/** Names each delay of a replica that becomes shorter, and returns an obstacle unless the user has asked for that. */
export function guardDelays(
  { tree }: Description,
  host: Holder,
  { shortenDelay }: Wishes,
): Partial<Plan> {
  const cuts = delayCuts(host.name, tree, host.tree, differingServices(host.wanted.differs));
  return {
    losses: cuts.map(({ cause }) => cause),
    obstacles: (shortenDelay.includes(host.name) ? [] : cuts).map(({ cause, remedy }) => ({
      cause,
      remedy,
    })),
  };
}

/** Returns an obstacle for each of a service's units that a host lacks. */
export function guardUnits(service: WantedService, { hosts }: ClusterState): Plan {
  // `add-host` brings what the key `same` lists, which may include the unit.
  const getsSame =
    'same' in service.written &&
    hosts.some(({ tree }) => Object.keys(tree).some((path) => path.startsWith(`${service.path}/`)));
  const concerned = hosts.filter(
    ({ wanted, isMember }) =>
      (isMember || !getsSame) && !differingServices(wanted.differs).includes(service.name),
  );
  return joinPlans(
    ...unitsOf(service).map((unit) => {
      const lacking = concerned.filter(({ missingUnits }) => missingUnits.includes(unit));
      if (lacking.length === 0) return {};
      return obstructed(
        `the service ${service.name} names the unit ${unit}, which does not exist on ${namesOf(lacking)}`,
        'correct the name, or install the unit first',
      );
    }),
  );
}

/** Returns an obstacle for each private file of these services that koi would overwrite on a host without seeing it. */
export function guardFiles({ name, differences }: Holder, names: readonly string[]): Plan {
  const files = names.flatMap((one) => differences.get(one) ?? []);
  return joinPlans(
    ...files
      .filter(({ before, after }) => before?.kind === 'withheld' && after !== undefined)
      .map(({ path }) =>
        obstructed(
          `${path} is private on ${name}, and may contain a secret, so koi neither compares nor replaces it`,
          'delete it from the directory, or make it readable for all users on that host',
        ),
      ),
  );
}

/** `add-service` leaves out a passive host that lacks other services, and records that in its koi.yaml. */
export function guardPassive({ name, agent }: Service, hosts: readonly Holder[]): Partial<Plan> {
  const spared = hosts.filter(
    ({ wanted }) =>
      wanted.isPassive && serviceEntriesIn(wanted.differs).some((entry) => !entry.includes('.')),
  );
  if (spared.length === 0 || hasRole(agent, 'pooler')) return {};
  return obstructed(
    `${namesOf(spared)} runs only some of the services, and would not get ${name}`,
    `add ${name} to its runner.differs in cluster.yaml`,
  );
}
