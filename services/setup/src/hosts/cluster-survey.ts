// Finds the hosts of a running cluster and their state, before a command changes anything.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { fullName } from '@koi/lib/base/host-names';
import type { ElectorEntry } from '@koi/lib/config/config';
import { hostOf } from '@koi/lib/config/config-address';
import { refused } from '@koi/lib/terminal/command-failure';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import {
  announce,
  type Entrance,
  findEntrance,
  identityOf,
  type Member,
  type ReachOptions,
  whyNoEntrance,
} from './cluster-entrance.ts';
import { excludedKey, isRemoved } from './excluded-machines.ts';
import { runs } from './host-facts.ts';
import { type HostAccess, type LoginAttempt, logIn } from './host-login.ts';
import { type KnownHost, rememberHosts } from './known-clusters.ts';
import type { StepOptions } from './setup-steps.ts';
import type { Host } from './shell-host.ts';
import { requireSupportedRelease } from './supported-release.ts';

export type { Member };

export interface SurveyOptions extends StepOptions, ReachOptions {}

/** The state of a cluster and its hosts before a command changes anything. */
export interface Survey {
  /** The host whose configuration and services count, and on which koi-admin runs. */
  readonly via: Member;
  /** Undefined: no elector answers. */
  readonly cluster: Cluster | undefined;
  readonly members: readonly Member[];
  /** The other hosts, each with the reason why nothing can be done there. */
  readonly absent: ReadonlyMap<string, string>;
  /** The likely ssh user for a further host. Each member has its own user. */
  readonly user: string;
}

/** The part of the executor that a survey needs. */
export interface Surveyor extends HostAccess {
  /** How a host is reached. `address`: empty if unknown. */
  hostAt(name: string, address: string, user: string): Promise<Host>;
  /** The cluster as its leader sees it, or else as this host does. Undefined: no elector answers. */
  cluster(host: Host): Promise<Cluster | undefined>;
}

/**
 * Finds the cluster and logs in to its hosts. Returns the cluster's state, the members that answer, and why the others
 * do not. It changes no host, but may update this user's remembered hosts. `except`: hosts that are not asked.
 * `leaving`: a host to avoid as `via`. Throws if a member's release is too old.
 */
export async function survey(
  session: CommandRun,
  surveyor: Surveyor,
  options: SurveyOptions,
  except: readonly string[] = [],
  leaving = '',
): Promise<Survey> {
  const entrance = await findEntrance(session, surveyor, options, except);
  const { via, cluster } = await chooseVia(session, surveyor, entrance, leaving);
  const addresses = new Map([
    ...(cluster?.runners ?? []).map(({ name, address }) => [name, address] as const),
    ...via.config.electors.map(({ name, address }) => [name, hostOf(address)] as const),
  ]);
  const others = [...addresses].filter(([name]) => name !== via.name && !except.includes(name));
  const ask = async (name: string, address: string) => {
    const host = await surveyor.hostAt(name, address, via.user);
    if (host.destination === '') return memberIn({ host, facts: await surveyor.facts(host) }, via);
    const at = async ({ destination, user: likely }: KnownHost) =>
      memberIn(
        await logIn(session, surveyor, { name, destination, user: options.user, likely }),
        via,
      );
    const known = entrance.known?.hosts.find((one) => one.name === name);
    const first = await (entrance.asked.get(name) ?? at(known ?? host));
    if (typeof first !== 'string' || known === undefined || known.destination === host.destination)
      return first;
    // A colleague may have changed the host's address.
    const second = await at({ ...host, user: known.user });
    return typeof second === 'string' ? first : second;
  };
  const found = await Promise.all(
    others.map(
      async ([name, address]) => [name, unlessReplaced(await ask(name, address), cluster)] as const,
    ),
  );
  const members = [
    via,
    ...found.flatMap(([, member]) => (typeof member === 'string' ? [] : member)),
  ];
  requireSupportedRelease(members);
  const absent = new Map(
    found.flatMap(([name, why]) => (typeof why === 'string' ? [[name, why] as const] : [])),
  );
  // Only a leader knows all hosts, and a host that is being added or removed may be missing.
  const isComplete = Boolean(cluster?.leader) && members.every(({ facts }) => !facts.unfinished);
  const stays = ({ name }: KnownHost) =>
    !isComplete || addresses.has(name) || except.includes(name);
  if (!options.dryRun && (entrance.known || options.via || options.user))
    await rememberHosts(session, identityOf(via), (known) => [...known.filter(stays), ...members]);
  return {
    via,
    // Ask again: waiting for a dead host takes long, and the cluster may have noticed its death only meanwhile.
    cluster: absent.size === 0 ? cluster : await surveyor.cluster(via),
    members: members.toSorted((one, other) => (one.name < other.name ? -1 : 1)),
    absent,
    user: options.user ?? members.find(({ user }) => user !== '')?.user ?? 'root',
  };
}

/**
 * Chooses the host through which the command works, and returns it with its view. The best host has an elector that
 * knows the leader, and all services. So a witness is chosen only if necessary.
 */
async function chooseVia(
  session: CommandRun,
  surveyor: Surveyor,
  { asked, isRemembered }: Entrance,
  leaving: string,
): Promise<Pick<Survey, 'via' | 'cluster'>> {
  const answers = await Promise.all(asked.values());
  const rank = (member: Member) =>
    (member.name === fullName(leaving, [...asked.keys()]) ? 0 : 8) +
    (runs(member.facts, 'elector') ? 4 : 0) +
    serviceRank(member);
  const ranked = answers
    .filter((one) => typeof one !== 'string')
    .toSorted((one, other) => rank(other) - rank(one));
  let best: Pick<Survey, 'via' | 'cluster'> | undefined;
  for (const via of ranked) {
    const cluster = await surveyor.cluster(via);
    if (best === undefined || cluster?.leader) best = { via, cluster };
    if (cluster?.leader) break;
  }
  const reasons = answers.filter((one) => typeof one === 'string');
  if (best === undefined) throw refused(...whyNoEntrance(session, reasons));
  if (isRemembered) announce(session, best.via);
  return best;
}

/**
 * Ranks a host as a source of services: 2 if it is active, 1 if it is passive and so may lack some, 0 without a runner.
 */
function serviceRank({ facts, config }: Member): number {
  if (!runs(facts, 'runner')) return 0;
  return config.runner.mode === 'active' ? 2 : 1;
}

/**
 * Returns the host from which to read the cluster's services: an active runner before a passive one, and `via` among
 * equals. Undefined if no member runs services.
 */
export function serviceSourceHost({ via, members }: Survey): Member | undefined {
  return [via, ...members]
    .filter((one) => serviceRank(one) > 0)
    .toSorted((one, other) => serviceRank(other) - serviceRank(one))[0];
}

/** The full name of a host that the user has named by a unique short one. */
export function hostNamed({ members, absent }: Survey, written: string): string {
  return fullName(written, [...members.map(({ name }) => name), ...absent.keys()]);
}

/** Returns the host from which to read the cluster's services. Throws if no host that answers runs koi-runner. */
export function requireServiceSourceHost(seen: Survey): Member {
  const model = serviceSourceHost(seen);
  if (model !== undefined) return model;
  throw refused('none of the reachable hosts runs koi-runner', ...seen.absent.values());
}

/** Removes hosts that have left the cluster from this user's list. */
export async function forgetHosts(
  session: CommandRun,
  { via }: Survey,
  names: readonly string[],
): Promise<void> {
  await rememberHosts(session, identityOf(via), (known) =>
    known.filter(({ name }) => !names.includes(name)),
  );
}

/** P14: an earlier machine may answer at its successor's address, and must not get that host's files or a new key. */
function unlessReplaced(found: Member | string, cluster: Cluster | undefined): Member | string {
  if (typeof found === 'string' || isRemoved(cluster, found.name)) return found;
  if (excludedKey(cluster, found) === undefined) return found;
  return `the host at ${found.destination} is an earlier machine named ${found.name}, which was replaced`;
}

/** Returns the host of a login as a member of the cluster of `via`, or why it is not one. */
function memberIn({ host, facts }: LoginAttempt, via: Member): Member | string {
  if (typeof facts === 'string') return facts;
  const { config } = facts;
  if (config === undefined) return `${host.name} has no configuration`;
  if (config.name === host.name && config.cluster === via.config.cluster)
    return { ...host, facts, config };
  return `the host at ${host.destination} is ${config.name} of cluster ${config.cluster}, not ${host.name}`;
}

/**
 * Returns the cluster's view of each group of services. The first entry has the services in no group, and an empty
 * `group`. `option`: the arguments that select the group for koi-admin.
 */
export function groupsIn(cluster: Cluster) {
  return [
    { ...cluster, group: '', option: [] as readonly string[] },
    ...cluster.groups.map((group) => ({
      ...group,
      group: group.name,
      option: ['--group', group.name],
    })),
  ];
}

/** Whether the cluster is in contact with this daemon of the host `name`. Without `daemon`, either one counts. */
export function isHeard(
  cluster: Cluster | undefined,
  name: string,
  daemon?: 'elector' | 'runner',
): boolean {
  const elector = cluster?.electors.some((one) => one.name === name && one.heard) === true;
  const runner =
    cluster?.runners.some((one) => one.name === name && one.state !== RunnerState.DISCONNECTED) ===
    true;
  return daemon === undefined ? elector || runner : { elector, runner }[daemon];
}

export type ElectorList = readonly ElectorEntry[];

/** Whether two elector lists have the same entries, in any order. */
export function isSameList(one: ElectorList, other: ElectorList): boolean {
  const sorted = (list: ElectorList) => list.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  return deepEqual(sorted(one), sorted(other));
}

/** Throws if `via` has missed a change of the elector list, and so cannot represent the cluster. */
function requirePresentList({ via, members }: Survey): void {
  const sharing = ({ config }: Member) =>
    members.filter((one) => isSameList(one.config.electors, config.electors));
  const model = members.find((one) => sharing(one).length > sharing(via).length);
  if (model === undefined) return;
  throw refused(
    `the elector list on ${via.name} differs from the one on ${sharing(model)
      .map(({ name }) => name)
      .join(', ')}`,
    `to correct it, run \`koi-setup add-host ${via.name} --via ${model.name}\``,
  );
}

/**
 * Returns the leader's view of the cluster. Throws if nobody leads, or if `via` has another elector list than most
 * hosts.
 */
export function requireLeaderView(seen: Survey): Cluster {
  requirePresentList(seen);
  const { cluster, via } = seen;
  if (cluster !== undefined && cluster.leader !== '') return cluster;
  const voters = via.config.electors.map(({ name }) => name);
  if (cluster === undefined && !voters.includes(via.name))
    throw refused(
      `${via.name} is not a voting host, so koi-setup cannot query the cluster through it`,
      `use a voting host instead, for example with --via ${voters[0]}`,
    );
  throw refused('nobody leads', ...leaderlessHints(seen));
}

function leaderlessHints({ via, members, absent }: Survey): readonly string[] {
  const voters = via.config.electors.map(({ name }) => name);
  const stopped = members
    .filter(({ name, facts }) => voters.includes(name) && !runs(facts, 'elector'))
    .map(({ name }) => `start koi-elector on ${name}`);
  const silent = voters.flatMap((name) => absent.get(name) ?? []);
  if (stopped.length + silent.length === 0)
    return [
      'all electors are running, so an election may be in progress: wait a few seconds, and try again',
      'if the problem persists, check the load on those hosts and the network ' +
        'between them. Run `koi-setup status` for details',
    ];
  return [
    ...stopped,
    ...silent,
    'if a majority of the voting hosts is gone for good, ' +
      'run `koi-setup continue-without HOST...` to continue with the rest',
  ];
}

/** Returns a member with its roles, by which koi chooses the hosts that keep the CA. */
export function keeperOf(member: Member, { via, cluster }: Survey) {
  const votes = via.config.electors.some(({ name }) => name === member.name);
  const { units, enabled } = member.facts;
  // A runner that the leader has never heard of runs no services.
  const isKnown = !cluster?.leader || cluster.runners.some(({ name }) => name === member.name);
  return { ...member, votes, runsServices: isKnown && `${units} ${enabled}`.includes('runner') };
}

/** Throws if a host that the cluster hears cannot be used over ssh, or if a member lacks koi-setup. */
export function requireReach({ absent, members, cluster }: Survey): void {
  for (const [name, why] of absent) {
    if (isHeard(cluster, name))
      throw refused(
        why,
        `${name} is active in the cluster, so this command must be able to log in to ` +
          'it: fix the login, or name another user with --user',
      );
  }
  const bare = members.filter(({ facts }) => facts.setup === '').map(({ name }) => name);
  if (bare.length > 0)
    throw refused(`koi-setup is missing on ${bare.join(', ')}`, 'install koi there first');
}
