// Finds out whether there would be an automatic failover if the master's host died now, and how long it would take,
// or else why not.

import { DOWN_CHECK } from '@koi/lib/protocol/leftover';
import { PROBATION_CHECK } from '@koi/lib/protocol/report';
import { isOfRoom } from '@koi/lib/protocol/service-health';
import { worstFirst } from '@koi/lib/protocol/verdict-impact';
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
import { recordedWait } from '../facts/last-recorded.ts';
import {
  type Cause,
  planned,
  type Reason,
  reasonFrom,
  textsOf,
  unplanned,
} from '../facts/reason.ts';
import type { ClusterView, ElectorView } from '../facts/view.ts';
import { mayHold } from '../mastership/assignments.ts';
import { closedAddressReason } from './closed-addresses.ts';
import { linkReasons } from './failover-links.ts';
import { electorReasons } from './failover-majority.ts';
import { failedCheckOn, mainCauseAmong, unelectable } from './host-causes.ts';
import { leftoverReasons } from './leftovers.ts';
import { dated } from './reason-age.ts';
import { missingFences } from './safeguards.ts';
import type { ViewSource } from './view-source.ts';

type ReadinessInput = ViewSource & RuleInput;

type Readiness = Pick<ClusterView, 'reasons' | 'blocked' | 'successor' | 'takeover'>;

const NO_WATCHDOG = unplanned('no-watchdog', 'shared storage has no watchdog', {
  remedy: 'run "koi-setup watchdog"',
});

const NO_STANDBY = unplanned('no-standby', 'there is no standby', {
  remedy: 'add one with "koi-setup add-host"',
});

/**
 * Works out whether there would be an automatic failover if the master's host died now. Returns the reasons against it,
 * or if there are none, the likely successor and its takeover time.
 */
export function readinessOf(source: ViewSource, electors: readonly ElectorView[]): Readiness {
  const { charter } = source;
  const found = blockedBy(source, electors);
  // Planned work that has the worst impact must not silence the notification of a fault.
  const reasons = worstFirst(found).map((reason, index) => ({
    ...dated(reason, charter?.decisions ?? []),
    planned: reason.planned && (index > 0 || found[0]?.planned === true),
  }));
  const blocked = textsOf(reasons);
  if (reasons.length > 0 || charter === undefined) return { reasons, blocked };
  const input = { ...source, charter };
  const successor = likelySuccessor(input);
  if (successor === undefined) return { reasons, blocked };
  return { reasons, blocked, successor, takeover: takeoverTime(successor, input) };
}

/** Why there would be no failover, the most important reason first. Empty if there would be one. */
function blockedBy(source: ViewSource, electors: readonly ElectorView[]): readonly Reason[] {
  const { charter, leader } = source;
  if (leader === undefined || charter === undefined)
    return [
      reasonFrom(
        'no-failover',
        unplanned('no-leader', 'the electors have no leader'),
        'nobody leads',
      ),
    ];
  if (charter.maintenance) {
    const remedy = 'run "koi-admin maintenance off" when your work is done';
    const isRebooted = hasRebooted(source.roster.get(charter.master), charter);
    const impact = charter.master === undefined || isRebooted ? 'not-serving' : 'no-failover';
    const reboot = `, so koi has started no service on ${charter.master} since its reboot`;
    const text = `maintenance is on${isRebooted ? reboot : ''}`;
    return [reasonFrom(impact, planned('maintenance', text, { remedy }))];
  }
  const input = { ...source, charter };
  const successors = successorReasons(input);
  return [
    ...leftoverReasons(input),
    ...masterReasons(charter, source),
    ...primaryReasons(input),
    ...successors,
    ...checkReasons(input, successors.length > 0),
    ...(successors.length > 0 ? [] : doubtReasons(input)),
    ...dataBlockingFailover(input).map((text) =>
      reasonFrom('no-failover', lackOfSync(input), text),
    ),
    ...electorReasons(source, electors),
    ...linkReasons(input, electors),
    ...missingFences(source).map((text) => reasonFrom('risky-failover', NO_WATCHDOG, text)),
  ];
}

function masterReasons(charter: Charter, source: ViewSource): readonly Reason[] {
  const { mastership, now } = source;
  const { master } = charter;
  if (charter.manual) {
    const elect = commandFor(charter, 'elect');
    const remedy = `run ${elect} to let koi choose a master again`;
    return [
      reasonFrom(
        'not-serving',
        planned('manual', 'an administrator has demoted the master', { remedy }),
      ),
    ];
  }
  const found: Reason[] = [];
  const waiting = mastership?.waiting;
  if (master === undefined) {
    const wait = mastership === undefined ? recordedWait(charter.decisions) : waiting?.text;
    const why = wait === undefined ? '' : `: ${wait}`;
    found.push(
      reasonFrom(
        'not-serving',
        unplanned('no-master', 'nobody is master'),
        `nobody is master${why}`,
      ),
    );
  } else if (charter.maintenanceAcknowledged < charter.maintenanceChange) {
    found.push(unacknowledgedReason(master, charter, source));
  }
  found.push(...absenceReasons(charter, source));
  const obstacle = mastership?.selection.successionObstacle(now);
  if (obstacle !== undefined && obstacle.rule !== waiting?.rule)
    found.push(reasonFrom('no-failover', unplanned('election-waits', obstacle.text)));
  // C2: until then, it neither renews a lease nor notices that the master is dead.
  if (mastership?.ready === false)
    found.push(
      reasonFrom(
        'risky-failover',
        unplanned('no-leader', 'the new leader has not finished its first write to disk'),
      ),
    );
  return found;
}

/** M8: returns the reason for a master that has not acknowledged the end of maintenance, with its remedy. */
function unacknowledgedReason(
  master: string,
  charter: Charter,
  { roster, now }: ViewSource,
): Reason {
  const entry = roster.get(master);
  if (roster.heard(entry, now) && !mayHold(entry, charter)) {
    const isRebooted = hasRebooted(entry, charter);
    const cause = isRebooted
      ? describeReboot(master, charter)
      : describeUnconfirmed(master, true, charter);
    return reasonFrom('not-serving', unplanned('master-unconfirmed', cause, { host: master }));
  }
  const short = `${master} has not confirmed the end of maintenance`;
  const text = `${short}, so koi cannot rely on it to step down`;
  const confirm = commandFor(charter, `confirm-down ${master}`);
  const remedy = `start koi-runner on ${master}. If that host is switched off, run ${confirm}`;
  return reasonFrom(
    entry?.report?.promoted === false ? 'not-serving' : 'no-failover',
    unplanned('master-unconfirmed', short, { host: master, remedy }),
    text,
  );
}

/**
 * Returns a reason if the charter's master has not reported, or has restarted without its lease. The charter names a
 * master until its lease is over, also if its host has lost power. A koi-runner that has only restarted stays in the
 * roster, and continues its epoch.
 */
function absenceReasons(charter: Charter, { roster }: ViewSource): readonly Reason[] {
  const { master } = charter;
  if (master === undefined) return [];
  const entry = roster.get(master);
  if (entry !== undefined && (entry.report === undefined || mayHold(entry, charter))) return [];
  const about = { host: master };
  return entry === undefined
    ? [
        reasonFrom(
          'risky-failover',
          unplanned('not-responding', `the master ${master} has not reported yet`, about),
        ),
      ]
    : [
        reasonFrom(
          'not-serving',
          unplanned('no-master', `the master ${master} has restarted without its lease`, about),
        ),
      ];
}

/** D12, F9: returns a reason for each service with an in-sync set that the master lacks, or does without. */
function primaryReasons(input: RuleInput): readonly Reason[] {
  const { master, inSync } = input.charter;
  const entry = input.roster.get(master);
  if (entry?.report === undefined) return [];
  const { name: host, report } = entry;
  return inSync.flatMap(({ service }) => {
    const about = { host, service };
    if (hasRemoved(entry, service))
      return reasonFrom(
        'not-serving',
        unplanned('service-missing', describeRemoved(service, [host]), about),
      );
    const { onProbation, contained, state } =
      report.services.find(({ name }) => name === service) ?? {};
    const decline = contained ? describeHeldDecline(input) : undefined;
    if (decline !== undefined)
      return reasonFrom('not-serving', unplanned('not-promoted', decline, about));
    const isNew = !contained && onProbation && state !== 'promoted';
    const cause = unplanned('not-promoted', `${host} has not promoted ${service} yet`, about);
    return isNew ? reasonFrom('risky-failover', cause) : [];
  });
}

/** The reasons of all other runners, if each of them cannot be master, or would not serve its clients soon. */
function successorReasons(input: ReadinessInput): readonly Reason[] {
  const { charter } = input;
  const others = charter.runners.filter((name) => name !== charter.master);
  if (others.length === 0)
    return [reasonFrom('no-failover', NO_STANDBY, 'there is no other runner')];
  const reasons = others.map((name) => {
    const rejection = rejectionOf(name, input);
    if (rejection !== undefined) return rejectionReasons(rejection, input);
    const doubt = checkFailureOf(name, input) ?? lackReason(name, input) ?? doubtAbout(name, input);
    return doubt === undefined ? [] : [doubt];
  });
  if (reasons.some((found) => found.length === 0)) return [];
  // koi would promote a host that is merely doubtful, so such a host comes first and determines the impact. It is
  // followed by faults, by planned work, and by the hosts that are not meant to take over.
  const rank = ({ impact, planned, code }: Reason) =>
    impact === 'risky-failover' ? 0 : 1 + Number(planned) + 2 * Number(code === 'no-standby');
  const sorted = reasons.flat().toSorted((one, other) => rank(one) - rank(other));
  return sorted.map((one) => ({ ...one, impact: sorted[0]?.impact ?? one.impact }));
}

/**
 * Returns why a runner cannot be master. If a failed check keeps a service from being promotable, that check comes
 * first, because it has the cause and the remedy.
 */
function rejectionReasons(rejection: Rejection, input: RuleInput): readonly Reason[] {
  const { runner, rule, reason } = rejection;
  const short = unelectable(runner, input) ?? NO_STANDBY;
  const text = `${runner} cannot take over: ${clauseOf(rejection, input)}`;
  const report = input.roster.get(runner)?.report;
  const check = report?.state === 'live' ? explainingCheck(report) : undefined;
  // Most hosts get in sync by themselves, but none with a full disk does.
  const explains =
    check !== undefined && (rule === 'not-standby' || (rule === 'not-in-sync' && isOfRoom(check)));
  const isUntold = explains && !reason.includes(check.text);
  const cause = isUntold ? checkFailureOf(runner, input, isPastProbation) : undefined;
  return [...(cause ? [cause.text] : []), text].map((one) => reasonFrom('no-failover', short, one));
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
function checkReasons(input: RuleInput, areSuccessorsNamed: boolean): readonly Reason[] {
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
function doubtAbout(name: string, input: ReadinessInput): Reason | undefined {
  const slowness = slownessOf(name, input);
  if (slowness !== undefined)
    return reasonFrom(
      'risky-failover',
      unplanned('slow-takeover', `a takeover by ${name} would take too long`, { host: name }),
      `on ${name}, ${slowness}`,
    );
  if (rejectionOf(name, input) !== undefined) return undefined;
  const text = listenerFailureOf(name, input);
  if (text === undefined) return closedAddressReason(name, input);
  const remedy = `fix http.listen in koi.yaml on ${name}`;
  const cause = `load balancers get no answer from ${name}`;
  return reasonFrom(
    'risky-failover',
    unplanned('not-electable', cause, { host: name, remedy }),
    text,
  );
}

/**
 * Returns the doubts about the likely successor and all standbys in sync. Any of these standbys may seal with the most
 * data. Then it is chosen, or the next master has to wait for it (D4).
 */
function doubtReasons(input: ReadinessInput): readonly Reason[] {
  const { runners, master, inSync } = input.charter;
  const successor = likelySuccessor(input);
  return runners
    .filter((name) => name === successor || inSync.some(({ members }) => members.includes(name)))
    .flatMap((name) => (name === master ? [] : (doubtAbout(name, input) ?? [])));
}

/** Returns why too few standbys are in sync. */
function lackOfSync(input: RuleInput): Cause {
  const { inSync, master } = input.charter;
  const standbys = inSync.flatMap(({ members }) => members).filter((name) => name !== master);
  const cause = mainCauseAmong(standbys.flatMap((name) => unelectable(name, input) ?? []));
  if (cause !== undefined) return cause;
  const [unproven] = inSync.flatMap(unprovenHosts);
  return unproven === undefined
    ? unplanned('not-in-sync', 'no standby is known to have all the data')
    : planned('not-in-sync', `${unproven} has not caught up since maintenance ended`, {
        host: unproven,
      });
}

function lackReason(name: string, input: RuleInput): Reason | undefined {
  const text = lackOf(name, input);
  if (text === undefined) return undefined;
  const short = unplanned('service-missing', `${name} cannot run all services of the master`, {
    host: name,
  });
  return reasonFrom(
    'risky-failover',
    short,
    `${name} could take over only some of the services: ${text}`,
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
 * Returns a reason about a runner's failed checks, if it has any. A silent runner has none: its last checks say
 * nothing about the present.
 */
function checkFailureOf(
  name: string,
  { roster, now }: RuleInput,
  counts = (_check: FailedCheck) => true,
): Reason | undefined {
  const entry = roster.get(name);
  if (!roster.fresh(entry, now)) return undefined;
  const checks = failedChecks(entry.report).filter((one) => one.name !== DOWN_CHECK && counts(one));
  const text = describeFailedChecks(name, checks) ?? '';
  return checks[0] && reasonFrom('risky-failover', failedCheckOn(name, checks[0]), text);
}
