// M20: moves the role away from a master whose disk is full. It only sets the target, as an administrator would, so
// the move is an ordinary switchover (M5), in which the master still hands over its last writes.
import { type Duration, type Instant, LONG_AGO, NEVER, type WallTime } from '@koi/lib/base/time';
import type { Report } from '@koi/lib/protocol/report';
import { ROOM_CHECK } from '@koi/lib/protocol/service-health';
import type { Charter, Decision } from '../facts/charter.ts';
import { CHOICE_RULES } from '../facts/rule-names.ts';
import { checksAgainst, type FailedCheck } from './failed-checks.ts';
import type { RuleInput } from './rule-input.ts';
import { bestElectable } from './rules.ts';
import { lossOfStepDown } from './step-down-loss.ts';
import { objectionTo } from './successor-objection.ts';

/** A disk has to stay full for this long. A temporary file may fill it for a moment. */
const FULL_MIN: Duration = 15_000;

/** The pause after a switchover that has not taken place. It doubles with each further attempt. */
const RETRY_AFTER = { first: 30_000, longest: 900_000 } satisfies Record<string, Duration>;

/**
 * For this long, a host does not get back the role that it has lost to a full disk. What has filled its disk may have
 * followed the role, and would follow it back.
 */
const RETURN_AFTER: Duration = 3_600_000;

interface Handover {
  readonly change: Pick<Charter, 'target' | 'forced' | 'returnTo'>;
  readonly note: Pick<Decision, 'subject' | 'rule' | 'text'>;
}

function fullDiskIn(report: Report | undefined): FailedCheck | undefined {
  return checksAgainst('serving', report).find(({ name }) => name === ROOM_CHECK);
}

/** Whether a host has lately lost the role to a full disk, and has not been master since. */
function hasLeftLately(host: string, { decisions }: Charter, wall: WallTime): boolean {
  const last = decisions.findLast(
    ({ subject, rule }) => subject === host && (rule === 'full-disk' || CHOICE_RULES.has(rule)),
  );
  return last?.rule === 'full-disk' && Math.abs(wall - last.at) < RETURN_AFTER;
}

/** Whether an administrator's order decides who is master at present. */
function isOrdered({ manual, target, restart }: Charter): boolean {
  const isRestarting = restart !== undefined && restart.step !== 'over';
  return manual || target !== undefined || isRestarting;
}

/** Returns the best host for which the leader would accept `promote` without force, apart from any loss. */
function successorOf(master: string, input: RuleInput, wall: WallTime): string | undefined {
  const { charter } = input;
  if (isOrdered(charter)) return undefined;
  // A full disk of the successor is an objection.
  const isFit = (host: string) =>
    objectionTo(host, input) === undefined && !hasLeftLately(host, charter, wall);
  return bestElectable(input, (host) => host !== master && isFit(host));
}

/** Counts how long the master's disk has been full. The next leader begins anew, which only delays the handover. */
export class FullDiskHandover {
  #epoch = 0;
  #fullSince: Instant = NEVER;
  /** Whether the master has named a loss since then. A server that does not answer for a moment names none. */
  #wouldLose = false;
  /** The last attempt of each host to hand over. It outlasts an epoch, since a successor may decline the role. */
  readonly #attempts = new Map<string, { readonly at: Instant; readonly pause: Duration }>();

  /** Returns the switchover that is due now, or undefined if the master stays. */
  review(input: RuleInput, wall: WallTime): Handover | undefined {
    const { charter, roster, now } = input;
    const { master, epoch } = charter;
    const entry = roster.get(master);
    // No status runs in maintenance, so its checks are old.
    const isCurrent = roster.heard(entry, now) && !charter.maintenance;
    const check =
      isCurrent && entry.report.state === 'master' ? fullDiskIn(entry.report) : undefined;
    if (check === undefined || epoch !== this.#epoch) {
      this.#fullSince = NEVER;
      this.#wouldLose = false;
    }
    this.#epoch = epoch;
    if (check === undefined || master === undefined) return undefined;
    this.#fullSince = Math.min(this.#fullSince, now);
    this.#wouldLose ||= lossOfStepDown(master, input) !== undefined;
    if (this.#wouldLose) return undefined;
    const { at = LONG_AGO, pause = 0 } = this.#attempts.get(master) ?? {};
    if (now < this.#fullSince + FULL_MIN || now < at + pause) return undefined;
    const target = successorOf(master, input, wall);
    if (target === undefined) return undefined;
    const isRepeated = now - at < 2 * RETRY_AFTER.longest;
    const next = isRepeated ? Math.min(2 * pause, RETRY_AFTER.longest) : RETRY_AFTER.first;
    this.#attempts.set(master, { at: now, pause: next });
    const text = `${master} hands over to ${target}, because ${check.service} cannot write on ${master}: ${check.text}`;
    return {
      change: { target, forced: false, returnTo: undefined },
      note: { subject: master, rule: 'full-disk', text },
    };
  }

  deadlines(): readonly Instant[] {
    const retries = this.#attempts.values().map(({ at, pause }) => at + pause);
    return [this.#fullSince + FULL_MIN, ...retries];
  }
}
