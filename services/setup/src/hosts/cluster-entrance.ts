// Finds the cluster that a command is about: that of --via, of this machine, or the one that this user has reached
// before. It never chooses between several.
import type { Config } from '@koi/lib/config/config';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { CONFIG_FILE, configFile } from '@koi/lib/terminal/config-choice';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { authoritiesIn, type Facts, THIS_HOST } from './host-facts.ts';
import { type HostAccess, logIn, loginHints, readHost } from './host-login.ts';
import {
  type ClusterIdentity,
  clustersFile,
  isSameCluster,
  type KnownCluster,
  type KnownHost,
  knownClusters,
} from './known-clusters.ts';
import { type Host, overSsh, requireUser, thisHost } from './shell-host.ts';

export interface ReachOptions {
  readonly cluster?: string;
  readonly user?: string;
  readonly via?: string;
}

/** A host that answers, and has the cluster's configuration. */
export interface Member extends Host {
  readonly facts: Facts;
  readonly config: Config;
}

/** The hosts through which a command can reach its cluster. */
export interface Entrance {
  /** Undefined: this user has not reached the cluster before. */
  readonly known: KnownCluster | undefined;
  /** Whether the hosts come from `known`, and not from the command line or this machine. */
  readonly isRemembered: boolean;
  /** The pending logins, by host name. Each yields a member, or the reason why the host cannot be used. */
  readonly asked: ReadonlyMap<string, Promise<Member | string>>;
}

/** Returns the name and the CA fingerprints that identify a member's cluster. */
export function identityOf({ config, facts }: Pick<Member, 'config' | 'facts'>): ClusterIdentity {
  return { name: config.cluster, authorities: [...authoritiesIn(facts.trusted)] };
}

/**
 * Finds the hosts through which a command can reach its cluster: the host of --via, this machine, or the remembered
 * hosts. Throws if no cluster or several match. `except`: remembered hosts that are not asked.
 */
export async function findEntrance(
  session: CommandRun,
  access: HostAccess,
  options: ReachOptions,
  except: readonly string[] = [],
): Promise<Entrance> {
  if (configFile(session) !== CONFIG_FILE)
    throw misused(`this command works only with the default configuration file, ${CONFIG_FILE}`);
  requireUser(options.user);
  const clusters = knownClusters(session);
  const member =
    options.via === undefined
      ? await thisMember(access, clusters, options.cluster)
      : await namedMember(session, access, clusters, options.via, options);
  if (member !== undefined) {
    const known = clusters.find((one) => isSameCluster(one, identityOf(member)));
    const asked = new Map([[member.name, Promise.resolve(member)]]);
    return { known, isRemembered: false, asked };
  }
  const known = chooseCluster(session, clusters, options.cluster);
  const hosts = known.hosts.filter(({ name }) => !except.includes(name));
  const asked = new Map(hosts.map((host) => [host.name, askKnown(access, known, host, options)]));
  return { known, isRemembered: true, asked };
}

/**
 * Returns the error message and the hints for the case that no remembered host can be used. `reasons`: one for each
 * host.
 */
export function whyNoEntrance(
  session: CommandRun,
  reasons: readonly string[],
): readonly [message: string, ...hints: string[]] {
  return [
    [
      ...reasons,
      'koi-setup cannot reach the cluster through any of the hosts that it remembers',
    ].join('\n'),
    `these hosts are listed in ${clustersFile(session)}. To use another host or user, add --via HOST or --user NAME`,
  ];
}

/** Prints on standard error which cluster and login were chosen for the user. */
export function announce({ terminal }: CommandRun, { config, user, destination }: Member): void {
  terminal.err(`cluster ${config.cluster}, through ${user}@${destination}\n`);
}

/** Returns this machine as a member of the wanted cluster, or undefined if a remembered cluster has to be used. */
async function thisMember(
  access: HostAccess,
  clusters: readonly KnownCluster[],
  wanted: string | undefined,
): Promise<Member | undefined> {
  const host = thisHost(THIS_HOST);
  const facts = await access.facts(host);
  if (typeof facts === 'string') {
    if (clusters.some(({ name }) => name === wanted)) return undefined;
    throw refused(facts, ...loginHints(host, facts));
  }
  const { config, units, enabled } = facts;
  if (config === undefined || config.cluster !== (wanted ?? config.cluster)) return undefined;
  // An administrator's workstation has a koi.yaml for koi-admin, but no daemons.
  if (units + enabled === '' && clusters.length > 0) return undefined;
  return { ...host, name: config.name, facts, config };
}

/** Logs in to the host of --via. Throws unless it is a member of the wanted cluster. */
async function namedMember(
  session: CommandRun,
  access: HostAccess,
  clusters: readonly KnownCluster[],
  via: string,
  options: ReachOptions,
): Promise<Member> {
  const written = readHost(via);
  const known = clusters
    .flatMap(({ hosts }) => hosts)
    .find(({ destination }) => destination === written.destination);
  const login = { ...written, user: written.user ?? options.user, likely: known?.user };
  const { host, facts } = await logIn(session, access, login);
  if (typeof facts === 'string') throw refused(facts, ...loginHints(host, facts));
  const { config } = facts;
  if (config === undefined)
    throw refused(
      `${host.name} does not belong to a cluster`,
      'use --via to name a host that does',
    );
  if (config.cluster !== (options.cluster ?? config.cluster))
    throw refused(`${host.name} belongs to cluster ${config.cluster}, not to ${options.cluster}`);
  return { ...host, name: config.name, facts, config };
}

function chooseCluster(
  session: CommandRun,
  clusters: readonly KnownCluster[],
  wanted: string | undefined,
): KnownCluster {
  const [first, ...more] = clusters.filter(({ name }) => name === (wanted ?? name));
  if (first !== undefined && more.length === 0) return first;
  if (clusters.length === 0)
    throw refused(
      `this host does not belong to a cluster${wanted === undefined ? '' : ` named ${wanted}`}`,
      "run the command on one of the cluster's hosts, or name one with --via HOST, which koi-setup then remembers",
    );
  throw misused(
    first === undefined
      ? `koi-setup does not know a cluster named ${wanted}`
      : 'koi-setup knows several clusters: choose one with --cluster',
    ...clusters.map(
      (one) => `${optionFor(one, clusters)}: ${one.hosts.map(({ name }) => name).join(', ')}`,
    ),
    `they are listed in ${clustersFile(session)}`,
  );
}

/**
 * Returns the command-line option that selects a cluster among the known ones: `--cluster NAME`, or `--via HOST` if the
 * name is ambiguous.
 */
export function optionFor({ name, hosts }: KnownCluster, all: readonly KnownCluster[]): string {
  const [host] = hosts;
  if (host === undefined || all.filter((one) => one.name === name).length === 1)
    return `--cluster ${name}`;
  return `--via ${host.name}${host.destination === host.name ? '' : `=${host.destination}`}`;
}

/** Logs in to a remembered host. Returns it as a member, or why it is unreachable or no longer a member. */
async function askKnown(
  access: HostAccess,
  cluster: KnownCluster,
  { name, destination, user }: KnownHost,
  options: ReachOptions,
): Promise<Member | string> {
  const host = overSsh(name, destination, options.user ?? user);
  const facts = await access.facts(host);
  if (typeof facts === 'string') return facts;
  const { config } = facts;
  if (config === undefined) return `${name} has no configuration`;
  if (config.name !== name) return `the host at ${destination} is ${config.name}, not ${name}`;
  if (isSameCluster(cluster, identityOf({ config, facts }))) return { ...host, facts, config };
  return `${name} now belongs to another cluster, or has a new CA`;
}
