// Makes the view of the cluster that an elector shows. The leader's view is complete. Other electors show the charter
// that they have and the reports that they receive.

import { type Instant, NEVER } from '@koi/lib/base/time';
import { describeLosable, type InSyncSet } from '@koi/lib/protocol/in-sync-set';
import { viewService } from '@koi/lib/protocol/service-view';
import { rejectionOf } from '../choice/eligibility.ts';
import type { RosterEntry } from '../choice/roster.ts';
import { undoneSwitchoverReason } from '../choice/switchover-trial.ts';
import { type Charter, foundingCharter, isRemoved } from '../facts/charter.ts';
import type { ListedElector } from '../facts/options.ts';
import { CHANGE } from '../facts/rule-names.ts';
import type {
  ClusterView,
  ElectorView,
  OwnView,
  ReplicatedService,
  RunnerView,
} from '../facts/view.ts';
import { outranks, type Peers } from '../leadership/peers.ts';
import { abandonedSwitchoverReason, isChoice } from '../timeline/failovers.ts';
import { readinessOf } from './failover-readiness.ts';
import { serviceWarnings } from './host-warnings.ts';
import { listenerWarnings } from './load-balancers.ts';
import { resetWarnings, storageWarnings } from './safeguards.ts';
import type { ViewSource } from './view-source.ts';

/**
 * Builds the cluster's status for one group of services: master, electors, runners, readiness for a failover, and
 * warnings.
 */
export function describeCluster(source: ViewSource): ClusterView {
  const { charter = foundingCharter(), term, leader, now } = source;
  const { revision, master, epoch, maintenance, manual, target, decisions, reports } = charter;
  const { text: waiting = '', until = NEVER } = source.mastership?.waiting ?? {};
  const electors = viewElectors(source);
  const known = source.roster.all().filter(({ name }) => !isRemoved(name, charter));
  const names = new Set([...charter.runners, ...known.map(({ name }) => name)]);
  const failures = known.flatMap(({ name: runner, report }) =>
    (report?.failures ?? []).map((failure) => ({ runner, ...failure })),
  );
  return {
    revision,
    master,
    epoch,
    maintenance,
    manual,
    target,
    returnTo: charter.returnTo,
    decisions,
    ...(reports && { reports }),
    term,
    leader,
    electors,
    waiting,
    runners: [...names].sort().map((name) => viewRunner(name, source)),
    waitingFor: until === NEVER ? undefined : Math.max(0, until - now),
    ...readinessOf(source, electors),
    givenUp: abandonedSwitchoverReason(decisions),
    undone: undoneSwitchoverReason(decisions),
    warnings: [
      ...serviceWarnings(source),
      ...storageWarnings(source),
      ...resetWarnings(source),
      ...listenerWarnings(source),
    ],
    failures: failures.sort((a, b) => a.at - b.at),
    replicated: replicatedServices(source.charter, servicesOfMaster(source)),
    ...(charter.exclusions && { exclusions: charter.exclusions }),
    ...(charter.restart && { restart: charter.restart }),
  };
}

/** All listed electors, the highest rank first. */
export function viewElectors(source: ViewSource): readonly ElectorView[] {
  return [...source.options.electors]
    .sort((a, b) => (outranks(a, b) ? -1 : 1))
    .map((elector) => viewElector(elector, source));
}

function viewElector({ name, address, priority }: ListedElector, source: ViewSource): ElectorView {
  const self = name === source.options.name;
  const peer = self ? undefined : source.peers.find(name);
  const heard = self || (peer !== undefined && source.peers.heard(peer, source.now));
  const follows = heard ? 'follower' : 'unknown';
  const role = self ? source.role : name === source.leader ? 'leader' : follows;
  const charter = self ? source.voter.charter !== undefined : (peer?.hasCharter ?? false);
  const problem = self ? problemOf(source) : heard ? peerProblem(peer, source) : '';
  const standstill = source.peers.absenceOf(name, source.now);
  return { name, address, priority, role, heard, charter, problem, standstill };
}

/** Returns what prevents another elector from taking part, or '' if nothing is known to. */
function peerProblem(peer: ReturnType<Peers['find']>, source: ViewSource): string {
  if (peer === undefined || peer.digest === undefined) return '';
  if (!source.peers.agrees(peer)) return 'its elector list or timing settings differ';
  if (peer.isUnreachable)
    return `${source.options.name} cannot reach it at ${peer.listed?.address}`;
  if (!peer.hasCharter && source.voter.charter !== undefined)
    return "it has not received the cluster's state yet";
  return peer.condition?.diskProblem ?? '';
}

function viewRunner(name: string, source: ViewSource): RunnerView {
  const { roster, charter, options, now } = source;
  const entry = roster.get(name);
  const heard = roster.heard(entry, now);
  const against = charter && rejectionOf(name, { charter, roster, options, now });
  const rejected = entry === undefined ? 'not heard' : (against?.reason ?? '');
  return {
    name,
    state: heard ? entry.report.state : 'disconnected',
    report: entry && withReadings(entry, heard, now),
    scriptTimes: entry?.scriptTimes,
    reportAge: entry?.report === undefined ? undefined : now - entry.heardAt,
    stopped: charter?.stopped.includes(name) ?? false,
    rejected: name === charter?.master && heard ? '' : rejected,
  };
}

function withReadings(
  { report, readings }: RosterEntry,
  isHeard: boolean,
  now: Instant,
): RunnerView['report'] {
  if (report === undefined || readings === undefined) return report;
  const circumstances = { elapsed: now - readings.at, isHeard };
  const services = report.services.map((one) => viewService(one, readings.all, circumstances));
  return { ...report, services };
}

/** The view of an elector about itself: its term, its binding, its charter, and its problem. */
export function describeItself(source: ViewSource): OwnView {
  const { term, role, leader, voter, now } = source;
  const boundTo = voter.binding.to(now);
  const boundFor = boundTo === undefined ? undefined : voter.binding.until - now;
  const charter = voter.charter?.version;
  return { term, role, boundTo, boundFor, charter, leader, problem: problemOf(source) };
}

/** A sentence that says what prevents an elector from taking part. Empty if nothing does. */
function problemOf({ voter, peers, now }: ViewSource): string {
  if (!voter.disk.works(now))
    return `its disk is failing or too slow: ${voter.disk.problem || 'a write is overdue'}`;
  if (voter.listDiffers())
    return "its elector list differs from the charter's by more than one elector";
  if (voter.charter === undefined && peers.hearsCharter(now))
    return 'it has no saved state, and is waiting to receive it from the leader';
  return peers.condition?.diskProblem ?? '';
}

/** Returns the names of the master's services, or undefined if it has not reported them lately. */
function servicesOfMaster({ roster, charter, now }: ViewSource): readonly string[] | undefined {
  const entry = roster.get(charter?.master);
  if (!roster.heard(entry, now) || entry.hasShownServices !== true) return undefined;
  return entry.report.services.filter(({ removed }) => removed !== true).map(({ name }) => name);
}

/**
 * Returns each replicating service with the hosts that have every confirmed commit, and a sentence about them.
 * `onMaster`: the master's services, if known, so that the sentence can point out a removed one.
 */
export function replicatedServices(
  charter: Charter | undefined,
  onMaster?: readonly string[],
): readonly ReplicatedService[] {
  return (charter?.inSync ?? []).map((set) => {
    const { service, members, number } = set;
    // An election may leave its master alone in the set without an `in-sync` event.
    const isChange = (event: Charter['decisions'][number]) =>
      event.rule === CHANGE.inSync
        ? event.service === service
        : isChoice(event) && members.length === 1 && members[0] === event.subject;
    const since = charter?.decisions.findLast(isChange)?.at;
    // D12: the charter may still have the set of a removed service, which nobody updates any more.
    const text =
      onMaster?.includes(service) === false
        ? `${service}: the master ${charter?.master} does not have this service; last in sync: ${members.join(', ')}`
        : describeSet(set, charter?.master, charter?.maintenance === true);
    return { service, number, inSync: members, since, text };
  });
}

function describeSet(set: InSyncSet, master: string | undefined, isMaintained: boolean): string {
  const { service, members, commits } = set;
  const onlyOn = `${service}: the last ${describeLosable(set)} exist only on`;
  if (master === undefined) {
    if (members.length === 1) return `${onlyOn} ${members[0]}`;
    return `${service}: in sync with the last master: ${members.join(', ')}`;
  }
  const others = members.filter((name) => name !== master);
  if (others.length === 0) return `${onlyOn} ${master}`;
  // No status runs in maintenance, so a standby may have stopped since.
  if (isMaintained)
    return `${service}: in sync with ${master} when maintenance began: ${others.join(', ')}`;
  const are = others.length === 1 ? 'is' : 'are';
  const late = commits === 'off' ? '; writes do not wait for them' : '';
  return `${service}: ${others.join(' and ')} ${are} in sync with ${master}${late}`;
}

/** Returns the warnings of all named groups, and one for each service that is in two groups. */
export function groupWarnings(view: ClusterView): readonly string[] {
  const own = (view.groups ?? []).flatMap(({ name, warnings = [] }) =>
    warnings.map((text) => `group ${name}: ${text}`),
  );
  return [...own, ...servicesInTwoPlaces(view)];
}

/** Returns a warning for each service that more than one group supervises, as one whose home is `shared` (M16). */
function servicesInTwoPlaces({ runners, groups = [] }: ClusterView): readonly string[] {
  const places = new Map<string, string[]>();
  for (const { name, runners: own } of [{ name: '', runners }, ...groups]) {
    const services = own
      .filter(({ state }) => state !== 'disconnected')
      .flatMap(({ report }) => report?.services ?? [])
      .filter(({ removed }) => !removed);
    for (const service of new Set(services.map((one) => one.name))) {
      const place = name === '' ? 'in no group' : `in group ${name}`;
      places.getOrInsert(service, []).push(place);
    }
  }
  return [...places]
    .filter(([, found]) => found.length > 1)
    .map(
      ([service, found]) =>
        `service ${service} is ${found.join(' and ')}: ` +
        'put it in the same group on all hosts, or it may be promoted twice',
    );
}
