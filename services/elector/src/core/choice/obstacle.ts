// Finds out why a leader cannot choose a master yet, and says what must happen first: an administrator, a runner or
// time can end the wait. It also has the sentences about a master that the leader waits for or gives up.

import { type Duration, describeDuration, type Instant, NEVER } from '@koi/lib/base/time';
import { type Charter, commandFor } from '../facts/charter.ts';
import type { ElectorOptions } from '../facts/options.ts';
import type { Waiting } from '../facts/view.ts';
import type { DataQuestion } from './data-question.ts';
import { rejection } from './eligibility.ts';
import { awaitedLastMaster } from './last-master.ts';
import { isCatchingUp } from './read-replicas.ts';
import type { RuleInput } from './rule-input.ts';
import type { Choice } from './rules.ts';
import type { SealRequest } from './seal-request.ts';
import { mayReplicate, owesSealAfterDecline } from './sealed-data.ts';
import { describeArrival } from './service-homes.ts';
import { awaitedRows } from './unlogged-rows.ts';

export interface ObstacleInput extends RuleInput {
  /** When this leader began to decide, after its first commit. */
  readonly startedAt: Instant;
  /** Whether the charter that this leader inherited knew runners. A first start waits for them. */
  readonly knewRunners: boolean;
  /** M2: when the last master is counted out. */
  readonly countedOutAt: Instant;
  /** M2: after elections without a lease, the next one does not come before this time. */
  readonly restsUntil: Instant;
  /** Masters that were released or counted out. */
  readonly gone: ReadonlySet<string>;
  readonly question: DataQuestion;
  readonly seal: SealRequest;
}

/** A new leader waits this many masterLeases for a report of the runner that an administrator wants as master. */
export const TARGET_LEASES = 2;

/** Returns what the leader must wait for before it chooses a master, or undefined if it may choose now. */
export function obstacle(input: ObstacleInput): Waiting | undefined {
  if (input.charter.manual) {
    const [elect, promote] = ['elect', 'promote NAME'].map((one) => commandFor(input.charter, one));
    const text = `an administrator demoted the master: run ${elect} or ${promote} to resume elections`;
    return { rule: 'manual', text, until: NEVER };
  }
  // M2: even if the charter names no master, there may be one that this leader cannot know.
  if (input.now < input.countedOutAt) {
    const text = 'a master unknown to this leader may still hold a lease';
    return { rule: 'unknown-holder', text, until: input.countedOutAt };
  }
  if (input.now < input.restsUntil) {
    const text =
      'the most recently elected runners did not receive a lease: the next election is delayed briefly';
    return { rule: 'elected-in-vain', text, until: input.restsUntil };
  }
  const arrival = describeArrival(input.charter);
  if (arrival !== undefined) return { rule: 'service-moves', text: arrival, until: NEVER };
  const waited =
    firstStart(input) ?? awaitedTarget(input) ?? awaitedLastMaster(input) ?? awaitedRows(input);
  if (waited !== undefined) return waited;
  const promoted = stillPromoted(input, input.gone);
  if (promoted === undefined) return awaitedData(input);
  const text = `${promoted} still has a promoted service`;
  return { rule: 'still-promoted', text, until: NEVER };
}

/**
 * Returns the name of a heard runner that still reports a promoted service, or undefined if there is none. Such a
 * runner blocks any election, unless it is in `except`: the runners that were released or counted out.
 */
export function stillPromoted(input: RuleInput, except: ReadonlySet<string>): string | undefined {
  const { roster, now } = input;
  return roster
    .all()
    .find((entry) => !except.has(entry.name) && roster.heard(entry, now) && entry.report.promoted)
    ?.name;
}

/**
 * Returns the wait for candidates to report their data, if any. Runners with the most data are preferred, so all must
 * report first.
 */
function awaitedData(input: ObstacleInput): Waiting | undefined {
  const { roster, question, seal, charter, now } = input;
  const electable = roster.all().filter((entry) => rejection(entry, input) === undefined);
  const unsure = electable.find((entry) => mayReplicate(entry, input));
  if (unsure !== undefined) {
    const text = `${unsure.name} has not yet reported whether it replicates its data`;
    return { rule: 'data-awaited', text, until: charter.epoch > 0 ? seal.answersDueAt : NEVER };
  }
  const late = electable.find((entry) => owesSealAfterDecline(entry, input));
  if (late !== undefined) {
    const text = `${late.name} has not yet reported what it has on disk`;
    return { rule: 'data-awaited', text, until: seal.answersDueAt };
  }
  if (charter.target !== undefined || question.number === 0) return undefined;
  return question.awaited(electable, now);
}

/** Returns the wait in which a new cluster's leader gives all runners time to start, if it still applies. */
function firstStart(input: ObstacleInput): Waiting | undefined {
  const { charter, roster, now } = input;
  if (charter.epoch > 0 || charter.target !== undefined) return undefined;
  const until = input.startedAt + input.options.initialPromotion;
  if (now >= until) return undefined;
  const rule = 'first-start';
  if (!input.knewRunners)
    return { rule, text: 'first start: waiting for more runners to come up', until };
  const missing = charter.runners.filter((name) => !roster.heard(roster.get(name), now));
  if (missing.length === 0) return undefined;
  return { rule, text: `first start: ${missing.join(', ')} has not reported yet`, until };
}

/** When a new leader stops waiting for the runner that an administrator wants as master. */
export function targetAwaitedUntil({ times }: ElectorOptions, startedAt: Instant): Instant {
  return startedAt + TARGET_LEASES * times.masterLease;
}

/**
 * Returns the wait for the runner that an administrator wants as master, while it reconnects or replays its log.
 * Undefined if there is no such wait.
 * An answered `promote` must not be lost because its target is reconnecting. So a new leader gives the target time to
 * report, and a broken stream may be replaced before the target counts as silent.
 */
export function awaitedTarget(input: ObstacleInput): Waiting | undefined {
  const { roster, now } = input;
  const { target } = input.charter;
  if (target === undefined) return undefined;
  if (isCatchingUp(target, input)) {
    const text = `${target}, the requested master, is still replaying the data that it has received`;
    return { rule: 'target-awaited', text, until: NEVER };
  }
  const entry = roster.get(target);
  const fresh = roster.fresh(entry, now);
  if (fresh && roster.reaches(entry)) return undefined;
  const until = fresh ? NEVER : targetAwaitedUntil(input.options, input.startedAt);
  if (now >= until) return undefined;
  const text = `${target}, the requested master, has not responded yet`;
  return { rule: 'target-awaited', text, until };
}

/**
 * Why a master is counted out (M2), as in "b has not answered for 2.7 s: its lease and grace are over". `lastLease` is
 * its last lease, or undefined if another leader gave it.
 */
export function describeLostHolder(
  holder: string,
  lastLease: Duration | undefined,
  { roster, options, now }: RuleInput,
): string {
  const { masterLease, demoteGrace } = options.times;
  const lease = `${lastLease === undefined ? 'at most ' : ''}${describeDuration(lastLease ?? masterLease)}`;
  const over = `its lease (${lease}) and grace period (${describeDuration(demoteGrace)}) have expired`;
  const entry = roster.get(holder);
  if (entry?.report === undefined) {
    return `${holder} has not responded since this leader took over: ${over}`;
  }
  if (roster.heard(entry, now)) return `${holder} came back without its lease: ${over}`;
  return `${holder} has not responded for ${describeDuration(now - entry.heardAt)}: ${over}`;
}

/**
 * M8: returns a sentence that tells the administrator how to end the wait for a master that has not acknowledged the
 * end of maintenance. `restarted`: the master reports again, but has forgotten that it was master.
 */
export function describeUnconfirmed(holder: string, restarted: boolean, charter: Charter): string {
  const order = commandFor(charter, `confirm-down ${holder}`);
  if (!restarted) {
    return (
      `${holder} has not confirmed the end of maintenance: ` +
      `start it, or, if you are sure that it is down, run ${order}`
    );
  }
  return (
    `${holder} was restarted during maintenance and has lost its saved state: ` +
    `once all its services are demoted, run ${order}`
  );
}

/**
 * Returns the unlimited wait of a leader that finds no electable runner. Its text has the reason against each runner.
 */
export function nobodyElectable(choice: Choice | undefined): Waiting {
  const reasons = choice?.rejections.map(({ runner, reason }) => `${runner}: ${reason}`) ?? [];
  return { rule: 'nobody', text: reasons.join('; ') || 'no runner is known', until: NEVER };
}
