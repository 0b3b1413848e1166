// Which host has every confirmed commit of the services that replicate their data. A master is chosen only when that
// is known (D4), and the charter names the last record that it needs before it accepts writes.
import { type Duration, NEVER } from '@koi/lib/base/time';
import {
  type DataPoint,
  describeLosable,
  type InSyncSet,
  sealsNeeded,
} from '@koi/lib/protocol/in-sync-set';
import { isReadReplica, type ServiceReport } from '@koi/lib/protocol/report';
import { compareServiceData } from '@koi/lib/protocol/service-data';
import { type Charter, commandFor, lackOfData } from '../facts/charter.ts';
import type { Waiting } from '../facts/view.ts';
import { adviceOnMissingData, describeSetBack } from './missing-data.ts';
import type { Roster, RosterEntry } from './roster.ts';
import type { RuleInput } from './rule-input.ts';
import {
  highestPoint,
  hostsIn,
  isEmpty,
  isHeard,
  isSealed,
  NO_DATA,
  type SealInput,
  sealedOf,
  serviceOf,
  setBackOf,
} from './seal-answers.ts';
import { foreignServices } from './service-homes.ts';
import { unprovenHosts, withUnproven } from './unproven-standbys.ts';

/** A set, and how many of its members have to seal. */
interface SealQuorum {
  readonly set: InSyncSet;
  readonly seals: number;
}

/** How long a service's settings wait for missing members before they accept the loss. */
const LOSS_AFTER: Duration = 10_000;

/** The fields of an in-sync set without proposed members and without positions. */
const NOTHING = { next: [], needed: undefined, end: undefined };

/**
 * Whether any service replicates its data, or may do so: it has an in-sync set, or a runner reports its replication.
 */
export function isReplicating({ charter, roster }: RuleInput): boolean {
  const { inSync } = charter;
  return inSync.length > 0 || roster.all().some((entry) => replicating(entry).length > 0);
}

/**
 * D4: returns the leader's wait for hosts in sync that have yet to seal, that is, to stop following the old master and
 * report their position. Undefined if enough have sealed.
 */
export function awaitedSeals(input: SealInput): Waiting | undefined {
  const { seal, now } = input;
  const open = wantedSeals(input).filter((quorum) => !isReached(quorum, input));
  if (open[0] === undefined) return awaitedCommonMember(input);
  const { set } = open[0];
  const sealed = hostsIn(sealedOf(set, input));
  const silent = set.members.filter((name) => !sealed.includes(name));
  const awaited = silent.length > 0 ? silent : set.members;
  const until = seal.answersDueAt;
  if (seal.number === undefined || now < until) {
    const verb = awaited.length === 1 ? 'reports' : 'report';
    const text = `${set.service} is waiting until ${awaited.join(' and ')} ${verb} what is on disk`;
    return { rule: 'data-awaited', text, until };
  }
  const atRisk = open.map((quorum) => quorum.set.service);
  const text = adviceOnMissingData(set, awaited, atRisk, input);
  return { rule: 'data-missing', text, until: NEVER };
}

/** Whether it is known which member of a set has every confirmed commit. */
function isReached({ set, seals }: SealQuorum, input: SealInput): boolean {
  const points = sealedOf(set, input);
  return set.end !== undefined || (points.length >= seals && !lacksRecentCopy(set, points));
}

/** D6: returns the wait for an administrator if each host that could be master is in only some of the sets. */
function awaitedCommonMember(input: SealInput): Waiting | undefined {
  const { charter } = withAllSets(input);
  const ready = charter.inSync
    .flatMap(({ members }) => members)
    .filter((name) => isHeard(name, input))
    .filter((name) => ['standby', 'master'].includes(input.roster.get(name)?.report?.state ?? ''));
  if (ready.length === 0 || ready.some((name) => lackOfData(name, charter) === undefined))
    return undefined;
  const sets = charter.inSync.map(
    ({ service, members }) => `${service} on ${members.join(' and ')}`,
  );
  const cause = `none of the ready hosts is in sync for all services (${sets.join(', ')})`;
  const order = commandFor(charter, 'promote --accept-loss');
  const text = `${cause}. Bring the last master back. Or, to accept the loss of data and continue, run ${order}`;
  return { rule: 'data-missing', text, until: NEVER };
}

/**
 * With `off`, whether none of those that have sealed has followed the last master until now. Epoch 0: it has what a
 * restart has left on its disk, and others may have much more. Position 0: it has nothing.
 */
function lacksRecentCopy({ members, commits }: InSyncSet, sealed: readonly DataPoint[]): boolean {
  const best = highestPoint(sealed)?.data ?? '0';
  if (commits !== 'off' || compareServiceData(best, '1') >= 0) return false;
  return best === '0' || sealed.length < members.length;
}

/**
 * Whether an election must wait to learn if this host replicates a service that has no in-sync set in the charter. True
 * while that service has not answered the request to seal.
 */
export function mayReplicate({ report }: RosterEntry, { charter, seal, now }: SealInput): boolean {
  // A cluster's first election waits for the answer. A later one waits only for a moment, since a status may hang.
  if (seal.number === undefined || (charter.epoch > 0 && now >= seal.answersDueAt)) return false;
  const known = charter.inSync.map(({ service }) => service);
  const isOpen = ({ name, replication }: ServiceReport) =>
    replication !== undefined && replication.sealed !== seal.number && !known.includes(name);
  return report?.services.some(isOpen) === true;
}

/**
 * D4: whether an election waits for this host's seal, although enough other hosts have sealed. That applies to a host
 * that declined recently: it may have been elected before it sealed, with a later history than the others had. Without
 * the wait, it could be elected and decline again and again.
 */
export function owesSealAfterDecline({ report }: RosterEntry, input: SealInput): boolean {
  const { charter, seal, now } = input;
  if (report?.sinceDeclined === undefined || now >= seal.answersDueAt) return false;
  const awaited = charter.inSync.filter(({ commits, end }) => commits !== 'off' && !end);
  const isOpen = ({ name, replication }: ServiceReport) =>
    awaited.some(({ service }) => service === name) && replication?.sealed !== seal.number;
  return seal.number !== undefined && report.services.some(isOpen);
}

/**
 * Returns why missing data would block a failover if the master died now, as sentences such as "db would wait for b".
 * Empty if it would not.
 */
export function dataBlockingFailover(input: RuleInput): readonly string[] {
  const { charter, roster, now } = input;
  return charter.inSync.flatMap((set) => {
    const others = set.members.filter((name) => name !== charter.master);
    const missing = others.filter((name) => !roster.heard(roster.get(name), now));
    const setBacks = others.flatMap((host) => {
      const data = serviceOf(roster.get(host), set.service)?.replication?.durable;
      if (data === undefined || missing.includes(host) || roster.durable.isOvertaken(host))
        return [];
      return setBackOf(set, { host, data }, input) ?? [];
    });
    const unproven = unprovenHosts(set).filter((host) => others.includes(host));
    const unfit = new Set([...missing, ...hostsIn(setBacks), ...unproven]);
    if (others.length - unfit.size >= sealsNeeded(set)) return [];
    if (setBacks.length > 0) return setBacks.map((one) => describeSetBack(set.service, one));
    if (missing.length > 0) return `${set.service} would have to wait for ${missing.join(' and ')}`;
    if (unproven.length > 0)
      return `${set.service} on ${unproven.join(' and ')} has not caught up since maintenance ended`;
    return `${set.service}: no standby has all ${describeLosable(set)}`;
  });
}

/**
 * Returns a copy of the input whose charter also has in-sync sets for the replicating services that it has not recorded
 * yet. D6 holds for those sets too.
 */
export function withAllSets<Input extends SealInput>(input: Input): Input {
  const inSync = wantedSeals(input).map(({ set }) => set);
  return { ...input, charter: { ...input.charter, inSync } };
}

/** Returns the in-sync sets to store when `chosen` is elected. They name the log position that the new master needs. */
export function setsAfterElection(chosen: string, input: SealInput): readonly InSyncSet[] {
  return wantedSeals(input).map(({ set }) => {
    const sealed = sealedOf(set, input);
    // With `off` nothing is guaranteed, so a host need not wait for one that it cannot reach.
    const needed = set.end ?? (set.commits === 'off' ? undefined : highestPoint(sealed));
    const members = membersAfterElection({ ...set, needed }, chosen, sealed, input);
    return { ...set, ...NOTHING, number: nextSetNumber(input.charter), members, needed };
  });
}

/** The hosts that count as in sync with a new master. The first case that applies decides. */
function membersAfterElection(
  { members, commits, needed, end }: InSyncSet,
  chosen: string,
  sealed: readonly DataPoint[],
  input: RuleInput,
): readonly string[] {
  if (!members.includes(chosen)) return [chosen];
  // If no other member is there to confirm commits, it may be the only one: it has all of `needed`.
  const hasStandby = members.some((name) => name !== chosen && isHeard(name, input));
  if (commits === 'available' && needed?.host === chosen && !hasStandby) return [chosen];
  // With `off`, a member that is away now would be enough for the next choice, without what is written meanwhile.
  if (commits === 'off' && end === undefined) {
    return members.filter((name) => name === chosen || sealed.some(({ host }) => host === name));
  }
  return members;
}

/**
 * D5: returns the in-sync sets after the master `holder` has given up its role. Each service that ended in order gets
 * its last position as `end`, unless a request to seal is open (`seal`): then the standbys were not to follow it to
 * that end.
 */
export function setsAfterRelease(
  holder: RosterEntry | undefined,
  charter: Charter,
  seal: number | undefined,
): readonly InSyncSet[] {
  return charter.inSync.map((set): InSyncSet => {
    const { replication } = serviceOf(holder, set.service) ?? {};
    const isInOrder = replication?.ended === charter.epoch && seal === undefined;
    if (holder === undefined || !isInOrder || replication.position === '') return set;
    return { ...set, end: { data: replication.position, host: holder.name } };
  });
}

/**
 * D7: returns the in-sync sets after an accepted loss, with `runner` as their only member. It can then become master
 * with the data that it has, although others may have more.
 */
export function setsAfterLoss(
  runner: string,
  { charter, roster }: RuleInput,
): readonly InSyncSet[] {
  const known = new Map(charter.inSync.map((set) => [set.service, set]));
  for (const { name, replication } of replicating(roster.get(runner))) {
    if (known.has(name) || !replication?.position) continue;
    known.set(name, { ...emptySet(name), commits: replication.commits ?? 'available' });
  }
  return [...known.values()].map((set) => {
    // With `off` it needs nothing, even if its disk is empty.
    const end = set.commits === 'off' ? { data: '0', host: runner } : undefined;
    // D9: it may have less than it has reported.
    const needed = { data: NO_DATA, host: runner };
    const proven = withUnproven(set, runner, []);
    return {
      ...proven,
      ...NOTHING,
      needed,
      end,
      number: nextSetNumber(charter),
      members: [runner],
    };
  });
}

/**
 * D7: decides whether a host's own settings accept the loss of the data for which the election waits (`blocked`).
 * Returns the new in-sync sets and the decision for the timeline, or undefined if no loss is accepted now.
 */
export function acceptedLoss(input: SealInput, blocked: Waiting | undefined) {
  const { roster, now, seal } = input;
  // A member may only be slow to seal, and have everything.
  if (blocked?.rule !== 'data-missing' || now < seal.answersDueAt + LOSS_AFTER) return undefined;
  const accepts = (entry: RosterEntry) =>
    roster.heard(entry, now) &&
    // D10: all hosts have the same settings, and only an administrator promotes a read replica.
    !isReadReplica(entry.report) &&
    replicating(entry).some(({ replication }) => replication?.acceptsLoss) &&
    risksOnlyAccepted(entry, input);
  const subject = roster.all().find(accepts)?.name;
  if (subject === undefined) return undefined;
  const text = `the settings of ${subject} allow the loss of data`;
  return { inSync: setsAfterLoss(subject, input), subject, rule: 'accept-loss', text } as const;
}

/** D7: whether a host has every confirmed commit of the services whose settings accept no loss. */
function risksOnlyAccepted(entry: RosterEntry, input: SealInput): boolean {
  return wantedSeals(input).every(({ set, seals }) => {
    if (set.commits === 'off' || serviceOf(entry, set.service)?.replication?.acceptsLoss)
      return true;
    const points = sealedOf(set, input);
    const own = points.find(({ host }) => host === entry.name);
    if (own === undefined || points.length < seals) return false;
    return points.every(({ data }) => compareServiceData(own.data, data) >= 0);
  });
}

/** Returns an initial in-sync set, with the number 0, for a service that the charter does not know. */
export function emptySet(service: string, members: readonly string[] = []): InSyncSet {
  return { service, number: 0, members, commits: 'available', ...NOTHING };
}

/**
 * Returns the number for an in-sync set that changes now: the charter's next revision. No earlier set has that number,
 * even if the charter has lost its sets.
 */
export function nextSetNumber({ revision }: Charter): number {
  return revision + 1;
}

/** Returns all in-sync sets, recorded or not, each with the number of seals that it needs. */
function wantedSeals(input: SealInput): readonly SealQuorum[] {
  const known = input.charter.inSync.map((set) => ({ set, seals: sealsNeeded(set) }));
  return [...known, ...unrecordedSets(input)];
}

/**
 * Returns sets for the services that have data although the charter has no set, as in a record of commit ef68232. Their
 * agents may have stored a list of members. Returns none if such a service reports no replication on some host, because
 * it could not seal there.
 */
function unrecordedSets(input: SealInput): readonly SealQuorum[] {
  const { charter, roster, now } = input;
  const heard = roster.all().filter((entry) => roster.heard(entry, now));
  const services = heard.flatMap(({ report }) => report?.services ?? []);
  const sealed = services.filter((service) => isSealed(input)(service) && !isEmpty(service));
  const names = new Set(sealed.map(({ name }) => name));
  for (const { service } of charter.inSync) names.delete(service);
  // M16: the set of a service that has moved away is in its new group.
  for (const service of foreignServices(charter)) names.delete(service);
  const cannotSeal = ({ name, data, replication }: ServiceReport) =>
    names.has(name) && data !== undefined && replication === undefined;
  if (services.some(cannotSeal)) return [];
  return [...names].map((name) => {
    const left = sealed.find((service) => service.name === name);
    const { replicas = [], commits = 'available' } = left?.replication ?? {};
    const set = { ...emptySet(name, replicas), commits };
    if (replicas.length > 0) return { set, seals: sealsNeeded(set) };
    const members = holdersOfAll({ ...set, members: hostsOf(name, charter, roster, now) }, input);
    return { set: { ...set, members }, seals: members.length };
  });
}

/**
 * Returns the members of a set for which no agent has stored a list. All hosts with the service have to seal. Then only
 * those with the most data remain: one with less may lack confirmed commits, and would be enough for the next election.
 */
function holdersOfAll(set: InSyncSet, input: SealInput): readonly string[] {
  const sealed = sealedOf(set, input);
  if (set.commits === 'off' || sealed.length < set.members.length) return set.members;
  const best = highestPoint(sealed)?.data ?? NO_DATA;
  return sealed.filter(({ data }) => compareServiceData(data, best) === 0).map(({ host }) => host);
}

/** The runners whose service has data, and those that are not heard. */
function hostsOf(service: string, { runners }: Charter, roster: Roster, now: number) {
  return runners.filter((name) => {
    const entry = roster.get(name);
    const found = serviceOf(entry, service);
    return !roster.heard(entry, now) || (found !== undefined && !isEmpty(found));
  });
}

function replicating(entry: RosterEntry | undefined): readonly ServiceReport[] {
  return entry?.report?.services.filter(({ replication }) => replication !== undefined) ?? [];
}
