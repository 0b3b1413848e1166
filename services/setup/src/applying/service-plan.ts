// Plans which services are added, changed and removed.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { hasRole, isShipped } from '@koi/lib/settings/shipped-agents';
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
import { addressesOnlyIn, planRestarts } from './restart-plan.ts';
import {
  guardChange,
  guardCreation,
  guardDelays,
  guardFiles,
  guardPassive,
  guardUnits,
  type Holder,
} from './service-guards.ts';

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

/** Returns the most that clients can notice when a service is added. */
function effectOfAdding({ agent }: Service): Effect {
  return hasRole(agent, 'database', 'application') ? 'restart' : 'nothing';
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
  if (wanted === undefined || addressesOnlyIn(present, wanted).length > 0) return 'stop';
  return wanted.agent === present.agent && wanted.group === present.group ? 'reload' : 'restart';
}

/** How the services differ from the description, as names of services and agents. */
interface Comparison {
  readonly holders: readonly Holder[];
  /** Each service that any host has. */
  readonly live: readonly Service[];
  readonly additions: readonly WantedService[];
  readonly changed: readonly string[];
  readonly removed: readonly string[];
  /** Only the hosts have these, and the user has not named them. */
  readonly kept: readonly string[];
}

function compare(description: Description, state: ClusterState, { remove }: Wishes): Comparison {
  const { services } = description;
  const holders = holdersOf(description, state);
  const live = [...new Map(holders.flatMap((host) => [...host.services])).values()];
  const differing = [...new Set(holders.flatMap(({ differences }) => [...differences.keys()]))];
  const surplus = live
    .map(({ name }) => name)
    .filter((name) => differing.includes(name) && !services.some((one) => one.name === name));
  const additions = services.filter((one) => isAddition(one, holders));
  const isComplete = (one: Service) => !isAddedByAgent(one) || Object.keys(one.files).length === 1;
  const changed = differing.filter(
    (name) =>
      !surplus.includes(name) && !additions.some((one) => one.name === name && isComplete(one)),
  );
  const removed = surplus.filter((name) => remove.includes(name));
  const kept = description.hasServices ? surplus.filter((name) => !removed.includes(name)) : [];
  return { holders, live, additions, changed, removed, kept };
}

function hostsWith(holders: readonly Holder[], names: readonly string[]): readonly Holder[] {
  return holders.filter(({ differences }) => names.some((name) => differences.has(name)));
}

/** Plans the additions in the order in which the services start. Neighbours that are copied share one copy. */
function planAdditions({ holders, live, additions, changed }: Comparison, wishes: Wishes) {
  const starts = additions.flatMap((one, index) => {
    const before = additions[index - 1];
    return before === undefined || isAddedByAgent(one) || isAddedByAgent(before) ? index : [];
  });
  return starts.map((start, place) => {
    const end = starts[place + 1] ?? additions.length;
    const batch = additions.slice(start, end);
    const names = batch.map(({ name }) => name);
    const hosts = hostsWith(holders, names);
    const earlier = [...live, ...additions.slice(0, start)].filter(
      ({ name }) => !names.includes(name),
    );
    const fresh = batch.filter(({ name }) => !live.some((one) => one.name === name));
    const service = batch.find(isAddedByAgent);
    const spared = [...changed, ...additions.slice(end).map(({ name }) => name)];
    return joinPlans(
      ...fresh.map((one) => guardCreation(one, earlier, wishes)),
      service ? guardPassive(service, hosts) : {},
      changing(
        service
          ? { kind: 'add-service', service }
          : { kind: 'copy-services', changed: names, spared, removed: [] },
        `adds ${namesOf(batch)} on ${namesOf(hosts)}`,
        hosts.map(({ name }) => name),
        {
          effect: worstOf(fresh.map(effectOfAdding)),
          files: diffsOf(hosts, names, (file) => !service || isSettings(file)),
        },
      ),
    );
  });
}

/** Plans the one copy with all changes and removals. */
function planCopy(description: Description, cluster: Cluster | undefined, found: Comparison) {
  const { holders, additions, changed, removed } = found;
  const copied = [...changed, ...removed];
  const isUnwatched = ({ facts }: Holder) =>
    description.hasServices && facts.noteFiles.split('\n').includes(UNWATCHED);
  const differing = hostsWith(holders, copied);
  const targets = holders.filter((host) => differing.includes(host) || isUnwatched(host));
  if (targets.length === 0) return {};
  const verbs = [
    ...(changed.length > 0 ? [`changes ${changed.join(', ')}`] : []),
    ...(removed.length > 0 ? [`stops and removes ${removed.join(', ')}`] : []),
  ];
  const isAdded = ({ path }: FileChange) =>
    additions.some((one) => isAddedByAgent(one) && path === `${one.path}/${SERVICE_FILE}`);
  const effects = targets.flatMap((host) =>
    copied.map((name) => effectOfChange(name, host, description, cluster)),
  );
  return changing(
    { kind: 'copy-services', changed, spared: [], removed },
    `${verbs.join(', and ') || 'finishes an interrupted copy of the services'} on ${namesOf(targets)}`,
    targets.map(({ name }) => name),
    { effect: worstOf(effects), files: diffsOf(targets, copied, (file) => !isAdded(file)) },
  );
}

/** Plans the additions, then the other differences, and last the restarts that these need. */
export function planServices(description: Description, state: ClusterState, wishes: Wishes): Plan {
  const { services } = description;
  const { cluster } = state;
  const found = compare(description, state, wishes);
  const { holders, additions, changed } = found;
  const kept = found.kept.map(
    (name) =>
      `the cluster has the service ${name}, but the directory does not. To remove it, add --remove ${name}`,
  );
  return joinPlans(
    { kept },
    ...services.map((service) => guardChange(service, holders, cluster, wishes)),
    ...holders.map((host) => guardDelays(description, host, wishes)),
    ...services.map((service) => guardUnits(service, state)),
    ...holders.map((host) => guardFiles(host, [...changed, ...additions.map(({ name }) => name)])),
    ...planAdditions(found, wishes),
    planCopy(description, cluster, found),
    ...planRestarts(description, cluster, holders),
  );
}
