// Plans a rolling restart: which hosts in which order, who takes over from a master, and when a host is back.
import {
  awaitedServices,
  isComplete,
  isReadReplica,
  type Report,
  readReplicaStates,
  type ServiceState,
} from '@koi/lib/protocol/report';
import { describeRestartHarm } from '@koi/lib/protocol/service-health';
import { commandFor } from '../facts/charter.ts';
import { describeState, rejectionOf } from './eligibility.ts';
import {
  checksAgainst,
  containedOutages,
  describeFailedChecks,
  hasFailedCheck,
} from './failed-checks.ts';
import type { RuleInput } from './rule-input.ts';
import { electable, prefer, withoutDrawbacks } from './rules.ts';
import { lossOfStepDown } from './step-down-loss.ts';
import { objectionTo } from './successor-objection.ts';

const UP: readonly ServiceState[] = ['started', 'promoting', 'promoted', 'demoting'];

/** The groups of services that a restart concerns. */
export type Scope = readonly RuleInput[];

/** Returns a host's last report, or undefined if the host is unknown or silent. */
export function heardReport(
  host: string | undefined,
  { roster, now }: RuleInput,
): Report | undefined {
  const entry = roster.get(host);
  return roster.heard(entry, now) ? entry.report : undefined;
}

/** Returns "group NAME: " for the start of a message, or '' for the services in no group. */
export function groupPrefixOf({ charter: { seenBy = '' } }: RuleInput): string {
  return seenBy === '' ? '' : `group ${seenBy}: `;
}

/**
 * Returns the hosts in the order of a rolling restart: masters of the most groups come last. If `named` is empty, takes
 * all hosts whose services run, except paused read replicas.
 */
export function restartOrder(named: readonly string[], scope: Scope): readonly string[] {
  const runs = (host: string) =>
    scope.some((input) =>
      ['live', 'standby', 'master'].includes(heardReport(host, input)?.state ?? ''),
    );
  const isPaused = (host: string) => scope.some((input) => isPausedReplica(host, input));
  const all = [...new Set(scope.flatMap(({ charter }) => charter.runners))].sort();
  const roles = (host: string) => scope.filter(({ charter }) => charter.master === host).length;
  return (
    named.length > 0 ? [...new Set(named)] : all.filter((host) => runs(host) && !isPaused(host))
  ).toSorted((a, b) => roles(a) - roles(b));
}

/** Why these hosts must not be restarted now. Undefined if they may be. */
export function objectionToRestart(hosts: readonly string[], scope: Scope): string | undefined {
  for (const input of scope) {
    const { master } = input.charter;
    if (master === undefined || heardReport(master, input)?.state !== 'master')
      return `${groupPrefixOf(input)}nobody is master now`;
    const objection = hosts.map((host) => harmOfRestart(host, input)).find(Boolean);
    if (objection !== undefined) return objection;
    if (hosts.includes(master) && successorOf(input, []) === undefined)
      return describeLastHost(master, input);
  }
  return undefined;
}

/**
 * Whether a host is a read replica whose replay is paused. A server forgets the pause in a restart, and would replay
 * the changes that were held back.
 */
function isPausedReplica(host: string, input: RuleInput): boolean {
  return readReplicaStates(heardReport(host, input)).includes('paused');
}

/**
 * Returns why a rolling restart skips a host, or undefined if it does not. Only a silent read replica is skipped, since
 * nothing depends on it.
 */
export function reasonToSkip(host: string, scope: Scope): string | undefined {
  const isOutside = ({ charter, roster }: RuleInput) =>
    isReadReplica(roster.get(host)?.report) && charter.master !== host;
  const isAway = scope.some(isOutside) && scope.every((input) => !heardReport(host, input));
  return isAway ? `the read replica ${host} is not responding` : undefined;
}

/** Returns what harm a restart of the host would do, or undefined if none is known. */
function harmOfRestart(host: string, input: RuleInput): string | undefined {
  if (isPausedReplica(host, input))
    return `a restart would resume the paused replay on ${host}: resume it first, or leave the host out`;
  const [check] = checksAgainst('restart', heardReport(host, input));
  if (check === undefined) return lossOfStepDown(host, input);
  return `${check.service} on ${host} ${describeRestartHarm(check)}`;
}

/** Returns why no host could take over from the master, and how to restart it anyway. */
function describeLastHost(master: string, input: RuleInput): string {
  const { charter } = input;
  const others = charter.runners.filter((name) => name !== master);
  const reasons = others.map(
    (name) => `${name}: ${rejectionOf(name, input)?.reason ?? 'it lacks a service'}`,
  );
  const [stop, start] = ['stop', 'start'].map((order) => commandFor(charter, `${order} ${master}`));
  const why = reasons.length === 0 ? '' : ` (${reasons.join('; ')})`;
  const remedy = `to restart it anyway, run ${stop} and then ${start}`;
  return `${groupPrefixOf(input)}no other host could take over from ${master}${why}: ${remedy}`;
}

/**
 * Returns the host that takes over from the master in a rolling restart, or undefined if none can. Prefers a quick host
 * without a failed check that is restarted already (`done`).
 */
export function successorOf(input: RuleInput, done: readonly string[]): string | undefined {
  const others = electable(input).filter(
    ({ name, lacks }) => name !== input.charter.master && lacks.length === 0,
  );
  let best = withoutDrawbacks(others, input.options.promotionHold).preferred;
  for (const isBetter of [
    ({ name }: (typeof best)[number]) => objectionTo(name, input) === undefined,
    ({ report }: (typeof best)[number]) => !hasFailedCheck(report),
    ({ name }: (typeof best)[number]) => done.includes(name),
  ]) {
    if (best.some(isBetter)) best = best.filter(isBetter);
  }
  // A planned switchover loses nothing, so the amount of data at this moment says nothing.
  const highest = Math.max(...best.map(({ report }) => report.priority));
  return prefer(best.filter(({ report }) => report.priority === highest))?.chosen.name;
}

/**
 * M15: whether `host` is master, and the leader would now object to a switchover to its best successor, for example as
 * too slow. False if there is no successor.
 */
export function awaitsFitSuccessor(host: string, input: RuleInput): boolean {
  const successor = input.charter.master === host ? successorOf(input, []) : undefined;
  return successor !== undefined && objectionTo(successor, input) !== undefined;
}

/**
 * F4: returns why a rolling restart gives up at the master `host`: a contained service of its successor is down, and
 * may stay down for ever. Undefined if there is no such outage, or the host is not master.
 */
export function outageOfSuccessor(host: string, input: RuleInput): string | undefined {
  const successor = input.charter.master === host ? successorOf(input, []) : undefined;
  if (successor === undefined) return undefined;
  const outage = describeFailedChecks(successor, containedOutages(heardReport(successor, input)));
  const order = commandFor(input.charter, `promote ${successor} --force`);
  return (
    outage && `${host} stays master until you fix the problem or run ${order}, because ${outage}`
  );
}

/** Whether the master has promoted its services, and no other one is wanted. */
export function isSettled(input: RuleInput): boolean {
  const { master, target } = input.charter;
  const report = heardReport(master, input);
  return target === undefined && report?.state === 'master' && isComplete(report.services);
}

/**
 * Whether a host is heard, and has stopped its services for a rolling restart. M14: a proxy may still run to keep its
 * clients, unless it needs a restart itself.
 */
export function isDown(host: string, input: RuleInput): boolean {
  const report = heardReport(host, input);
  return (
    report?.state === 'stopped' &&
    report.services.every(
      ({ state, proxy, pendingRestart }) =>
        state === 'stopped' ||
        state === 'failed' ||
        (proxy && state === 'started' && !pendingRestart),
    )
  );
}

/** Whether a host is back after a restart: it reports as standby, master or read replica, and its services are up. */
export function isReady(host: string, input: RuleInput): boolean {
  const report = heardReport(host, input);
  if (report === undefined) return false;
  const isReplica = report.state === 'live' && isReadReplica(report);
  if (report.state !== 'standby' && report.state !== 'master' && !isReplica) return false;
  return awaitedServices(report.services).every(({ state }) => UP.includes(state));
}

/** Why a host has failed. Undefined if it has not. */
export function failureOf(host: string, input: RuleInput): string | undefined {
  const report = heardReport(host, input);
  return report?.state === 'failed' ? `${host} has ${describeState(report)}` : undefined;
}

/**
 * Returns the names of the replicating services for which this host is in sync, and whose master already relies on it.
 */
export function servicesInSyncOn(host: string, scope: Scope): readonly string[] {
  return scope.flatMap((input) => {
    // A host that has become a read replica is about to leave the set, and will not return.
    if (isReadReplica(heardReport(host, input))) return [];
    const services = heardReport(input.charter.master, input)?.services ?? [];
    return input.charter.inSync
      .filter(({ members }) => members.includes(host))
      .filter(
        ({ service, number, commits }) =>
          // If commits wait for nobody, as with copied files, the master need not report a set as in force.
          commits === 'off' ||
          services.find(({ name }) => name === service)?.replication?.inForce === number,
      )
      .map(({ service }) => service);
  });
}

/** Whether a host has a service with a pending restart, and is master of no group in the scope. */
export function isStandbyPendingRestart(host: string, scope: Scope): boolean {
  const waits = (input: RuleInput) =>
    heardReport(host, input)?.services.some(({ pendingRestart }) => pendingRestart);
  return scope.some(waits) && scope.every(({ charter }) => charter.master !== host);
}
