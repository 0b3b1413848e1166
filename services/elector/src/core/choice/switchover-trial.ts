// M19: watches the new master after a planned switchover, and asks for the old one again if an application fails there.
// It only sets the target, as an administrator would, so going back is an ordinary switchover (M5).
import { type Duration, type Instant, NEVER } from '@koi/lib/base/time';
import { isComplete, isEssential, type Report, type ServiceReport } from '@koi/lib/protocol/report';
import type { Charter, Decision } from '../facts/charter.ts';
import { rejectionOf } from './eligibility.ts';
import { checksAgainst } from './failed-checks.ts';
import type { RuleInput } from './rule-input.ts';
import { lossOfStepDown } from './step-down-loss.ts';
import { objectionTo } from './successor-objection.ts';

/** The new master has passed its trial when it has served for this long without a failure. */
const PROVEN_AFTER: Duration = 10_000;

/** A restart in place gets this long to cure the first failure. */
const RESTART_TIME: Duration = 5_000;

/** If the old master cannot take over for this long, the administrator has to decide. */
const RETURN_WAIT_MAX: Duration = 300_000;

/** The end of a trial. `note` is present if the role goes back. */
interface TrialEnd {
  readonly change: Pick<Charter, 'returnTo'> & Partial<Pick<Charter, 'target' | 'forced'>>;
  readonly note?: Pick<Decision, 'subject' | 'rule' | 'text'>;
}

const STAYS: TrialEnd = { change: { returnTo: undefined } };

function hasData({ data, replication }: ServiceReport): boolean {
  return data !== undefined || replication !== undefined;
}

/** Returns the application that fails a master's clients, and how. The failure of a database is left to a failover. */
function failureIn(report: Report): string | undefined {
  const services = report.services.filter((one) => !hasData(one));
  const failed = services.find((one) => isEssential(one) && one.failure !== '');
  if (failed !== undefined) return `${failed.name} has failed there: ${failed.failure}`;
  const [check] = checksAgainst('serving', { services });
  if (check === undefined) return undefined;
  const { failure } = services.find(({ name }) => name === check.service) ?? {};
  return `${check.service} has failed there: ${failure || check.text}`;
}

function serves(report: Report): boolean {
  return report.state === 'master' && isComplete(report.services) && !failureIn(report);
}

/** Returns the value of `returnTo` for a switchover that begins now: the master, if it serves its clients. */
export function hostToReturnTo({ charter, roster, now }: RuleInput): string | undefined {
  const entry = roster.get(charter.master);
  return roster.heard(entry, now) && serves(entry.report) ? entry.name : undefined;
}

/** Whether the master has its role by a switchover that koi may still undo. */
export function isOnTrial({ returnTo, master, target }: Charter): boolean {
  return returnTo !== undefined && master !== undefined && target === undefined;
}

/** Returns why koi has undone the last switchover. Undefined if it has not, or another change has followed. */
export function undoneSwitchoverReason(decisions: readonly Decision[]): string | undefined {
  return ownSwitchover('switchback', decisions)?.text;
}

/** M20: returns the host that has handed over because of its full disk, if that was the last change of master. */
export function hostWithFullDisk(decisions: readonly Decision[]): string | undefined {
  return ownSwitchover('full-disk', decisions)?.subject;
}

/** M20: returns why the master hands over, if the last switchover is due to its full disk. */
export function fullDiskReason(decisions: readonly Decision[]): string | undefined {
  const host = hostWithFullDisk(decisions);
  return host && `a disk of ${host} is full`;
}

/** Returns the decision by which koi itself has begun the last change of master, if it has this rule. */
function ownSwitchover(
  wanted: Decision['rule'],
  decisions: readonly Decision[],
): Decision | undefined {
  const index = decisions.findLastIndex(({ rule }) => rule === wanted);
  const isOvertaken = decisions
    .slice(index + 1)
    .some(({ rule, kind }) => kind === 'decision' && !FOLLOWERS.includes(rule));
  return isOvertaken ? undefined : decisions[index];
}

/** The decisions that belong to such a switchover, or have nothing to do with it. */
const FOLLOWERS: readonly Decision['rule'][] = ['target', 'released', 'leader', 'restart'];

/** Counts the times of one trial. The next leader begins anew, which only makes the trial longer. */
export class SwitchoverTrial {
  #epoch = 0;
  #servingSince: Instant = NEVER;
  #firstFailureAt: Instant = NEVER;

  /** Returns how the trial ends now. Undefined if it continues, or there is none. */
  review(input: RuleInput): TrialEnd | undefined {
    const { charter, roster, now } = input;
    const { master, returnTo, epoch } = charter;
    if (epoch !== this.#epoch || !isOnTrial(charter)) {
      this.#epoch = epoch;
      this.#servingSince = NEVER;
      this.#firstFailureAt = NEVER;
    }
    if (returnTo === undefined || !isOnTrial(charter)) return undefined;
    // From here on, the administrator is in charge.
    if (charter.maintenance) return STAYS;
    const entry = roster.get(master);
    const report = roster.heard(entry, now) ? entry.report : undefined;
    this.#servingSince = report && serves(report) ? Math.min(this.#servingSince, now) : NEVER;
    if (now >= this.#servingSince + PROVEN_AFTER) return STAYS;
    // What a host reports before its first lease is about its time as a standby.
    const failure = report?.epoch === epoch ? failureIn(report) : undefined;
    if (report === undefined || failure === undefined) return undefined;
    this.#firstFailureAt = Math.min(this.#firstFailureAt, now);
    const failingFor = now - this.#firstFailureAt;
    if (failingFor >= RETURN_WAIT_MAX) return STAYS;
    if (failingFor < RESTART_TIME && report.state !== 'failed') return undefined;
    if (needsComparison(report) || !canReturn(returnTo, input)) return undefined;
    const text = `the role goes back to ${returnTo} after the switchover to ${master}, because ${failure}`;
    return {
      change: { target: returnTo, forced: false, returnTo: undefined },
      note: { subject: returnTo, rule: 'switchback', text },
    };
  }

  deadlines(): readonly Instant[] {
    return [this.#servingSince + PROVEN_AFTER, this.#firstFailureAt + RESTART_TIME];
  }
}

/** A failed master does not hand over its last writes. Unless commits have waited, the host with the most must win. */
function needsComparison({ state, services }: Report): boolean {
  const isUnconfirmed = (one: ServiceReport) =>
    hasData(one) && (one.replication?.commits ?? 'off') === 'off';
  return state === 'failed' && services.some(isUnconfirmed);
}

/** Whether the leader would accept an administrator's order to switch over to this host, without `--force`. */
function canReturn(host: string, input: RuleInput): boolean {
  const obstacle =
    rejectionOf(host, input) ??
    lossOfStepDown(input.charter.master, input) ??
    objectionTo(host, input);
  return obstacle === undefined;
}
