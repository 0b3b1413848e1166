// D11: an administrator accepts the loss of data and leaves the choice to the leader. This decides whether a loss is
// needed, whether enough is known to choose, and which host loses least.
import { type Duration, describeDuration } from '@koi/lib/base/time';
import {
  isReadReplica,
  type Report,
  readReplicaStates,
  type ServiceReport,
} from '@koi/lib/protocol/report';
import { compareServiceData } from '@koi/lib/protocol/service-data';
import { commandFor, lackOfData, type Rejection } from '../facts/charter.ts';
import { rejection } from './eligibility.ts';
import { describeHeldDecline } from './held-decline.ts';
import { describeUnconfirmed, nobodyElectable, type ObstacleInput, obstacle } from './obstacle.ts';
import { isCatchingUp, isOnlyMember } from './read-replicas.ts';
import type { ReportedEntry } from './roster.ts';
import { candidateOf, choose, prefer, withoutDrawbacks } from './rules.ts';
import { isSealed } from './seal-answers.ts';
import { awaitedSeals, setsAfterLoss, withAllSets } from './sealed-data.ts';
import type { UnchangedData } from './unchanged-data.ts';

export interface LossInput extends ObstacleInput {
  readonly unchanged: UnchangedData;
}

/** The leader's answer to `promote --accept-loss` without a host. */
export type LossChoice =
  | { readonly kind: 'chosen'; readonly runner: string; readonly text: string }
  /** This runner is master, or becomes it, without a further loss. */
  | { readonly kind: 'needless'; readonly runner: string; readonly text: string }
  /** The answer can change by itself. */
  | { readonly kind: 'not-yet'; readonly text: string }
  /** The answer stays until an administrator acts, or a lost host returns. */
  | { readonly kind: 'refused'; readonly text: string };

/** A runner that has been silent for a shorter time may only be restarting. */
export const ABSENT_AFTER: Duration = 10_000;

/** A service that has not sealed, and whose data have not changed for so long, has reported all that it can. */
export const SETTLED_AFTER: Duration = 10_000;

/** The rejections that only an administrator can end. */
const LASTING: ReadonlySet<Rejection['rule']> = new Set([
  'passive',
  'stopped',
  'other-times',
  'lacks-service',
]);

const notYet = (text: string): LossChoice => ({ kind: 'not-yet', text });
const refused = (text: string): LossChoice => ({ kind: 'refused', text });

/**
 * Chooses the host that loses the least data, for `promote --accept-loss` without a host (D11). The result may instead
 * say that no loss is needed, that it is too early to choose, or that the order is refused.
 */
export function chooseSurvivor(input: LossInput): LossChoice {
  const { master, target } = input.charter;
  if (master !== undefined) return withMaster(master, input);
  if (target !== undefined && isOnlyMember(target, input.charter)) {
    const text = `${target} is the only host in sync, and is about to become master`;
    return { kind: 'needless', runner: target, text };
  }
  const blocked = obstacle(input);
  if (blocked?.rule === 'manual') return refused(blocked.text);
  if (blocked !== undefined) return notYet(blocked.text);
  const known = withAllSets(input);
  const awaited = awaitedSeals(input);
  if (awaited?.rule === 'data-awaited') return notYet(awaited.text);
  if (awaited === undefined && hasSuccessor(known)) return withoutLoss(known);
  return awaitRestartingHost(input) ?? awaitUnreportedData(known) ?? bestOf(known);
}

/** Returns the answer while the charter still names a master. */
function withMaster(master: string, input: LossInput): LossChoice {
  const { charter, roster, now } = input;
  const entry = roster.get(master);
  const isHeard = roster.heard(entry, now);
  const held = describeHeldDecline(input);
  if (isHeard && held !== undefined) return refused(held);
  if (isHeard && entry.report.state === 'master')
    return { kind: 'needless', runner: master, text: `${master} is master` };
  if (isHeard) return notYet(`${master} has been chosen as master, but is not promoted`);
  if (charter.maintenanceAcknowledged < charter.maintenanceChange)
    return refused(describeUnconfirmed(master, false, charter));
  return notYet(
    `${master} is not responding: koi must wait for its lease and grace period to expire`,
  );
}

/** Whether a member of all in-sync sets is heard whose settings let it become master. True without sets. */
function hasSuccessor(input: LossInput): boolean {
  if (input.charter.inSync.length === 0) return true;
  return survivors(input).some(
    ({ name, report }) =>
      lackOfData(name, input.charter) === undefined &&
      report.mode !== 'passive' &&
      !isReadReplica(report),
  );
}

/**
 * Returns the answer if the hosts that are heard have every confirmed commit, so that something else keeps them from
 * becoming master.
 */
function withoutLoss(input: LossInput): LossChoice {
  const choice = choose(input);
  if (choice.chosen !== undefined) return notYet(`${choice.chosen.name} is about to be elected`);
  const text = `no data is missing, but no host can be master: ${nobodyElectable(choice).text}`;
  const isLasting = ({ name }: ReportedEntry) =>
    choice.rejections.some(({ runner, rule }) => runner === name && LASTING.has(rule));
  const heard = survivors(input).filter(({ name }) =>
    input.charter.inSync.every(({ members }) => members.includes(name)),
  );
  return heard.length > 0 && heard.every(isLasting) ? refused(text) : notYet(text);
}

/**
 * Returns `not-yet` if a silent runner may only be restarting, otherwise undefined. A new leader counts the silence
 * from its own start: the runners may not have found it yet.
 */
function awaitRestartingHost({
  charter,
  roster,
  startedAt,
  now,
}: LossInput): LossChoice | undefined {
  for (const name of charter.runners) {
    const entry = roster.get(name);
    const silence = now - Math.max(startedAt, entry?.heardAt ?? startedAt);
    if (roster.heard(entry, now) || silence >= ABSENT_AFTER) continue;
    const limit = describeDuration(ABSENT_AFTER);
    return notYet(
      `${name} might just be restarting: it counts as lost after ${limit} without a response`,
    );
  }
  return undefined;
}

/**
 * Returns `not-yet` or `refused` if a host may have more data than it has reported, otherwise undefined. If that host
 * is in sync, its seal may even end the wait.
 */
function awaitUnreportedData(input: LossInput): LossChoice | undefined {
  const { charter } = input;
  for (const { service, members } of charter.inSync) {
    for (const { name, report } of survivors(input)) {
      const found = serviceIn(report, service);
      if (found === undefined || isSealed(input)(found)) continue;
      if (charter.stopped.includes(name)) {
        const order = commandFor(charter, `start ${name}`);
        return refused(
          `${name} may have more data, but an administrator has stopped it: run ${order}`,
        );
      }
      // After a restart, a delayed replica knows the end of its log only when it has replayed the log.
      if (found.replication?.readReplica === 'delayed')
        return notYet(
          `${service} on ${name} is a delayed replica, and may have more data than it has replayed`,
        );
      const failed = found.checks?.find(({ result }) => result === 'failed');
      // A server that is still starting reports no data, for any length of time.
      const isEmpty = !members.includes(name) && failed === undefined;
      if (isSettled(name, found, input) && (found.data !== undefined || isEmpty)) continue;
      const cause = found.failure || failed?.text;
      return notYet(
        `${service} on ${name} has not yet reported what it has on disk${cause ? `: ${cause}` : ''}`,
      );
    }
  }
  return undefined;
}

/** Whether a service that has not sealed has reported all that it can: see `SETTLED_AFTER`. */
function isSettled(host: string, service: ServiceReport, input: LossInput): boolean {
  const { state, replication } = service;
  const hasAnswered = replication === undefined || replication.sealed === input.seal.number;
  const isUnchanged = input.unchanged.durationOf(host, input.now) >= SETTLED_AFTER;
  return state === 'started' && hasAnswered && isUnchanged;
}

/**
 * Chooses among the hosts with the most data. If none of them can be master, nobody is chosen: any other host would
 * lose their data.
 */
function bestOf(input: LossInput): LossChoice {
  const fullest = withMostData(input);
  if (fullest.length === 0) return refused('none of the responding hosts reports any data');
  const rejections = fullest.flatMap((entry) => rejectionAfterLoss(entry, input) ?? []);
  const able = fullest.filter(({ name }) => !rejections.some(({ runner }) => runner === name));
  const nearest = Math.min(...able.map(({ report }) => distanceFromRole(report)));
  const equals = able.filter(({ report }) => distanceFromRole(report) === nearest);
  const candidates = equals.map((entry) => candidateOf(entry, input));
  const best = prefer(withoutDrawbacks(candidates, input.options.promotionHold).preferred);
  if (best === undefined) {
    const text = rejections
      .map(({ runner, reason }) => `${runner} has the most data, but cannot be master: ${reason}`)
      .join('; ');
    return rejections.every(({ rule }) => LASTING.has(rule)) ? refused(text) : notYet(text);
  }
  const { name, report } = best.chosen;
  const data = input.charter.inSync.map(
    ({ service }) => `${service} ${dataOf(report, service, input) || 'none'}`,
  );
  const reasons = [`it has the most data of the responding hosts (${data.join(', ')})`];
  if (equals.length < able.length)
    reasons.push(
      isReadReplica(report) ? 'it is not a delayed replica' : 'it is not a read replica',
    );
  if (best.rule !== 'only-one') reasons.push(best.reason);
  return { kind: 'chosen', runner: name, text: reasons.join(', and ') };
}

/**
 * Returns the heard hosts with the most data. The first service whose data differ decides, and services with confirmed
 * commits come first.
 */
function withMostData(input: LossInput): readonly ReportedEntry[] {
  const services = input.charter.inSync
    .toSorted((a, b) => Number(a.commits === 'off') - Number(b.commits === 'off'))
    .map(({ service }) => service);
  let left = survivors(input).filter(({ report }) =>
    services.some((service) => dataOf(report, service, input) !== ''),
  );
  for (const service of services) {
    const of = ({ report }: ReportedEntry) => dataOf(report, service, input);
    const most = left.map(of).toSorted(compareServiceData).at(-1) ?? '';
    left = left.filter((entry) => compareServiceData(of(entry), most) === 0);
  }
  return left;
}

/** Returns a service's sealed position, or its reported data if it has not sealed. Empty if it has none. */
function dataOf(report: Report, service: string, input: LossInput): string {
  const found = serviceIn(report, service);
  if (found === undefined) return '';
  return (isSealed(input)(found) ? found.replication?.position : found.data) ?? '';
}

/** Returns why a runner could not be master even after an accepted loss, or undefined if it could. */
function rejectionAfterLoss(entry: ReportedEntry, input: LossInput): Rejection | undefined {
  const charter = { ...input.charter, inSync: setsAfterLoss(entry.name, input) };
  const against = rejection(entry, { ...input, charter });
  const isOnItsWay =
    against?.rule === 'not-standby' && isCatchingUp(entry.name, { ...input, charter });
  return isOnItsWay ? undefined : against;
}

/**
 * Returns 0 for a standby, which can take over at once, 1 for a serving read replica, and 2 for other read replicas. A
 * delayed one has the most to replay.
 */
function distanceFromRole(report: Report): number {
  const states = readReplicaStates(report);
  if (states.length === 0) return 0;
  return states.every((state) => state === 'serving') ? 1 : 2;
}

function survivors({ roster, now }: LossInput): readonly ReportedEntry[] {
  return roster.all().filter((entry) => roster.heard(entry, now));
}

function serviceIn({ services }: Report, service: string): ServiceReport | undefined {
  return services.find(({ name }) => name === service);
}
