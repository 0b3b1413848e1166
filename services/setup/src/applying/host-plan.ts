// Plans which hosts are founded, added, removed and upgraded.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { HANDED_BACK } from '@koi/lib/services/hand-back';
import { namesOf } from '../adding/service-recipe.ts';
import { isHeard } from '../hosts/cluster-survey.ts';
import { excludedKey, isRemoved } from '../hosts/excluded-machines.ts';
import { hasPath, PKI, runs } from '../hosts/host-facts.ts';
import type { KnownCluster } from '../hosts/known-clusters.ts';
import type { ReachedHost } from '../hosts/new-host.ts';
import { CLUSTER_FILE } from './cluster-file.ts';
import type { ClusterState, FoundHost } from './cluster-state.ts';
import { type Description, servicesOf } from './description.ts';
import {
  changing,
  isMaster,
  joinPlans,
  masterLast,
  obstructed,
  type Plan,
  type Wishes,
} from './plan.ts';

/** With fewer voters, the restart of one leaves no majority, and the master loses its lease. */
const VOTERS_MIN = 3;

/** Whether the cluster has yet to start for the first time. An interrupted `init` may have started some daemons. */
export function isUnfounded({ hosts, cluster }: ClusterState): boolean {
  return (
    !cluster?.leader &&
    hosts.some(({ isMember, wanted }) => wanted.votes && !isMember) &&
    hosts.every(({ tree, facts }) => Object.keys(tree).length === 0 && facts.unfinished === '')
  );
}

/** Whether a host has anything other than this package. */
export function lacksPackage({ facts }: ReachedHost, { packageDigest }: Wishes): boolean {
  return packageDigest !== undefined && facts.installed !== `${packageDigest} ${facts.version}`;
}

/** Returns an obstacle if services run, and the restart of an elector would stop them. */
export function guardMajority(
  cluster: Cluster | undefined,
  voters: number,
  what: string,
): Partial<Plan> {
  const hasServices = [cluster, ...(cluster?.groups ?? [])].some((one) =>
    one?.runners.some(({ services }) => services.length > 0),
  );
  if (voters >= VOTERS_MIN || !hasServices) return {};
  return obstructed(
    `${what} restarts koi-elector, and with fewer than ${VOTERS_MIN} voting hosts that can stop the services`,
    'add a witness first, or do it by hand between `koi-admin maintenance on` and `koi-admin maintenance off`',
  );
}

/** Plans the upgrade of koi on these members. `voters`: how many hosts vote by then. */
export function planUpgrade(
  members: readonly ReachedHost[],
  cluster: Cluster | undefined,
  wishes: Wishes,
  voters: number,
): Plan {
  const outdated = masterLast(members, cluster).filter((host) => lacksPackage(host, wishes));
  return joinPlans(
    ...outdated.map(({ name, facts }) =>
      changing(
        { kind: 'upgrade' },
        `installs the package on ${name}, which has koi ${facts.version}`,
        [name],
      ),
    ),
    outdated.length === 0 ? {} : guardMajority(cluster, voters, 'an upgrade'),
  );
}

/** Plans `init`, unless this user knows a cluster of that name which has other hosts, and so may still be running. */
export function planFounding(
  { name }: Description,
  { hosts }: ClusterState,
  { create }: Wishes,
  known: readonly KnownCluster[],
): Plan {
  const voters = hosts.filter(({ wanted }) => wanted.votes);
  const others = known
    .filter((one) => one.name === name)
    .flatMap((one) => one.hosts)
    .filter(({ destination }) => !hosts.some((host) => host.destination === destination));
  const isNew = hosts.every(({ facts }) => facts.trusted === '');
  return joinPlans(
    changing(
      { kind: 'init' },
      `creates the cluster ${name} and its certificate authority on ${namesOf(voters)}`,
      voters.map((one) => one.name),
    ),
    others.length > 0 && isNew && !create.includes(name)
      ? obstructed(
          `koi-setup remembers a cluster named ${name} on ${namesOf(others)}, and would create a second one`,
          `list its hosts in ${CLUSTER_FILE}, or choose another name, or add --create ${name}`,
        )
      : {},
  );
}

function planAddition(host: FoundHost, { hosts, cluster }: ClusterState, isResumed: boolean) {
  const { name, wanted, facts, isMember } = host;
  const listed = cluster?.electors.find((one) => one.name === name);
  const hasMoved = listed !== undefined && listed.address !== (wanted.address ?? listed.address);
  const lacksVote = wanted.votes && listed === undefined;
  if (
    facts.config !== undefined &&
    excludedKey(cluster, host) !== undefined &&
    !isRemoved(cluster, name)
  )
    return obstructed(
      `the host at ${host.destination} is an earlier machine named ${name}, which was replaced`,
      `correct the address of ${name} in ${CLUSTER_FILE}. ` +
        `To use this machine again, run \`koi-setup add-host ${name}\``,
    );
  // An outdated checkout must not undo a removal, so this needs the command of its own.
  if (facts.config !== undefined && isRemoved(cluster, name) && !isResumed)
    return obstructed(
      `${name} was removed from the cluster, but ${CLUSTER_FILE} still lists it`,
      `delete it from the file, or run \`koi-setup add-host ${name}\` to admit it again`,
    );
  if (isMember && !hasMoved && !lacksVote && !isResumed) return {};
  if (facts.config === undefined && isHeard(cluster, name))
    return obstructed(
      `another host named ${name} is already running in this cluster`,
      `check the address of ${name} in ${CLUSTER_FILE}`,
    );
  const existing = new Set(hosts.flatMap(({ tree }) => [...servicesOf(tree).keys()]));
  const isServing = runs(facts, 'runner');
  const without =
    wanted.isPassive && !isServing ? wanted.differs.filter((one) => existing.has(one)) : [];
  const isKnown = listed !== undefined || cluster?.runners.some((one) => one.name === name);
  const title = hasMoved
    ? `changes the address of ${name} from ${listed.address} to ${wanted.address}`
    : facts.config === undefined
      ? `${isKnown ? 'replaces' : 'adds'} the host ${name}`
      : isMember
        ? `completes the membership of ${name}, ${wanted.votes ? 'with' : 'without'} a vote`
        : `starts koi on ${name}, where it is stopped or not enabled`;
  return changing({ kind: 'add-host', without }, title, [name]);
}

/** Returns what keeps a described host from having its role. `apply` never takes a role away from a host. */
function guardRole(
  { name, wanted, facts }: FoundHost,
  cluster: Cluster | undefined,
  wishes: Wishes,
) {
  if (facts.noteFiles.split('\n').includes(HANDED_BACK) && !runs(facts, 'runner'))
    return obstructed(
      `the services on ${name} were handed back to systemd`,
      `to use koi there again, run \`koi-setup add-host ${name}\` or \`koi-setup init\``,
    );
  if (facts.setup === '' && wishes.packageDigest === undefined)
    return obstructed(`koi is not installed on ${name}`, 'add --package FILE to install it');
  if (wanted.isWitness && cluster?.runners.some((one) => one.name === name))
    return obstructed(
      `${name} runs services, but ${CLUSTER_FILE} lists it as a witness`,
      `list it under \`hosts\`, or first remove it with \`koi-setup remove-host ${name}\``,
    );
  if (!wanted.votes && cluster?.electors.some((one) => one.name === name))
    return obstructed(
      `${name} votes, but ${CLUSTER_FILE} says that it does not`,
      `correct the file, or run \`koi-setup remove-host ${name} --vote-only\``,
    );
  return {};
}

/**
 * Plans the additions and removals of hosts. Dead hosts leave first, and working ones last, so that the cluster always
 * has as many working voters as possible. `resumed`: the host of an interrupted change, which precedes all others.
 */
export function planHosts(state: ClusterState, wishes: Wishes, resumed: string | undefined): Plan {
  const { hosts, cluster } = state;
  const all = [...(cluster?.electors ?? []), ...(cluster?.runners ?? [])].map(({ name }) => name);
  // The cluster forgets a host that has been off for long, but the CA does not.
  const forgotten = wishes.remove.filter(
    (name) =>
      !isRemoved(cluster, name) &&
      hosts.some(({ facts }) => hasPath(facts, `${PKI}/nodes/${name}/host.pem`)) &&
      !hosts.some(({ tree }) => servicesOf(tree).has(name)),
  );
  const surplus = [
    ...new Set([...all, ...forgotten, ...(resumed === undefined ? [] : [resumed])]),
  ].filter((name) => !hosts.some((one) => one.name === name));
  const removal = (name: string) =>
    wishes.remove.includes(name)
      ? changing(
          { kind: 'remove-host' },
          `removes the host ${name}, and leaves its data on it`,
          [name],
          {
            effect: isMaster(cluster, name) ? 'switchover' : 'nothing',
          },
        )
      : obstructed(
          `the cluster has the host ${name}, but ${CLUSTER_FILE} does not`,
          `add it to the file, or add --remove ${name} to remove it`,
        );
  const leaving = masterLast(
    surplus.map((name) => ({ name })),
    cluster,
  ).map(({ name }) => name);
  const joining = hosts.filter(({ wanted }) => !(wanted.votes && isUnfounded(state)));
  const plan = joinPlans(
    ...hosts.map((host) => guardRole(host, cluster, wishes)),
    ...leaving.filter((name) => !isHeard(cluster, name)).map(removal),
    ...joining.map((host) => planAddition(host, state, host.name === resumed)),
    ...leaving.filter((name) => isHeard(cluster, name)).map(removal),
  );
  const rank = ({ hosts: [name] }: Plan['changes'][number]) => Number(name !== resumed);
  return { ...plan, changes: plan.changes.toSorted((one, other) => rank(one) - rank(other)) };
}
