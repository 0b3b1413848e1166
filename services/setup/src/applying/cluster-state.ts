// Finds out what the hosts of a description have now. It changes nothing.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { hostOf } from '@koi/lib/config/config-address';
import { listIn } from '@koi/lib/services/host-inventory';
import { fullUnitName } from '@koi/lib/services/unit-name';
import { refused } from '@koi/lib/terminal/command-failure';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import type { ReachOptions } from '../hosts/cluster-entrance.ts';
import { runs, shareAuthority } from '../hosts/host-facts.ts';
import { type LoginAttempt, logIn, loginHints } from '../hosts/host-login.ts';
import type { Executor } from '../hosts/host-work.ts';
import { knownClusters } from '../hosts/known-clusters.ts';
import { logInToNewHost, type ReachedHost } from '../hosts/new-host.ts';
import { requireUser } from '../hosts/shell-host.ts';
import { requireSupportedRelease } from '../hosts/supported-release.ts';
import { unitsIn } from '../hosts/tree-changes.ts';
import type { ServiceTree } from '../own-host/service-tree.ts';
import { CLUSTER_FILE, type WantedHost } from './cluster-file.ts';
import type { Description } from './description.ts';

export interface FoundHost extends ReachedHost {
  readonly wanted: WantedHost;
  /** Whether it runs the daemons that it should. Any other host still has to join. */
  readonly isMember: boolean;
  /** Empty if it has no koi.yaml. */
  readonly tree: ServiceTree;
  /** The units that the described services name, and that the host lacks. */
  readonly missingUnits: readonly string[];
}

export interface ClusterState {
  /** In the order of the description. */
  readonly hosts: readonly FoundHost[];
  /** The leader's view, if there is one. Undefined: no elector answers. */
  readonly cluster: Cluster | undefined;
}

/** Logs in to all described hosts. Throws if one does not answer, or belongs to another cluster. */
export async function reachHosts(
  executor: Executor,
  session: CommandRun,
  description: Description,
  { user }: ReachOptions,
): Promise<readonly ReachedHost[]> {
  const remembered = knownClusters(session)
    .filter(({ name }) => name === description.name)
    .flatMap(({ hosts }) => hosts);
  const attempts = await Promise.all(
    description.hosts.map(async ({ name, address }) => {
      const found = await executor.hostAt(name, hostOf(address), requireUser(user));
      const known = remembered.find((one) => one.name === name);
      const destination = (address === undefined && known?.destination) || found.destination;
      const login = { name, destination, user, likely: known?.user };
      const first: LoginAttempt =
        found.destination === ''
          ? { host: found, facts: await executor.facts(found) }
          : await logIn(session, executor, login);
      return { first, login, address };
    }),
  );
  const hosts: ReachedHost[] = [];
  // One after the other, because ssh may ask about each host's key.
  for (const { first, login, address } of attempts) {
    const mayRetry =
      first.host.destination !== '' && (address !== undefined || session.terminal.ask);
    const { host, facts } =
      typeof first.facts === 'string' && mayRetry
        ? await logInToNewHost(session, executor, login, address)
        : first;
    if (typeof facts === 'string')
      throw refused(
        facts,
        ...loginHints(host, facts),
        `if ${host.name} is gone for good, delete it from ${CLUSTER_FILE}, and add --remove ${host.name}`,
      );
    hosts.push({ ...host, facts });
  }
  requireOneCluster(description, hosts);
  requireSupportedRelease(hosts);
  return hosts;
}

function requireOneCluster(description: Description, hosts: readonly ReachedHost[]): void {
  const hint = `check the names and addresses in ${CLUSTER_FILE}`;
  const [first] = hosts.filter(({ facts }) => facts.trusted !== '');
  for (const { name, destination, facts } of hosts) {
    const { config, trusted } = facts;
    if (config !== undefined && (config.name !== name || config.cluster !== description.name))
      throw refused(
        `the host at ${destination || name} is ${config.name} of cluster ${config.cluster}, ` +
          `not ${name} of cluster ${description.name}`,
        hint,
      );
    if (first !== undefined && trusted !== '' && !shareAuthority(trusted, first.facts.trusted))
      throw refused(
        `${first.name} and ${name} have different CAs, and so belong to different clusters`,
        hint,
      );
  }
}

/** Returns the leader's view, or else that of any elector among these hosts. */
export async function viewOf(executor: Executor, hosts: readonly ReachedHost[]) {
  let view: Cluster | undefined;
  for (const host of hosts.filter(({ facts }) => runs(facts, 'elector'))) {
    view = (await executor.cluster(host)) ?? view;
    if (view?.leader) break;
  }
  return view;
}

/** Returns the systemd units that a service needs. */
export function unitsOf({
  path,
  files,
  written,
}: Description['services'][number]): readonly string[] {
  const tree = Object.fromEntries(
    Object.entries(files).map(([name, file]) => [`${path}/${name}`, file]),
  );
  return [...unitsIn(tree, []), ...listIn(written, 'base-unit').filter(Boolean).map(fullUnitName)];
}

/** Asks all hosts at once for their services and units, and one of them for the cluster. */
export async function observe(
  executor: Executor,
  description: Description,
  reached: readonly ReachedHost[],
): Promise<ClusterState> {
  const units = description.services.flatMap(unitsOf);
  const find = async (host: ReachedHost, wanted: WantedHost): Promise<FoundHost> => {
    const { facts } = host;
    const works = (daemon: 'elector' | 'runner') =>
      runs(facts, daemon) && facts.enabled.includes(daemon);
    const [tree, missingUnits] = await Promise.all([
      facts.config === undefined || facts.setup === '' || wanted.isWitness
        ? {}
        : executor.download(host),
      units.length === 0 || wanted.isWitness ? [] : executor.missingUnits(host, units),
    ]);
    const isMember = (!wanted.votes || works('elector')) && (wanted.isWitness || works('runner'));
    return { ...host, wanted, isMember, tree, missingUnits };
  };
  const found = description.hosts.flatMap((wanted) =>
    reached.filter(({ name }) => name === wanted.name).map((host) => find(host, wanted)),
  );
  const [cluster, hosts] = await Promise.all([viewOf(executor, reached), Promise.all(found)]);
  return { hosts, cluster };
}
