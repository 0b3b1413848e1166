// Plans which services are added, changed, removed and restarted.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { CheckResult } from '@koi/gen/koi/cluster/v1/service_pb';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { listIn } from '@koi/lib/services/host-inventory';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { hasRole, isShipped } from '@koi/lib/settings/shipped-agents';
import { groupOf } from '../adding/adding-survey.ts';
import { namesOf } from '../adding/service-recipe.ts';
import { diffOfFile } from '../hosts/file-diff.ts';
import { UNWATCHED } from '../hosts/host-facts.ts';
import { compareTrees, differingServices, type FileChange } from '../hosts/tree-changes.ts';
import type { ClusterState } from './cluster-state.ts';
import { type Description, type Service, servicesOf, type WantedService } from './description.ts';
import {
  changing,
  type Effect,
  isMaster,
  joinPlans,
  masterLast,
  type Plan,
  type Wishes,
  worstOf,
} from './plan.ts';
import {
  guardChange,
  guardCreation,
  guardFiles,
  guardPassive,
  guardUnits,
  type Holder,
} from './service-guards.ts';

/** How the servers report that they do not listen on a new virtual address yet. */
const LISTENING = ['listen_addresses', 'bind_address', 'bind'];

/** Returns the hosts whose services count. A host that joins gets those of a member, so it needs no comparison. */
function holdersOf({ tree }: Description, { hosts, cluster }: ClusterState): readonly Holder[] {
  const runners = hosts.filter(({ wanted }) => !wanted.isWitness);
  const members = runners.filter(({ isMember }) => isMember);
  return masterLast(members.length > 0 ? members : runners, cluster).map((host) => ({
    ...host,
    services: servicesOf(host.tree),
    differences: compareTrees(tree, host.tree, differingServices(host.wanted.differs)),
  }));
}

function diffsOf(
  holders: readonly Holder[],
  names: readonly string[],
  isShown = (_: FileChange) => true,
) {
  return holders.flatMap(({ name, facts, differences }) => {
    const directory = facts.config?.runner.servicesDirectory ?? '/etc/koi/services';
    const changes = names.flatMap((one) => differences.get(one) ?? []).filter(isShown);
    return changes.map((change) => diffOfFile(name, directory, change));
  });
}

/**
 * Whether `add-service` adds the service, with its packages, passwords and checks. That command writes only
 * koi-service.yaml, so a service that may need its other files to start is copied instead.
 */
function isAddedByAgent({ agent, files }: Service): boolean {
  if (hasRole(agent, 'database', 'pooler', 'files', 'volume')) return true;
  return isShipped(agent) && Object.keys(files).length === 1;
}

const isSettings = ({ path }: FileChange) => path.endsWith(`/${SERVICE_FILE}`);

/** Whether some hosts lack the service, and the others have it as described, as after an interrupted command. */
function isAddition({ name, path, text }: WantedService, holders: readonly Holder[]): boolean {
  const differing = holders.filter(({ differences }) => differences.has(name));
  const copies = differing.flatMap(({ services }) => services.get(name) ?? []);
  return (
    copies.length < differing.length &&
    copies.every((one) => one.path === path && one.text === text)
  );
}

/** Returns the most that clients can notice when a service is added. Its first host may have to become master. */
function effectOfAdding({ agent, group }: Service, earlier: readonly Service[]): Effect {
  if (!hasRole(agent, 'database', 'application', 'address', 'files')) return 'nothing';
  if (earlier.some((one) => one.group === group)) return 'switchover';
  return hasRole(agent, 'database', 'application') ? 'restart' : 'nothing';
}

/** Whether a host has to restart its services when this one changes from `present` to `wanted`. */
function needsRestart(wanted: WantedService, present: Service, { services }: Description): boolean {
  const hasDatabase = services.some(
    ({ agent, group }) => group === wanted.group && hasRole(agent, 'database'),
  );
  const keys =
    wanted.agent === 'virtual-ip' && hasDatabase ? ['addresses'] : wanted.restartSettings;
  return keys.some((key) => !deepEqual(listIn(wanted.written, key), listIn(present.written, key)));
}

/** Returns the hosts on which a described setting in this group is not in force until a restart. */
export function awaitingRestart(
  { services }: Description,
  cluster: Cluster | undefined,
  group: string,
) {
  const { runners = [] } = (cluster && groupOf(cluster, group)) ?? {};
  // A server that only listens on more addresses than it needs can wait for its next restart.
  const isUnheard = runners
    .flatMap((runner) => runner.services.flatMap(({ checks }) => checks))
    .some(({ name, result }) => name === 'has-listener' && result === CheckResult.FAILED);
  const isPending = (name: string, pending: string) => {
    const own = services.find((one) => one.name === name)?.restartSettings ?? [];
    return pending
      .split(', ')
      .some((key) => own.includes(key) || (isUnheard && LISTENING.includes(key)));
  };
  return runners
    .filter((runner) =>
      runner.services.some(({ name, pendingRestart }) => isPending(name, pendingRestart)),
    )
    .map(({ name }) => name);
}

function planRestarts(
  description: Description,
  cluster: Cluster | undefined,
  holders: readonly Holder[],
) {
  const byGroup = Map.groupBy(description.services, ({ group }) => group);
  return [...byGroup].map(([group, services]) => {
    const waiting = awaitingRestart(description, cluster, group);
    const hosts = holders.filter(
      (host) =>
        waiting.includes(host.name) ||
        services.some((wanted) => {
          const present = host.differences.has(wanted.name) && host.services.get(wanted.name);
          return present && needsRestart(wanted, present, description);
        }),
    );
    if (hosts.length === 0) return {};
    const which = group === '' ? 'the services' : `the group ${group}`;
    const title = `restarts ${which} on ${namesOf(hosts)}, if they still run with the old settings`;
    const effect = hosts.some(({ name }) => isMaster(cluster, name, group))
      ? 'switchover'
      : 'nothing';
    return changing(
      { kind: 'restart', group },
      title,
      hosts.map(({ name }) => name),
      { effect },
    );
  });
}

/** Returns what clients notice when a service or an agent changes on a host. */
function effectOfChange(
  name: string,
  host: Holder,
  { services }: Description,
  cluster: Cluster | undefined,
): Effect {
  const [wanted, present] = [services.find((one) => one.name === name), host.services.get(name)];
  if (!host.differences.has(name) || !isMaster(cluster, host.name, present?.group))
    return 'nothing';
  if (present === undefined) return 'reload';
  if (wanted === undefined) return 'stop';
  return wanted.agent === present.agent && wanted.group === present.group ? 'reload' : 'restart';
}

/** Plans the additions in the order in which the services start, and then one copy with all other differences. */
export function planServices(description: Description, state: ClusterState, wishes: Wishes): Plan {
  const { services, hasServices } = description;
  const { cluster } = state;
  const holders = holdersOf(description, state);
  const live = [...new Map(holders.flatMap((host) => [...host.services])).values()];
  const differing = [...new Set(holders.flatMap(({ differences }) => [...differences.keys()]))];
  const surplus = live
    .map(({ name }) => name)
    .filter((name) => differing.includes(name) && !services.some((one) => one.name === name));
  const removed = surplus.filter((name) => wishes.remove.includes(name));
  const additions = services.filter((one) => isAddition(one, holders));
  const isComplete = (one: Service) => !isAddedByAgent(one) || Object.keys(one.files).length === 1;
  const changed = differing.filter(
    (name) =>
      !surplus.includes(name) && !additions.some((one) => one.name === name && isComplete(one)),
  );
  const hostsWith = (names: readonly string[]) =>
    holders.filter(({ differences }) => names.some((name) => differences.has(name)));
  const addition = (service: WantedService, index: number) => {
    const { name } = service;
    const hosts = hostsWith([name]);
    const isNew = !live.some((one) => one.name === name);
    const earlier = [...live, ...additions.slice(0, index)].filter((one) => one.name !== name);
    const spared = [...changed, ...additions.slice(index + 1).map((one) => one.name)];
    const byAgent = isAddedByAgent(service);
    return joinPlans(
      isNew ? guardCreation(service, earlier, wishes) : {},
      byAgent ? guardPassive(service, hosts) : {},
      changing(
        byAgent
          ? { kind: 'add-service', service }
          : { kind: 'copy-services', changed: [name], spared, removed: [] },
        `adds the service ${name} on ${namesOf(hosts)}`,
        hosts.map((one) => one.name),
        {
          effect:
            isNew || service.agent === 'virtual-ip' ? effectOfAdding(service, earlier) : 'nothing',
          files: diffsOf(hosts, [name], (file) => !byAgent || isSettings(file)),
        },
      ),
    );
  };
  const copied = [...changed, ...removed];
  const unwatched = holders.filter(({ facts }) => facts.noteFiles.split('\n').includes(UNWATCHED));
  const targets = holders.filter(
    (host) => hostsWith(copied).includes(host) || (hasServices && unwatched.includes(host)),
  );
  const verbs = [
    ...(changed.length > 0 ? [`changes ${changed.join(', ')}`] : []),
    ...(removed.length > 0 ? [`stops and removes ${removed.join(', ')}`] : []),
  ];
  const isAdded = ({ path }: FileChange) =>
    additions.some((one) => isAddedByAgent(one) && path === `${one.path}/${SERVICE_FILE}`);
  const copy = changing(
    { kind: 'copy-services', changed, spared: [], removed },
    `${verbs.join(', and ') || 'finishes an interrupted copy of the services'} on ${namesOf(targets)}`,
    targets.map(({ name }) => name),
    {
      effect: worstOf(
        targets.flatMap((host) =>
          copied.map((name) => effectOfChange(name, host, description, cluster)),
        ),
      ),
      files: diffsOf(targets, copied, (file) => !isAdded(file)),
    },
  );
  const kept = surplus
    .filter((name) => hasServices && !removed.includes(name))
    .map(
      (name) =>
        `the cluster has the service ${name}, but the directory does not. To remove it, add --remove ${name}`,
    );
  return joinPlans(
    { kept },
    ...services.map((service) => guardChange(service, holders, cluster)),
    ...services.map((service) => guardUnits(service, state)),
    ...holders.map((host) => guardFiles(host, [...changed, ...additions.map(({ name }) => name)])),
    ...additions.map(addition),
    targets.length === 0 ? {} : copy,
    ...planRestarts(description, cluster, holders),
  );
}
