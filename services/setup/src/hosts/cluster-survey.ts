// Finds the hosts of a running cluster and their state, before a command changes anything.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Config, ElectorEntry } from '@koi/lib/config/config';
import { hostOf } from '@koi/lib/config/config-address';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { CONFIG_FILE, configFile } from '@koi/lib/terminal/config-choice';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { readNode } from '../pki/node-address.ts';
import type { Facts } from './host-facts.ts';
import type { StepOptions } from './setup-steps.ts';
import { type Host, overSsh, requireUser, thisHost } from './shell-host.ts';

export interface SurveyOptions extends StepOptions {
  readonly user?: string;
  readonly via?: string;
}

/** A host that answers, and has the cluster's configuration. */
export interface Member extends Host {
  readonly facts: Facts;
  readonly config: Config;
}

export interface Survey {
  /** The host whose configuration and services count, and on which koi-admin is typed. */
  readonly via: Member;
  /** Undefined: no elector answers. */
  readonly cluster: Cluster | undefined;
  readonly members: readonly Member[];
  /** The other hosts, each with the reason why nothing can be done there. */
  readonly absent: ReadonlyMap<string, string>;
  readonly user: string;
}

/** The questions of a survey. */
export interface Surveyor {
  /** How a host is reached. `address`: empty if unknown. */
  hostAt(name: string, address: string, user: string): Promise<Host>;
  /** The facts, or why there are none. */
  facts(host: Host): Promise<Facts | string>;
  /** The cluster as its leader sees it, or else as this host does. Undefined: no elector answers. */
  cluster(host: Host): Promise<Cluster | undefined>;
}

/** `except`: hosts that are not asked. */
export async function survey(
  session: CommandRun,
  surveyor: Surveyor,
  options: SurveyOptions,
  except: readonly string[] = [],
): Promise<Survey> {
  if (configFile(session) !== CONFIG_FILE)
    throw misused(`this command works on hosts whose daemons read ${CONFIG_FILE}`);
  const user = requireUser(options.user);
  const via = await firstMember(surveyor, options.via, user);
  const cluster = await surveyor.cluster(via);
  const addresses = new Map([
    ...(cluster?.runners ?? []).map(({ name, address }) => [name, address] as const),
    ...via.config.electors.map(({ name, address }) => [name, hostOf(address)] as const),
  ]);
  const others = [...addresses].filter(([name]) => name !== via.name && !except.includes(name));
  const found = await Promise.all(
    others.map(
      async ([name, address]) =>
        [name, await memberAt(surveyor, await surveyor.hostAt(name, address, user), via)] as const,
    ),
  );
  const members = [
    via,
    ...found.flatMap(([, member]) => (typeof member === 'string' ? [] : member)),
  ];
  const absent = new Map(
    found.flatMap(([name, why]) => (typeof why === 'string' ? [[name, why] as const] : [])),
  );
  return {
    via,
    // Waiting for a dead host takes long, and the cluster may have missed it only meanwhile.
    cluster: absent.size === 0 ? cluster : await surveyor.cluster(via),
    members: members.toSorted((one, other) => (one.name < other.name ? -1 : 1)),
    absent,
    user,
  };
}

async function firstMember(
  surveyor: Surveyor,
  written: string | undefined,
  user: string,
): Promise<Member> {
  const node = written === undefined ? undefined : readNode(written);
  const host = node
    ? overSsh(node.name, hostOf(node.address) || node.name, user)
    : thisHost('this host');
  const facts = await surveyor.facts(host);
  if (typeof facts === 'string') throw refused(facts);
  const { config } = facts;
  if (config !== undefined) return { ...host, name: config.name, facts, config };
  throw refused(
    `${host.name} belongs to no cluster`,
    'type the command on a host of the cluster, or name one with --via',
  );
}

async function memberAt(surveyor: Surveyor, host: Host, via: Member): Promise<Member | string> {
  const facts = await surveyor.facts(host);
  if (typeof facts === 'string') return facts;
  const { config } = facts;
  if (config === undefined) return `${host.name} has no configuration`;
  if (config.name === host.name && config.cluster === via.config.cluster)
    return { ...host, facts, config };
  return `${host.destination} is ${config.name} of cluster ${config.cluster}, and not ${host.name}`;
}

/** The services in no group, and each group. `group` is empty for the former. `option` names it to koi-admin. */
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

/** Whether the cluster hears a daemon of this host. */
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

export type List = readonly ElectorEntry[];

export function isSameList(one: List, other: List): boolean {
  const sorted = (list: List) => list.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  return deepEqual(sorted(one), sorted(other));
}

/** Throws if this host has missed a change of the elector list, and so cannot speak for the cluster. */
function requirePresentList({ via, members }: Survey): void {
  const sharing = ({ config }: Member) =>
    members.filter((one) => isSameList(one.config.electors, config.electors));
  const model = members.find((one) => sharing(one).length > sharing(via).length);
  if (model === undefined) return;
  throw refused(
    `${via.name} has another elector list than ${sharing(model)
      .map(({ name }) => name)
      .join(', ')}`,
    `\`koi-setup add-host ${via.name} --via ${model.name}\` gives it theirs`,
  );
}

/** Throws unless somebody leads, and this host has the list of the others. */
export function ledCluster(seen: Survey): Cluster {
  requirePresentList(seen);
  const { cluster, via } = seen;
  if (cluster !== undefined && cluster.leader !== '') return cluster;
  const voters = via.config.electors.map(({ name }) => name);
  if (cluster === undefined && !voters.includes(via.name))
    throw refused(
      `${via.name} does not vote, and so cannot ask the cluster`,
      `name a host that does: --via ${voters[0]}`,
    );
  throw refused(
    'nobody leads',
    'start electors, or repair the network, until a majority is connected',
    'if a majority is gone for good, `koi-setup continue-without HOST...` goes on with the others',
  );
}

/** Throws if a host that works would be left out, or could not take its steps. */
export function requireReach({ absent, members, cluster }: Survey): void {
  for (const [name, why] of absent) {
    if (isHeard(cluster, name))
      throw refused(why, `${name} works, so this command needs it: correct that, or use --user`);
  }
  const old = members.filter(({ facts }) => facts.setup === '').map(({ name }) => name);
  if (old.length > 0)
    throw refused(
      `${old.join(', ')} has an earlier release of koi, without koi-setup`,
      'upgrade it first',
    );
}
