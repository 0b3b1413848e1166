// Decides which services leave koi, and on which host each stays active. It goes by what the hosts have now, so the
// same command continues after an interruption.
import { type Cluster, RestartStep } from '@koi/gen/koi/cluster/v1/cluster_pb';
import {
  CheckResult,
  ReadReplicaState,
  type Service,
  ServiceState,
} from '@koi/gen/koi/cluster/v1/service_pb';
import { HANDED_BACK, type Handover, type HostService } from '@koi/lib/services/hand-back';
import { LOCAL_PREFIX } from '@koi/lib/settings/agent-folders';
import { isDatabase } from '@koi/lib/settings/databases';
import { type AgentRole, hasRole, shippedFactsOf } from '@koi/lib/settings/shipped-agents';
import { refused } from '@koi/lib/terminal/command-failure';
import { supportFor } from '../agent-support.ts';
import { groupsIn } from '../hosts/cluster-survey.ts';
import { DECLARED } from './declared-release.ts';
import type { Release } from './service-release.ts';

/** The order in which systemd gets the services. */
const START_ORDER: Readonly<Record<AgentRole, number>> = {
  volume: 1,
  address: 2,
  database: 3,
  application: 4,
  other: 4,
  pooler: 5,
  files: 6,
  job: 7,
};

/** If one of these checks does not pass, a restart of Redis could lose its data. */
const DISK_CHECKS = ['saves', 'finds-its-files'];

/** If one of these checks does not pass, a stopped server would not start again. */
const START_CHECKS = ['configuration-starts', 'configuration-loads'];

export interface HandBackSituation {
  readonly cluster: Cluster;
  /** The services of each host, by the host's name. */
  readonly hosts: ReadonlyMap<string, readonly HostService[]>;
  /** The services to hand back. Empty: all. */
  readonly names: readonly string[];
  readonly keepsStandbys: boolean;
}

/** The remaining work for one service. */
export interface Departure {
  readonly agent: string;
  readonly handover: Handover;
  /**
   * Whether the service has left the primary's services directory, so that no other host can become the primary any
   * more.
   */
  readonly isDecided: boolean;
  /** The hosts that have the service in their services directory. */
  readonly installed: readonly string[];
  /** The hosts on which systemd does not have the service yet, including those in `installed`. */
  readonly unreleased: readonly string[];
}

export interface DepartureChoice {
  readonly departures: readonly Departure[];
  /** The services that have been handed back. */
  readonly finished: readonly string[];
  readonly staying: readonly HostService[];
  /** An interrupted hand-back has left maintenance on. */
  readonly hasMaintenance: boolean;
}

/** A service as one host has it. */
type Copy = HostService & { readonly host: string };

/** Whether koi knows how systemd can run a service. A note shows that, even after the service has been removed. */
export function canLeave({
  agent,
  declaresUnits,
  note,
}: Omit<HostService, 'name' | 'isInstalled'>): boolean {
  return supportFor(agent).release !== undefined || declaresUnits === true || note !== undefined;
}

/** Returns the hand-back for the agent of a service that can leave. */
export function releaseOf({ agent }: { readonly agent: string }): Release {
  return supportFor(agent).release ?? DECLARED;
}

function rankOf({ agent }: Departure): number {
  return START_ORDER[shippedFactsOf(agent)?.role ?? 'other'];
}

/**
 * Returns the group in which a host reports the service, or that keeps its hosts in sync. Undefined if there is none.
 */
export function groupOf(service: string, cluster: Cluster) {
  return groupsIn(cluster).find(
    ({ runners, replicated }) =>
      replicated.some((one) => one.service === service) ||
      runners.some(({ services }) => services.some(({ name }) => name === service)),
  );
}

/** Returns the service as a host's runner has last reported it, or undefined if the report lacks it. */
export function reportedOn(host: string, service: string, cluster: Cluster): Service | undefined {
  return groupsIn(cluster)
    .flatMap(({ runners }) => runners.find(({ name }) => name === host)?.services ?? [])
    .find(({ name }) => name === service);
}

/**
 * Sorts the services into those still to hand back to systemd (each with its primary and remaining hosts), those
 * already handed back, and those that stay with koi. Throws if the hand-back would not be safe.
 */
export function chooseDepartures(situation: HandBackSituation): DepartureChoice {
  const { cluster, hosts, names } = situation;
  const all = [...hosts].flatMap(([host, services]) => services.map((one) => ({ ...one, host })));
  const byName = Map.groupBy(all, ({ name }) => name);
  requireKnown(names, byName);
  const isWanted = (one: HostService) =>
    (names.length === 0 || names.includes(one.name)) && canLeave(one);
  const wanted = [...byName.values()].filter((copies) => copies.some(isWanted));
  const open = wanted.filter((copies) => !isFinished(copies));
  const staying = [...byName.values()]
    .filter((copies) => !wanted.includes(copies))
    .flatMap((copies) => copies.find(({ isInstalled }) => isInstalled) ?? []);
  const isBegun = open.flat().some(({ note }) => note?.stage === 'noted');
  if (open.length > 0) requireCalm(cluster, open.flat());
  requirePoolersTogether(open.flat(), staying);
  requireVolumesTogether(open.flat(), staying, cluster);
  const departures = open
    .map((copies) => departureOf(copies, situation))
    .toSorted((one, other) => rankOf(one) - rankOf(other));
  const finished = wanted.filter(isFinished).flatMap(([copy]) => copy?.name ?? []);
  return { departures, finished, staying, hasMaintenance: cluster.maintenance && isBegun };
}

/** Throws if a named service does not exist, or cannot be handed back. */
function requireKnown(names: readonly string[], byName: ReadonlyMap<string, readonly Copy[]>) {
  for (const name of names) {
    const [copy] = byName.get(name) ?? [];
    if (copy === undefined) {
      const known = [...byName.keys()].join(', ') || 'none';
      throw refused(`no host has a service named ${name}`, `the services are: ${known}`);
    }
    if (byName.get(name)?.some(canLeave)) continue;
    const kind = copy.agent === '' ? 'has its own scripts' : `uses the agent ${copy.agent}`;
    throw refused(
      `${name} ${kind}, so koi does not know how to run it under systemd`,
      'write a systemd unit for it, remove the service with `koi-setup ' +
        'copy-services --delete`, and start the unit on one host',
      ...(copy.agent.startsWith(LOCAL_PREFIX)
        ? ["or add the key `hand-back` to the agent's traits.yaml"]
        : []),
    );
  }
}

function isFinished(copies: readonly Copy[]): boolean {
  const isOpen = copies.some(({ isInstalled, note }) => isInstalled || note?.stage === 'noted');
  return !isOpen && decidingCopy(copies)?.note?.stage !== 'released';
}

/** Returns the primary's copy of the service once it has left the services directory, otherwise undefined. */
function decidingCopy(copies: readonly Copy[]): Copy | undefined {
  return copies.find(
    ({ host, isInstalled, note }) => !isInstalled && note?.handover.primary === host,
  );
}

/** Throws during a rolling restart, and in maintenance unless a hand-back has begun. */
function requireCalm({ maintenance, restart }: Cluster, copies: readonly Copy[]): void {
  if (maintenance && copies.every(({ note }) => note === undefined))
    throw refused(
      'the cluster is in maintenance, so koi does not know the state of its services',
      'run `koi-admin maintenance off` first',
    );
  if (restart !== undefined && restart.step !== RestartStep.OVER)
    throw refused(
      'a rolling restart is in progress',
      'wait for it to finish, or cancel it with `koi-admin restart --cancel`',
    );
}

/**
 * Throws if only one of a pooler and its database would leave. A pooler learns of the primary from koi, so neither
 * works without the other.
 */
function requirePoolersTogether(leaving: readonly Copy[], staying: readonly HostService[]): void {
  const pairs = [
    ...staying.filter(({ pooled }) => leaving.some(({ name }) => name === pooled)),
    ...leaving.filter(({ pooled }) => staying.some(({ name }) => name === pooled)),
  ];
  const [pooler] = pairs;
  if (pooler === undefined) return;
  throw refused(
    `${pooler.name} sends its clients to the primary of ${pooler.pooled}, so the two must be handed back together`,
    `run \`koi-setup hand-back ${pooler.pooled} ${pooler.name}\``,
  );
}

/**
 * Throws if only one of a volume and a unit of its group would leave. koi mounts a volume only on its master, and after
 * the hand-back it would start the unit on a host without the data.
 */
function requireVolumesTogether(
  leaving: readonly Copy[],
  staying: readonly HostService[],
  cluster: Cluster,
): void {
  const isPair = (volume: HostService, unit: HostService) =>
    hasRole(volume.agent, 'volume') &&
    (shippedFactsOf(unit.agent)?.hasUnits || unit.declaresUnits) &&
    groupOf(volume.name, cluster)?.group === groupOf(unit.name, cluster)?.group;
  for (const one of leaving.filter(({ isInstalled }) => isInstalled)) {
    const others = staying
      .filter((other) => isPair(one, other) || isPair(other, one))
      .map(({ name }) => name);
    if (others.length === 0) continue;
    const all = new Set([...leaving.map(({ name }) => name), ...others]);
    throw refused(
      `${one.name} cannot be handed back without ${others.join(', ')}, ` +
        'because an application must run where its volume is mounted',
      `to hand them back together, run \`koi-setup hand-back ${[...all].join(' ')}\``,
    );
  }
}

function departureOf(copies: readonly Copy[], situation: HandBackSituation): Departure {
  const unreleased = copies.filter(
    ({ isInstalled, note }) => isInstalled || note?.stage === 'noted',
  );
  const decided = decidingCopy(copies)?.note?.handover;
  const agent = commonAgent(unreleased.length > 0 ? unreleased : copies);
  const handover = decided ?? newHandover(unreleased, situation);
  const departure = {
    agent,
    handover,
    isDecided: decided !== undefined,
    installed: copies.filter(({ isInstalled }) => isInstalled).map(({ host }) => host),
    unreleased: unreleased.map(({ host }) => host),
  };
  requireSameStandbyOption(
    decided ?? unreleased.find((one) => !one.isInstalled)?.note?.handover,
    situation,
  );
  if (decided !== undefined) requireNoRival(departure, situation.cluster);
  for (const { host, isInstalled, note } of unreleased) {
    const isNoted = note !== undefined && isSameHandover(note.handover, handover);
    if (!isInstalled || isNoted) continue;
    if (isDatabase(agent)) requireFit(host, handover, situation.cluster);
    else if (host === handover.primary) requireSoundPrimary(handover, situation.cluster);
  }
  return departure;
}

/** Whether two handovers have the same primary, epoch and --keep-standbys. */
export function isSameHandover(one: Handover, other: Handover): boolean {
  return (['primary', 'epoch', 'keepsStandbys'] as const).every((key) => one[key] === other[key]);
}

function commonAgent(copies: readonly Copy[]): string {
  const agent = copies[0]?.agent;
  if (agent !== undefined && copies.every((one) => one.agent === agent)) return agent;
  throw refused(
    `the hosts use different agents for ${copies[0]?.name}`,
    'run `koi-setup copy-services` to give them all the same one',
  );
}

/**
 * Chooses the primary of a new hand-back: the host that was promoted in the present epoch. It has every confirmed
 * commit, even if it has booted since. Throws if there is none.
 */
function newHandover(
  copies: readonly Copy[],
  { cluster, keepsStandbys }: HandBackSituation,
): Handover {
  const service = copies[0]?.name ?? '';
  const group = groupOf(service, cluster);
  const epoch = Number(group?.epoch ?? cluster.epoch);
  const hasServed = ({ host, note }: Copy) =>
    (host === group?.master && isServing(reportedOn(host, service, cluster))) ||
    (note?.handover.primary === host && note.handover.epoch === epoch);
  const primary = copies.find((one) => one.isInstalled && hasServed(one))?.host;
  if (primary === undefined)
    throw refused(
      `${service} is not promoted on any host, so koi cannot tell which host should keep running it`,
      cluster.maintenance
        ? 'run `koi-admin maintenance off` first'
        : 'run `koi-admin why` to see the cause',
    );
  const address = cluster.runners.find(({ name }) => name === primary)?.address ?? '';
  if (address === '' && copies.length > 1)
    throw refused(`koi does not know the address of ${primary} yet`, 'try again in a moment');
  return { service, primary, address, epoch, hosts: copies.map(({ host }) => host), keepsStandbys };
}

function isServing(service: Service | undefined): boolean {
  return service?.state === ServiceState.PROMOTED;
}

/**
 * Throws if --keep-standbys differs from the hand-back that has begun. A host that has left was prepared for only one
 * of the two ways.
 */
function requireSameStandbyOption(
  begun: Handover | undefined,
  { keepsStandbys }: HandBackSituation,
): void {
  if (begun === undefined || begun.keepsStandbys === keepsStandbys) return;
  const how = `${begun.keepsStandbys ? 'with' : 'without'} --keep-standbys`;
  throw refused(
    `the hand-back of ${begun.service} was started ${how}`,
    `run the command again ${how}`,
  );
}

/**
 * Throws if koi has promoted the service on another host than the chosen primary. A host that was given up may have
 * come back with the service.
 */
function requireNoRival({ handover, installed }: Departure, cluster: Cluster): void {
  const { service, primary } = handover;
  const rival = installed.find((host) => isServing(reportedOn(host, service, cluster)));
  if (rival === undefined) return;
  throw refused(
    `${service} was handed back on ${primary}, but koi has since promoted it on ${rival}`,
    `if ${primary} has the right data, run \`koi-admin stop ${rival}\`, and then run this command again`,
    `otherwise stop and disable the server on ${primary}, and remove ${HANDED_BACK}/${service} there`,
  );
}

/**
 * Throws if an address or a DNS name may not lead to the primary. After the hand-back nobody would ask the provider or
 * the name server again. Also throws if the primary has lost files that the standbys still have.
 */
function requireSoundPrimary({ service, primary }: Handover, cluster: Cluster): void {
  const checks = reportedOn(primary, service, cluster)?.checks ?? [];
  const wait = 'wait until `koi-admin why` no longer reports this';
  for (const { name, result, text } of checks) {
    if (name === 'provider-routes' && result !== CheckResult.PASSED)
      throw refused(
        `the provider might not be routing ${service} to ${primary}: ${text}`,
        `${wait}, or remove the setting provider`,
      );
    if (name === 'has-all-files' && result === CheckResult.FAILED)
      throw refused(`${primary} may be missing files of ${service}: ${text}`);
    // A warning of this check is only about the key's file.
    if (name === 'dns-name' && result === CheckResult.FAILED)
      throw refused(`the DNS name of ${service} might not point to ${primary}: ${text}`, wait);
  }
}

/** Throws if the host's database could not safely restart under systemd in its planned role. */
function requireFit(host: string, handover: Handover, cluster: Cluster): void {
  const { service, primary, keepsStandbys } = handover;
  const reported = reportedOn(host, service, cluster);
  const failing = (names: readonly string[]) =>
    reported?.checks.find(
      ({ name, result }) => names.includes(name) && result !== CheckResult.PASSED,
    );
  const mistake = host === primary || keepsStandbys ? failing(START_CHECKS) : undefined;
  if (mistake !== undefined)
    throw refused(`${service} on ${host} might fail to restart: ${mistake.text}`);
  if (host !== primary) {
    if (!keepsStandbys || follows(reported)) return;
    throw refused(
      `${service} on ${host} has not caught up with ${primary}, so it cannot be kept as a standby`,
      `wait until \`koi-admin why ${host}\` shows that it has caught up, or leave out --keep-standbys`,
    );
  }
  const check = failing(DISK_CHECKS);
  if (check !== undefined)
    throw refused(`a restart of ${service} on ${host} could lose data: ${check.text}`);
  // A standby of PostgreSQL stops its replay if its primary comes back with higher limits.
  if (keepsStandbys && reported?.pendingRestart.includes('max_'))
    throw refused(
      `${service} on ${host} needs a restart to apply ${reported.pendingRestart}`,
      'run `koi-admin restart` first',
    );
}

/** Whether a standby or read replica follows its primary well enough to be kept. */
function follows(service: Service | undefined): boolean {
  const replica = service?.replication?.readReplica;
  const isReplica = replica === ReadReplicaState.SERVING || replica === ReadReplicaState.DELAYED;
  return service?.state === ServiceState.STARTED && (service.promotable || isReplica);
}
