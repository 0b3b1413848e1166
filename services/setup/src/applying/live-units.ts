// Guards the units that `apply` copies to the hosts because their services have further files. `add-service` does the
// same for all others.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { groupOption } from '@koi/lib/base/group-name';
import { textIn } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import { groupOf } from '../adding/adding-survey.ts';
import { askInventory } from '../adding/adding-work.ts';
import { namesOf } from '../adding/service-recipe.ts';
import { groupsIn } from '../hosts/cluster-survey.ts';
import type { Requester } from '../hosts/host-request.ts';
import type { Host } from '../hosts/shell-host.ts';
import type { Service } from './description.ts';

/** Throws if the unit of a new service runs only on other hosts than its master. koi would stop it there. */
export async function requireUnitsOnMasters(
  executor: Requester,
  services: readonly Pick<Service, 'name' | 'group' | 'agent' | 'written'>[],
  hosts: readonly Host[],
  cluster: Cluster,
): Promise<void> {
  const known = groupsIn(cluster).flatMap(({ runners }) => runners.flatMap((one) => one.services));
  for (const { name, group, agent, written: settings } of services) {
    if (agent !== 'systemd-unit' || known.some((one) => one.name === name)) continue;
    const { master = '', runners = [] } = groupOf(cluster, group) ?? {};
    const live: Host[] = [];
    for (const host of hosts.filter((one) => runners.some((runner) => runner.name === one.name))) {
      const question = { kind: 'inventory', agent, settings, passwords: [] } as const;
      if ((await askInventory(executor, host, question)).unit?.isActive) live.push(host);
    }
    const [first] = live;
    if (first === undefined || live.some((one) => one.name === master)) continue;
    throw refused(
      `${textIn(settings, 'unit')} runs on ${namesOf(live)}, but ${master || 'no host'} is the master`,
      `run \`koi-admin promote ${first.name} --wait${groupOption(group)}\`, and then this command again`,
      'or stop the unit there, if nobody uses it',
    );
  }
}
