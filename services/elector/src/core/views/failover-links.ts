// Finds out whether the links between the hosts would carry a failover. Each daemon tries its own links, and reports
// their faults. A fault is a reason against READY if the failover needs that link, and otherwise a warning.
import type { Duration } from '@koi/lib/base/time';
import { sealsNeeded } from '@koi/lib/protocol/in-sync-set';
import type { LinkFault } from '@koi/lib/protocol/link-fault';
import { rejectionOf } from '../choice/eligibility.ts';
import { likelySuccessor } from '../choice/rules.ts';
import type { Charter } from '../facts/charter.ts';
import { type Reason, reasonFrom, unplanned } from '../facts/reason.ts';
import type { ClusterView, ElectorView } from '../facts/view.ts';
import { CALLED_WITHIN_HEARTBEATS, majority } from '../leadership/peers.ts';
import { heardRunners } from './heard-runners.ts';
import type { ViewSource } from './view-source.ts';

/** When an elector returns, the other daemons get this long to reconnect to it, and to report that they have. */
const SETTLING_MIN: Duration = 5_000;

/** A fault, with the daemon that has reported it. */
interface BadLink extends LinkFault {
  readonly host: string;
  readonly daemon: 'elector' | 'runner';
}

/** Returns a reason against READY for each bad link that the failover needs. `electors`: the highest rank first. */
export function linkReasons(
  source: ViewSource & { readonly charter: Charter },
  electors: readonly ElectorView[],
): readonly Reason[] {
  const links = badLinks(source);
  if (links.length === 0) return [];
  const left = electors
    .filter(({ name, heard, problem }) => name !== source.charter.master && heard && problem === '')
    .map(({ name }) => name);
  return distinct(neededAmong(links, left, source)).map(reasonAbout);
}

function reasonAbout(link: BadLink): Reason {
  const { subject, predicate } = wordsFor(link);
  const cause = unplanned('bad-link', `a failover needs ${subject}, which ${predicate}`, {
    host: link.host,
  });
  if (link.kind === 'untested')
    return reasonFrom('risky-failover', { ...cause, code: 'check-unknown' });
  // Over a link that passes small messages, the election begins, and may end late or never.
  const impact = link.kind === 'cut' ? 'no-failover' : 'risky-failover';
  return reasonFrom(
    impact,
    cause,
    `a failover needs a link that is not working: ${describe(link)}`,
  );
}

/** Returns a warning for each bad link, unless it is among the reasons against READY. */
export function linkWarnings(
  source: ViewSource,
  { reasons }: Pick<ClusterView, 'reasons'>,
): readonly string[] {
  const isReason = (link: BadLink) =>
    reasons.some(({ cause }) => cause === reasonAbout(link).cause);
  return distinct(badLinks(source))
    .filter((link) => link.kind !== 'untested' && !isReason(link))
    .map(describe);
}

/**
 * Returns the faults that responding daemons report, except those caused by a host that is down or has just returned.
 */
function badLinks(source: ViewSource): readonly BadLink[] {
  const { options, peers, now } = source;
  const settling = Math.max(SETTLING_MIN, CALLED_WITHIN_HEARTBEATS * options.times.heartbeat);
  const peerOf = (name: string) => peers.listed().find((peer) => peer.name === name);
  const isAbsent = (name: string) => {
    const peer = peerOf(name);
    return peer !== undefined && !peers.heard(peer, now);
  };
  const isJustBack = (name: string) => {
    const peer = peerOf(name);
    return peer !== undefined && !isAbsent(name) && now < peer.heardSince + settling;
  };
  const from = (host: string, daemon: BadLink['daemon'], faults: readonly LinkFault[] = []) =>
    faults.map((fault) => ({ ...fault, host, daemon }));
  return [
    ...options.electors
      .filter(({ name }) => !isAbsent(name))
      .flatMap(({ name }) => from(name, 'elector', peers.conditionOf(name)?.linkFaults)),
    ...heardRunners(source).flatMap(({ name, report }) => from(name, 'runner', report.linkFaults)),
  ].filter(({ host, elector, kind }) => {
    if (!options.electors.some(({ name }) => name === elector)) return false;
    // Dropping large packets also breaks streams, so `small-only` and `stalled` count even if the elector is silent.
    if (kind === 'small-only') return true;
    if (kind === 'untested') return !isAbsent(elector);
    if (isJustBack(host) || isJustBack(elector)) return false;
    return kind === 'stalled' || !isAbsent(elector);
  });
}

/**
 * Whether a fault affects the stream from a daemon to an elector. A link that drops large packets affects all daemons
 * on both hosts.
 */
function affects(link: BadLink, daemon: BadLink['daemon'], host: string, elector: string): boolean {
  const isSameWay = link.host === host && link.elector === elector;
  if (link.kind !== 'small-only') return isSameWay && link.daemon === daemon;
  return isSameWay || (link.host === elector && link.elector === host);
}

/** Returns the links that would stop the failover. `left`: the electors that would survive, the highest rank first. */
function neededAmong(
  links: readonly BadLink[],
  left: readonly string[],
  source: ViewSource & { readonly charter: Charter },
): readonly BadLink[] {
  const needed = majority(source.options);
  // A missing majority is reported elsewhere.
  if (left.length < needed) return [];
  const calls = (from: string, to: string, faults = links) =>
    !faults.some((link) => affects(link, 'elector', from, to));
  // P4, P7: a leader needs its own streams to a majority. The present one stays if it has them.
  const canLead = (name: string, faults = links) =>
    left.filter((other) => calls(name, other, faults)).length >= needed;
  const among = links.filter(({ host, elector }) => left.includes(host) && left.includes(elector));
  if (!left.some((name) => canLead(name))) return among;
  // An election begins with small messages. If the winner's large messages are then dropped, the next leader has to
  // wait for the winner's lease, which roughly doubles the time of the takeover.
  const cuts = links.filter(({ kind }) => kind !== 'small-only');
  const candidates = left.filter((name) => canLead(name, cuts));
  const leader = candidates.find((name) => name === source.leader) ?? candidates[0] ?? '';
  if (!canLead(leader))
    return among.filter(({ host, elector }) => [host, elector].includes(leader));

  const between = (runner: string, elector: string) =>
    links.filter((link) => affects(link, 'runner', runner, elector));
  // M9: another elector relays the reports of a runner that has no stream to the leader. That does not help while a
  // stream passes small messages, since the runner hears the leader until the large one is due.
  const isRelayed = (runner: string) =>
    between(runner, leader).every(({ kind }) => kind !== 'small-only') &&
    left.some(
      (via) => between(runner, via).length === 0 && calls(via, leader) && calls(leader, via),
    );
  const isLost = (runner: string) => between(runner, leader).length > 0 && !isRelayed(runner);
  return neededRunners(isLost, source).flatMap((runner) => between(runner, leader));
}

/** Returns the runners that the failover needs, but that could not reach the next leader. */
function neededRunners(
  isLost: (runner: string) => boolean,
  source: ViewSource & { readonly charter: Charter },
): readonly string[] {
  const { charter, roster, now } = source;
  const standbys = charter.runners.filter(
    (name) => name !== charter.master && roster.heard(roster.get(name), now),
  );
  // D4: enough standbys must tell the leader how much data they have.
  const unsealed = charter.inSync.flatMap((set) => {
    const members = standbys.filter((name) => set.members.includes(name));
    const lost = members.filter(isLost);
    return members.length - lost.length < sealsNeeded(set) ? lost : [];
  });
  const electable = standbys.filter((name) => rejectionOf(name, source) === undefined);
  // A runner whose small reports still arrive would be chosen, but would never receive its assignment.
  const successor = likelySuccessor(source);
  const chosen = electable.every(isLost) ? electable : electable.filter((one) => one === successor);
  return [...unsealed, ...chosen.filter(isLost)];
}

/** Removes faults with the same description. Both ends of a link, and both daemons of a host, may report one fault. */
function distinct(links: readonly BadLink[]): readonly BadLink[] {
  const bySentence = new Map(links.map((link) => [describe(link), link]));
  return [...bySentence].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, link]) => link);
}

function describe(link: BadLink): string {
  const { subject, predicate, remedy } = wordsFor(link);
  return `${subject} ${predicate}. ${remedy}`;
}

function wordsFor({ host, elector, kind }: BadLink) {
  const subject = `the link from ${host} to the elector of ${elector}`;
  switch (kind) {
    case 'small-only':
      return {
        subject: `the link between ${[host, elector].sort().join(' and ')}`,
        predicate: 'passes only small packets, probably because of a wrong MTU',
        remedy:
          'Lower the MTU on both hosts to what every switch and tunnel between them can carry',
      };
    case 'stalled':
      return {
        subject,
        predicate: 'goes silent after connecting',
        remedy:
          `Unless koi-elector is hung on ${elector}, the link is dropping large packets: ` +
          'check the MTU along the path',
      };
    case 'untested':
      return { subject, predicate: 'has not passed its first test yet', remedy: '' };
    case 'cut':
      return {
        subject,
        predicate: 'is down',
        remedy: `Check the firewalls and routes between them. koi's log on ${host} shows the error`,
      };
  }
}
