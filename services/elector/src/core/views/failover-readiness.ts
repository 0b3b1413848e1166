// Finds out whether there would be an automatic failover if the master's host died now, and how long it would take,
// or else why not.

import { PROBATION_CHECK } from '@koi/lib/protocol/report';
import { rejectionOf } from '../choice/eligibility.ts';
import { describeFailedChecks, failedChecks } from '../choice/failed-checks.ts';
import type { RuleInput } from '../choice/rule-input.ts';
import { likelySuccessor } from '../choice/rules.ts';
import { dataBlockingFailover } from '../choice/sealed-data.ts';
import { lastMasterOf, missedServices, unreadyServices } from '../choice/service-differences.ts';
import { slownessOf, takeoverTime } from '../choice/successor-time.ts';
import { type Charter, commandFor } from '../facts/charter.ts';
import type { ClusterView, ElectorView } from '../facts/view.ts';
import { majority } from '../leadership/peers.ts';
import { listenerFailureOf } from './load-balancers.ts';
import type { ViewSource } from './view-source.ts';

type ReadinessInput = ViewSource & RuleInput;

type Readiness = Pick<ClusterView, 'blocked' | 'successor' | 'takeover'>;

export function readinessOf(source: ViewSource, electors: readonly ElectorView[]): Readiness {
  const { charter } = source;
  const blocked = blockedBy(source, electors);
  if (blocked.length > 0 || charter === undefined) return { blocked };
  const input = { ...source, charter };
  const successor = likelySuccessor(input);
  if (successor === undefined) return { blocked };
  return { blocked, successor, takeover: takeoverTime(successor, input) };
}

/** Why there would be no failover, one sentence for each reason. Empty if there would be one. */
function blockedBy(source: ViewSource, electors: readonly ElectorView[]): readonly string[] {
  const { charter, leader } = source;
  if (leader === undefined || charter === undefined) return ['nobody leads'];
  if (charter.maintenance) return ['maintenance is on: nobody is elected'];
  const input = { ...source, charter };
  const successors = successorFindings(input);
  return [
    ...masterFindings(charter, source),
    ...successors,
    ...checkFindings(input, successors.length > 0),
    ...(successors.length > 0 ? [] : doubtFindings(input)),
    ...dataBlockingFailover(input),
    ...electorFindings(source, electors),
  ];
}

function masterFindings(charter: Charter, { mastership, now }: ViewSource): readonly string[] {
  if (charter.manual) {
    const elect = commandFor(charter, 'elect');
    return [`an administrator demoted the master: nobody is elected until ${elect}`];
  }
  const found: string[] = [];
  const waiting = mastership?.waiting;
  if (charter.master === undefined) {
    const why = waiting === undefined ? '' : `: ${waiting.text}`;
    found.push(`nobody is master${why}`);
  } else if (charter.maintenanceAcknowledged < charter.maintenanceChange) {
    found.push(`${charter.master} has not confirmed the end of maintenance: it is not counted out`);
  }
  const obstacle = mastership?.selection.successionObstacle(now);
  if (obstacle !== undefined && obstacle.rule !== waiting?.rule) found.push(obstacle.text);
  return found;
}

/** The reasons of all other runners, if each of them cannot be master, or would not serve its clients soon. */
function successorFindings(input: ReadinessInput): readonly string[] {
  const { charter } = input;
  const others = charter.runners.filter((name) => name !== charter.master);
  if (others.length === 0) return ['there is no other runner'];
  const reasons = others.flatMap((name) => {
    const reason =
      rejectionOf(name, input)?.reason ??
      checkFailureOf(name, input) ??
      lackOf(name, input) ??
      doubtAbout(name, input);
    return reason === undefined ? [] : `${name}: ${reason}`;
  });
  if (reasons.length < others.length) return [];
  const isAnyElectable = others.some((name) => rejectionOf(name, input) === undefined);
  const lack = isAnyElectable
    ? 'no other runner is ready to be master'
    : 'no other runner can be master';
  return [`${lack}: ${reasons.join('; ')}`];
}

/**
 * The failed checks of the master, and of the hosts whose seals a takeover may need (D4). `areSuccessorsNamed`: those
 * of the electable runners are among the reasons already.
 */
function checkFindings(input: RuleInput, areSuccessorsNamed: boolean): readonly string[] {
  const { runners, master, inSync = [] } = input.charter;
  return runners.flatMap((name) => {
    // A service that has never worked on a standby has no data that a takeover could need.
    const failure = checkFailureOf(name, input, name === master ? undefined : PROBATION_CHECK);
    if (failure === undefined) return [];
    if (name === master) return `the master ${name}: ${failure}`;
    if (areSuccessorsNamed && rejectionOf(name, input) === undefined) return [];
    const isInSync = inSync.some(({ members, next }) => [...members, ...next].includes(name));
    return isInSync ? `a takeover may need ${name}, which is in sync: ${failure}` : [];
  });
}

/** Why clients would wait too long for this host, or not find it. */
function doubtAbout(name: string, input: ReadinessInput): string | undefined {
  const slowness = slownessOf(name, input);
  if (slowness !== undefined || rejectionOf(name, input) !== undefined) return slowness;
  return listenerFailureOf(name, input);
}

/** Any host in sync may seal with the most data. Then it is chosen, or the next master has to wait for it (D4). */
function doubtFindings(input: ReadinessInput): readonly string[] {
  const { runners, master, inSync } = input.charter;
  const successor = likelySuccessor(input);
  return runners.flatMap((name) => {
    const doubt = name === master ? undefined : doubtAbout(name, input);
    if (doubt === undefined) return [];
    if (name === successor) return `${name} would be the next master: ${doubt}`;
    const isInSync = inSync.some(({ members }) => members.includes(name));
    return isInSync ? `a takeover may need ${name}, which is in sync: ${doubt}` : [];
  });
}

function lackOf(name: string, input: RuleInput): string | undefined {
  const report = input.roster.get(name)?.report;
  if (report === undefined) return undefined;
  const master = lastMasterOf(input)?.report;
  const missed = missedServices(report, master);
  if (missed.length > 0) return `it lacks ${missed.join(', ')}`;
  const unready = unreadyServices(report, master).join(', ');
  return unready === '' ? undefined : `it cannot promote the new service ${unready} yet`;
}

/** The last checks of a runner that is not heard say nothing about the present. */
function checkFailureOf(
  name: string,
  { roster, now }: RuleInput,
  except?: string,
): string | undefined {
  const entry = roster.get(name);
  if (!roster.fresh(entry, now)) return undefined;
  return describeFailedChecks(failedChecks(entry.report).filter((check) => check.name !== except));
}

/** An elector and a runner with the same name are on the same host, and die together. */
function electorFindings({ charter, options }: ViewSource, electors: readonly ElectorView[]) {
  const needed = majority(options);
  const host = charter?.master;
  const left = electors.filter(
    ({ name, heard, problem }) => name !== host && heard && problem === '',
  );
  if (left.length >= needed) return [];
  const reasons = electors.flatMap(({ name, heard, problem }) => {
    if (name === host) return [`${name} is on the master's host`];
    if (!heard) return [`${name} is not heard`];
    return problem === '' ? [] : [`${name}: ${problem}`];
  });
  const count = `${left.length} of ${options.electors.length} electors would be left`;
  // By name, because a simulation changes the electors' ranks.
  return [`${count} and ${needed} are needed: ${reasons.sort().join('; ')}`];
}
