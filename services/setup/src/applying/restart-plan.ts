// Plans the restarts that changed settings of services need.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { isForDatabases } from '@koi/lib/services/client-addresses';
import { listIn } from '@koi/lib/services/host-inventory';
import { hasRole } from '@koi/lib/settings/shipped-agents';
import { groupOf } from '../adding/adding-survey.ts';
import { purposeIn } from '../adding/address-listeners.ts';
import { namesOf } from '../adding/service-recipe.ts';
import { requireLosslessStepDown, requireRestartable } from '../hosts/host-readiness.ts';
import type { Description, Service, WantedService } from './description.ts';
import { changing, isMaster, joinPlans, refusalOf } from './plan.ts';
import type { Holder } from './service-guards.ts';

/** How the servers report that they do not listen on a new virtual address yet. */
const LISTENING = ['listen_addresses', 'bind_address', 'bind'];

/**
 * Whether an address says that it is for the databases. Only then does a new one justify a switchover: any other may be
 * for an application that koi does not manage yet, and that would be down afterwards.
 */
function asksForDatabases({ agent, written }: Service): boolean {
  return agent === 'virtual-ip' && purposeIn(written).forDatabases === true;
}

/** Whether a host has to restart its services when this one changes from `present` to `wanted`. */
function needsRestart(
  wanted: WantedService,
  present: Service | undefined,
  { services }: Description,
): boolean {
  const agents = services.filter(({ group }) => group === wanted.group).map(({ agent }) => agent);
  // A server listens on an address only from its next start on.
  if (wanted.agent === 'virtual-ip' && agents.some((agent) => hasRole(agent, 'database'))) {
    if (asksForDatabases(wanted) && !(present && asksForDatabases(present))) return true;
    const isChanged = present !== undefined && addressesOnlyIn(wanted, present).length > 0;
    return isChanged && isForDatabases(purposeIn(wanted.written), agents);
  }
  if (present === undefined) return false;
  return wanted.restartSettings.some(
    (key) => !deepEqual(listIn(wanted.written, key), listIn(present.written, key)),
  );
}

/** Returns the virtual addresses that one version of a service has, and the other lacks. */
export function addressesOnlyIn(one: Service, other: Service | undefined): readonly string[] {
  const others = listIn(other?.written ?? {}, 'addresses');
  return one.agent === 'virtual-ip'
    ? listIn(one.written, 'addresses').filter((address) => !others.includes(address))
    : [];
}

/**
 * Returns the hosts on which a described setting in this group is not in force until a restart. `isAddress` selects
 * the services whose addresses count.
 */
export function awaitingRestart(
  { services }: Description,
  cluster: Cluster | undefined,
  group: string,
  isAddress = ({ agent }: Service) => agent === 'virtual-ip',
) {
  const { runners = [] } = (cluster && groupOf(cluster, group)) ?? {};
  const hasAddress = services.some((one) => one.group === group && isAddress(one));
  const isPending = (name: string, pending: string) => {
    const own = services.find((one) => one.name === name)?.restartSettings ?? [];
    return pending
      .split(', ')
      .some((key) => own.includes(key) || (hasAddress && LISTENING.includes(key)));
  };
  return runners
    .filter((runner) =>
      runner.services.some(({ name, pendingRestart }) => isPending(name, pendingRestart)),
    )
    .map(({ name }) => name);
}

/** Plans a rolling restart for each group in which a changed setting takes effect only at a start. */
export function planRestarts(
  description: Description,
  cluster: Cluster | undefined,
  holders: readonly Holder[],
) {
  const byGroup = Map.groupBy(description.services, ({ group }) => group);
  return [...byGroup].map(([group, services]) => {
    const waiting = awaitingRestart(description, cluster, group, asksForDatabases);
    const hosts = holders.filter(
      (host) =>
        waiting.includes(host.name) ||
        services.some(
          (wanted) =>
            host.differences.has(wanted.name) &&
            needsRestart(wanted, host.services.get(wanted.name), description),
        ),
    );
    if (hosts.length === 0) return {};
    const which = group === '' ? 'the services' : `the group ${group}`;
    const title = `restarts ${which} on ${namesOf(hosts)}, if they still run with the old settings`;
    const effect = hosts.some(({ name }) => isMaster(cluster, name, group))
      ? 'switchover'
      : 'nothing';
    const names = hosts.map(({ name }) => name);
    const check = (name: string) => {
      if (cluster === undefined) return;
      requireRestartable(cluster, name);
      requireLosslessStepDown(cluster, name, group);
    };
    return joinPlans(
      changing({ kind: 'restart', group }, title, names, { effect }),
      ...names.map((name) =>
        refusalOf(() => check(name), 'resolve that first, because the change needs a restart'),
      ),
    );
  });
}
