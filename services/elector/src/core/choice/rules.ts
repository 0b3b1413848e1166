// Chooses the master: among the runners that `eligibility.ts` does not reject, the one that an administrator wants, or
// else the best by `preferences.ts`.

import type { Duration } from '@koi/lib/base/time';
import type { Charter, Rejection } from '../facts/charter.ts';
import type { ChoiceRule } from '../facts/rule-names.ts';
import { rejection, unheardRejection } from './eligibility.ts';
import { onlyCurrentHost } from './last-master.ts';
import { type Candidate, describePromotionHold, PREFERENCES } from './preferences.ts';
import { hasRebooted } from './rebooted-master.ts';
import { type ReportedEntry, uptimeNow } from './roster.ts';
import type { RuleInput } from './rule-input.ts';
import { lastMasterOf, missedServices } from './service-differences.ts';
import { slownessOf } from './successor-time.ts';
import { fullDiskReason, undoneSwitchoverReason } from './switchover-trial.ts';
import { hostWithRows } from './unlogged-rows.ts';

/** The chosen runner with the reason, and why the others were rejected. */
export interface Chosen {
  readonly chosen: Candidate;
  readonly rule: ChoiceRule;
  readonly reason: string;
  readonly rejections: readonly Rejection[];
}

export type Choice =
  Chosen | { readonly chosen: undefined; readonly rejections: readonly Rejection[] };

/** The runners that no rule rejects. */
export function electable(input: RuleInput): readonly Candidate[] {
  return input.roster
    .all()
    .filter((entry): entry is ReportedEntry => rejection(entry, input) === undefined)
    .map((entry) => candidateOf(entry, input));
}

/**
 * Adds the facts by which runners are compared in an election to a roster entry. The uptime is extrapolated to now, so
 * that a later report does not mean a longer uptime.
 */
export function candidateOf(entry: ReportedEntry, input: RuleInput): Candidate {
  const { now, charter } = input;
  const report = { ...entry.report, uptime: uptimeNow(entry, now) };
  const roles = (charter.otherMasters ?? []).filter((master) => master === entry.name).length;
  const lacks = missedServices(report, lastMasterOf(input)?.report);
  const isSlow = slownessOf(entry.name, input) !== undefined;
  const isOnlyCurrent =
    (hasRebooted(entry, charter) && onlyCurrentHost(input) === entry.name) ||
    hostWithRows(input)?.name === entry.name;
  return { ...entry, report, roles, lacks, isSlow, isOnlyCurrent };
}

/**
 * Chooses the next master: the administrator's target if it is electable, otherwise the best electable runner. `chosen`
 * is undefined if there is none. The result also lists why runners were rejected.
 */
export function choose(input: RuleInput): Choice {
  const { charter, roster } = input;
  const rejections = [
    ...charter.runners.filter((name) => roster.get(name) === undefined).map(unheardRejection),
    ...roster.all().flatMap((entry) => rejection(entry, input) ?? []),
  ];
  const candidates = electable(input);
  const target = candidates.find((entry) => entry.name === charter.target);
  if (target !== undefined) {
    return { chosen: target, rule: 'target', reason: whyTarget(charter), rejections };
  }
  const { preferred, held } = withoutDrawbacks(candidates, input.options.promotionHold);
  const best = prefer(preferred);
  if (best === undefined) return { chosen: undefined, rejections };
  return { ...best, rejections: [...rejections, ...held] };
}

function whyTarget({ decisions }: Charter): string {
  if (undoneSwitchoverReason(decisions) !== undefined) return 'it served before the switchover';
  return fullDiskReason(decisions) ?? 'an administrator requested it';
}

/** Returns the best of the electable runners that `isFit` accepts, or undefined if there is none. */
export function bestElectable(
  input: RuleInput,
  isFit: (runner: string) => boolean,
): string | undefined {
  const fit = electable(input).filter(({ name }) => isFit(name));
  return prefer(withoutDrawbacks(fit, input.options.promotionHold).preferred)?.chosen.name;
}

/**
 * Returns the runner that would be chosen if the master's host died now, or undefined if there is none. Hosts in sync
 * report their data at different moments, and usually seal at the same position. So their differences do not count
 * here.
 */
export function likelySuccessor(input: RuleInput): string | undefined {
  const { master, target, inSync } = input.charter;
  const others = electable(input).filter(({ name }) => name !== master);
  if (others.some(({ name }) => name === target)) return target;
  const levelled = others.map(({ report, ...candidate }) => {
    const services = report.services.map((one) =>
      inSync.some(({ service }) => service === one.name) ? { ...one, data: undefined } : one,
    );
    return { ...candidate, report: { ...report, services } };
  });
  return prefer(withoutDrawbacks(levelled, input.options.promotionHold).preferred)?.chosen.name;
}

/**
 * Returns the reasons to choose a runner only as a last resort, the gravest first: it lacks a service, or has failed
 * recently.
 */
export function drawbacksOf({ name: runner, lacks, report }: Candidate, promotionHold: Duration) {
  const held = describePromotionHold(report, promotionHold);
  return [
    ...(lacks.length === 0
      ? []
      : [{ runner, rule: 'lacks-service', reason: `it lacks ${lacks.join(', ')}` } as const]),
    ...(held === undefined ? [] : [{ runner, rule: 'recently-failed', reason: held } as const]),
  ];
}

/**
 * Filters out the candidates that lack a service, then those that failed recently. A filter that would leave nobody is
 * skipped. Returns the rest as `preferred`, and the reasons against the others as `held`.
 */
export function withoutDrawbacks(
  candidates: readonly Candidate[],
  promotionHold: Duration,
): { preferred: readonly Candidate[]; held: readonly Rejection[] } {
  let preferred = candidates;
  const held: Rejection[] = [];
  for (const kind of ['lacks-service', 'recently-failed']) {
    const found = preferred.flatMap((one) =>
      drawbacksOf(one, promotionHold).filter(({ rule }) => rule === kind),
    );
    if (found.length === preferred.length) continue;
    held.push(...found);
    preferred = preferred.filter(({ name }) => !found.some(({ runner }) => runner === name));
  }
  return { preferred, held };
}

/** The best of these runners, with the rule that decides. Undefined if there is none. */
export function prefer(candidates: readonly Candidate[]): Omit<Chosen, 'rejections'> | undefined {
  const [first, ...rest] = candidates;
  if (first === undefined) return undefined;
  if (rest.length === 0)
    return { chosen: first, rule: 'only-one', reason: 'it is the only eligible runner' };
  let left: readonly Candidate[] = candidates;
  for (const preference of PREFERENCES) {
    const best = left.reduce((a, b) => (preference.compare(b, a) > 0 ? b : a));
    const equals = left.filter((entry) => entry === best || preference.compare(entry, best) === 0);
    if (equals.length === 1) {
      return { chosen: best, rule: preference.name, reason: preference.reason(best.report) };
    }
    left = equals;
  }
  return { chosen: first, rule: 'greatest-name', reason: 'its name sorts last' };
}
