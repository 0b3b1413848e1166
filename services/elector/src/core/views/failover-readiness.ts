// Finds out whether there would be an automatic failover if the master's host died now, and how long it would take,
// or else why not.

import { DOWN_CHECK } from '@koi/lib/protocol/leftover';
import { PROBATION_CHECK } from '@koi/lib/protocol/report';
import { type Impact, worstFirst } from '@koi/lib/protocol/verdict-impact';
import { rejectionOf } from '../choice/eligibility.ts';
import {
  describeFailedChecks,
  explainingCheck,
  type FailedCheck,
  failedChecks,
} from '../choice/failed-checks.ts';
import { describeRemoved, hasRemoved } from '../choice/forgotten-service.ts';
import { describeHeldDecline } from '../choice/held-decline.ts';
import { listenerFailureOf } from '../choice/listener-failure.ts';
import { describeUnconfirmed } from '../choice/obstacle.ts';
import { describeReboot, hasRebooted } from '../choice/rebooted-master.ts';
import type { RuleInput } from '../choice/rule-input.ts';
import { likelySuccessor } from '../choice/rules.ts';
import { dataBlockingFailover } from '../choice/sealed-data.ts';
import { lastMasterOf, missedServices, unreadyServices } from '../choice/service-differences.ts';
import { slownessOf, takeoverTime } from '../choice/successor-time.ts';
import { unprovenHosts } from '../choice/unproven-standbys.ts';
import { type Charter, commandFor, type Rejection } from '../facts/charter.ts';
import type { ClusterView, ElectorView, MainReason } from '../facts/view.ts';
import { majority } from '../leadership/peers.ts';
import { mayHold } from '../mastership/assignments.ts';
import { linkFindings } from './failover-links.ts';
import { leftoverReasons } from './leftovers.ts';
import {
  type Finding,
  failedCheckOn,
  mainReasonAmong,
  planned,
  stoppedHost,
  unelectable,
  unplanned,
} from './main-reason.ts';
import { missingFences } from './safeguards.ts';
import type { ViewSource } from './view-source.ts';

type ReadinessInput = ViewSource & RuleInput;

type Readiness = Pick<ClusterView, 'blocked' | 'mainReason' | 'impact' | 'successor' | 'takeover'>;

const NO_STANDBY = unplanned('there is no standby', 'add one with "koi-setup add-host"');

function finding(impact: Impact, text: string, short = unplanned(text)): Finding {
  return { text, short, impact };
}

/**
 * Works out whether there would be an automatic failover if the master's host died now. Returns the reasons against it
 * in `blocked`, or if there are none, the likely successor and its takeover time.
 */
export function readinessOf(source: ViewSource, electors: readonly ElectorView[]): Readiness {
  const { charter } = source;
  const findings = blockedBy(source, electors);
  const sorted = worstFirst(findings);
  const blocked = [...new Set(sorted.map(({ text }) => text))];
  if (sorted[0] !== undefined) {
    // Planned work that has the worst impact must not silence the notification of a fault.
    const planned = sorted[0].short.planned && findings[0]?.short.planned === true;
    return { blocked, mainReason: { ...sorted[0].short, planned }, impact: sorted[0].impact };
  }
  if (charter === undefined) return { blocked };
  const input = { ...source, charter };
  const successor = likelySuccessor(input);
  if (successor === undefined) return { blocked };
  return { blocked, successor, takeover: takeoverTime(successor, input) };
}

/** Why there would be no failover, the most important reason first. Empty if there would be one. */
function blockedBy(source: ViewSource, electors: readonly ElectorView[]): readonly Finding[] {
  const { charter, leader } = source;
  if (leader === undefined || charter === undefined)
    return [finding('no-failover', 'nobody leads', unplanned('the electors have no leader'))];
  if (charter.maintenance) {
    const remedy = 'run "koi-admin maintenance off" when your work is done';
    const isRebooted = hasRebooted(source.roster.get(charter.master), charter);
    const impact = charter.master === undefined || isRebooted ? 'not-serving' : 'no-failover';
    const reboot = `, so koi has started no service on ${charter.master} since its reboot`;
    const text = `maintenance is on${isRebooted ? reboot : ''}`;
    return [finding(impact, text, planned(text, remedy))];
  }
  const input = { ...source, charter };
  const successors = successorFindings(input);
  return [
    ...leftoverReasons(input).map((text) => finding('risky-failover', text)),
    ...masterFindings(charter, source),
    ...primaryFindings(input),
    ...successors,
    ...checkFindings(input, successors.length > 0),
    ...(successors.length > 0 ? [] : doubtFindings(input)),
    ...dataBlockingFailover(input).map((text) => finding('no-failover', text, lackOfSync(input))),
    ...electorFindings(source, electors),
    ...linkFindings(input, electors),
    ...missingFences(source).map((text) =>
      finding(
        'risky-failover',
        text,
        unplanned('shared storage has no watchdog', 'run "koi-setup watchdog"'),
      ),
    ),
  ];
}

function masterFindings(charter: Charter, source: ViewSource): readonly Finding[] {
  const { mastership, now } = source;
  const { master } = charter;
  if (charter.manual) {
    const elect = commandFor(charter, 'elect');
    const text = 'an administrator has demoted the master';
    return [
      finding('not-serving', text, planned(text, `run ${elect} to let koi choose a master again`)),
    ];
  }
  const found: Finding[] = [];
  const waiting = mastership?.waiting;
  if (master === undefined) {
    const why = waiting === undefined ? '' : `: ${waiting.text}`;
    found.push(finding('not-serving', `nobody is master${why}`, unplanned('nobody is master')));
  } else if (charter.maintenanceAcknowledged < charter.maintenanceChange) {
    found.push(unacknowledgedFinding(master, charter, source));
  }
  found.push(...absenceFindings(charter, source));
  const obstacle = mastership?.selection.successionObstacle(now);
  if (obstacle !== undefined && obstacle.rule !== waiting?.rule) {
    const [clause = ''] = obstacle.text.split(/[:;] /);
    found.push(finding('no-failover', obstacle.text, unplanned(clause)));
  }
  return found;
}

/** M8: returns the finding for a master that has not acknowledged the end of maintenance, with its remedy. */
function unacknowledgedFinding(
  master: string,
  charter: Charter,
  { roster, now }: ViewSource,
): Finding {
  const entry = roster.get(master);
  if (roster.heard(entry, now) && !mayHold(entry, charter)) {
    const isRebooted = hasRebooted(entry, charter);
    return finding(
      'not-serving',
      isRebooted ? describeReboot(master, charter) : describeUnconfirmed(master, true, charter),
    );
  }
  const short = `${master} has not confirmed the end of maintenance`;
  const text = `${short}, so koi cannot rely on it to step down`;
  const confirm = commandFor(charter, `confirm-down ${master}`);
  const remedy = `start koi-runner on ${master}. If that host is switched off, run ${confirm}`;
  return finding('no-failover', text, unplanned(short, remedy));
}

/**
 * Returns a finding if the charter's master has not reported, or has restarted without its lease. The charter names a
 * master until its lease is over, also if its host has lost power. A koi-runner that has only restarted stays in the
 * roster, and continues its epoch.
 */
function absenceFindings(charter: Charter, { roster }: ViewSource): readonly Finding[] {
  const { master } = charter;
  if (master === undefined) return [];
  const entry = roster.get(master);
  if (entry !== undefined && (entry.report === undefined || mayHold(entry, charter))) return [];
  return entry === undefined
    ? [finding('risky-failover', `the master ${master} has not reported yet`)]
    : [finding('not-serving', `the master ${master} has restarted without its lease`)];
}

/** D12, F9: returns a finding for each service with an in-sync set that the master lacks, or does without. */
function primaryFindings(input: RuleInput): readonly Finding[] {
  const { master, inSync } = input.charter;
  const entry = input.roster.get(master);
  if (entry?.report === undefined) return [];
  const { name: host, report } = entry;
  return inSync.flatMap(({ service }) => {
    if (hasRemoved(entry, service)) return finding('not-serving', describeRemoved(service, [host]));
    const { onProbation, contained, state } =
      report.services.find(({ name }) => name === service) ?? {};
    const decline = contained ? describeHeldDecline(input) : undefined;
    if (decline !== undefined) return finding('not-serving', decline);
    const isNew = !contained && onProbation && state !== 'promoted';
    return isNew ? finding('risky-failover', `${host} has not promoted ${service} yet`) : [];
  });
}

/** The reasons of all other runners, if each of them cannot be master, or would not serve its clients soon. */
function successorFindings(input: ReadinessInput): readonly Finding[] {
  const { charter } = input;
  const others = charter.runners.filter((name) => name !== charter.master);
  if (others.length === 0) return [finding('no-failover', 'there is no other runner', NO_STANDBY)];
  const reasons = others.map((name) => {
    const rejection = rejectionOf(name, input);
    if (rejection !== undefined) return rejectionFindings(rejection, input);
    const doubt =
      checkFailureOf(name, input) ?? lackFinding(name, input) ?? doubtAbout(name, input);
    return doubt === undefined ? [] : [doubt];
  });
  if (reasons.some((found) => found.length === 0)) return [];
  // koi would promote a host that is merely doubtful, so such a host comes first and determines the impact. It is
  // followed by faults, by planned work, and by the hosts that are not meant to take over.
  const rank = ({ impact, short }: Finding) =>
    impact === 'risky-failover' ? 0 : 1 + Number(short.planned) + 2 * Number(short === NO_STANDBY);
  const sorted = reasons.flat().toSorted((one, other) => rank(one) - rank(other));
  return sorted.map((one) => ({ ...one, impact: sorted[0]?.impact ?? one.impact }));
}

/**
 * Returns why a runner cannot be master. If a failed check keeps a service from being promotable, that check comes
 * first, because it has the cause and the remedy.
 */
function rejectionFindings(rejection: Rejection, input: RuleInput): readonly Finding[] {
  const { runner, rule, reason } = rejection;
  const short = unelectable(runner, input) ?? NO_STANDBY;
  const text = `${runner} cannot take over: ${clauseOf(rejection, input)}`;
  const report = input.roster.get(runner)?.report;
  const isWaiting = rule === 'not-standby' && report?.state === 'live';
  const check = isWaiting ? explainingCheck(report) : undefined;
  const isUntold = check !== undefined && !reason.includes(check.text);
  const cause = isUntold ? checkFailureOf(runner, input, isPastProbation) : undefined;
  return [...(cause ? [cause.text] : []), text].map((one) => finding('no-failover', one, short));
}

/**
 * Returns the reason of a rejection as a clause. Two reasons lack the subject that a sentence needs, since tables show
 * them next to the runner's name.
 */
function clauseOf({ runner, rule, reason }: Rejection, { roster }: RuleInput): string {
  const report = roster.get(runner)?.report;
  if (report === undefined) return `it ${reason}`;
  return rule === 'not-standby' && report.state === 'failed' ? `it has ${reason}` : reason;
}

/**
 * The failed checks of the master, and of the hosts whose seals a takeover may need (D4). `areSuccessorsNamed`: those
 * of the electable runners are among the reasons already.
 */
function checkFindings(input: RuleInput, areSuccessorsNamed: boolean): readonly Finding[] {
  const { runners, master, inSync = [] } = input.charter;
  return runners.flatMap((name) => {
    // A takeover is the cure for a master that cannot serve.
    if (name === master)
      return checkFailureOf(name, input, ({ prevents }) => prevents !== 'serving') ?? [];
    if (areSuccessorsNamed && rejectionOf(name, input) === undefined) return [];
    if (!inSync.some(({ members, next }) => [...members, ...next].includes(name))) return [];
    return checkFailureOf(name, input, isPastProbation) ?? [];
  });
}

/**
 * Whether a check counts against a standby. A service that has never worked there has no data that a takeover needs.
 */
function isPastProbation({ name }: FailedCheck): boolean {
  return name !== PROBATION_CHECK;
}

/** Why clients would wait too long for this host, or not find it. */
function doubtAbout(name: string, input: ReadinessInput): Finding | undefined {
  const slowness = slownessOf(name, input);
  if (slowness !== undefined)
    return finding(
      'risky-failover',
      `on ${name}, ${slowness}`,
      unplanned(`a takeover by ${name} would take too long`),
    );
  if (rejectionOf(name, input) !== undefined) return undefined;
  const text = listenerFailureOf(name, input);
  if (text === undefined) return undefined;
  const remedy = `fix http.listen in koi.yaml on ${name}`;
  return finding(
    'risky-failover',
    text,
    unplanned(`load balancers get no answer from ${name}`, remedy),
  );
}

/**
 * Returns the doubts about the likely successor and all standbys in sync. Any of these standbys may seal with the most
 * data. Then it is chosen, or the next master has to wait for it (D4).
 */
function doubtFindings(input: ReadinessInput): readonly Finding[] {
  const { runners, master, inSync } = input.charter;
  const successor = likelySuccessor(input);
  return runners
    .filter((name) => name === successor || inSync.some(({ members }) => members.includes(name)))
    .flatMap((name) => (name === master ? [] : (doubtAbout(name, input) ?? [])));
}

/** Returns the short reason why too few standbys are in sync. */
function lackOfSync(input: RuleInput): MainReason {
  const { inSync, master } = input.charter;
  const standbys = inSync.flatMap(({ members }) => members).filter((name) => name !== master);
  const cause = mainReasonAmong(standbys.flatMap((name) => unelectable(name, input) ?? []));
  if (cause !== undefined) return cause;
  const [unproven] = inSync.flatMap(unprovenHosts);
  return unproven === undefined
    ? unplanned('no standby is known to have all the data')
    : planned(`${unproven} has not caught up since maintenance ended`);
}

function lackFinding(name: string, input: RuleInput): Finding | undefined {
  const text = lackOf(name, input);
  if (text === undefined) return undefined;
  const short = unplanned(`${name} cannot run all services of the master`);
  return finding(
    'risky-failover',
    `${name} could take over only some of the services: ${text}`,
    short,
  );
}

/** Returns a clause about the master's services that a host could not run, or undefined if none is known. */
function lackOf(name: string, input: RuleInput): string | undefined {
  const report = input.roster.get(name)?.report;
  if (report === undefined) return undefined;
  const master = lastMasterOf(input)?.report;
  const missed = missedServices(report, master);
  if (missed.length > 0) return `it lacks ${missed.join(', ')}`;
  const unready = unreadyServices(report, master).join(', ');
  return unready === '' ? undefined : `it cannot promote the new service ${unready} yet`;
}

/**
 * Returns a finding about a runner's failed checks, if it has any. A silent runner has none: its last checks say
 * nothing about the present.
 */
function checkFailureOf(
  name: string,
  { roster, now }: RuleInput,
  counts = (_check: FailedCheck) => true,
): Finding | undefined {
  const entry = roster.get(name);
  if (!roster.fresh(entry, now)) return undefined;
  const checks = failedChecks(entry.report).filter((one) => one.name !== DOWN_CHECK && counts(one));
  const text = describeFailedChecks(name, checks) ?? '';
  return checks[0] && finding('risky-failover', text, failedCheckOn(name, checks[0]));
}

/**
 * Returns a finding if no majority of the electors would survive the master's host. An elector and a runner with the
 * same name are on the same host, and die together.
 */
function electorFindings(
  { charter, options, peers }: ViewSource,
  electors: readonly ElectorView[],
): readonly Finding[] {
  const needed = majority(options);
  const host = charter?.master;
  const left = electors.filter(
    ({ name, heard, problem }) => name !== host && heard && problem === '',
  );
  if (left.length >= needed) return [];
  const reasons = electors.flatMap(({ name, heard, problem }) => {
    if (name === host) return [`${name} is on the master's host`];
    if (!heard) return [`${name} is not responding`];
    return problem === '' ? [] : [`${name}: ${problem}`];
  });
  const count = `only ${left.length} of ${options.electors.length} electors would be left`;
  // By name, because a simulation changes the electors' ranks.
  const text = `${count}, but ${needed} are needed: ${reasons.sort().join(', and ')}`;
  const causes = electors.flatMap(({ name, heard, problem }) => {
    if (name === host || (heard && problem === '')) return [];
    if (charter?.stopped.includes(name)) return stoppedHost(name, charter);
    if (!heard && peers.conditionOf(name)?.stopping)
      return planned(
        `a failover needs the vote of ${name}, which was shut down`,
        `start koi-elector on ${name}`,
      );
    if (heard) return unplanned(`a failover needs the vote of ${name}, which is unable to vote`);
    const remedy = `start ${name}. If it is running, check its network and its koi-elector`;
    return unplanned(`a failover needs the vote of ${name}, which is not responding`, remedy);
  });
  const tooFew = unplanned(
    'a failover needs a third vote',
    'add a witness with "koi-setup add-host HOST --vote-only"',
  );
  return [finding('no-failover', text, mainReasonAmong(causes) ?? tooFew)];
}
