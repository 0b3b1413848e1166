// Explains for `koi-admin why` who is master and why, now or in an earlier epoch. It uses the decisions in the
// timeline, and the rules' opinion of each runner. What a failure would lead to is found out elsewhere, by a
// simulation.

import { describeDuration, type WallTime } from '@koi/lib/base/time';
import { describeUnknownRunner } from '../choice/choice-text.ts';
import { rejectionOf } from '../choice/eligibility.ts';
import { recentFailureAge } from '../choice/preferences.ts';
import { type Rank, ranking } from '../choice/ranking.ts';
import type { RuleInput } from '../choice/rule-input.ts';
import { type Charter, type Decision, foundingCharter, type Rejection } from '../facts/charter.ts';
import { recordedStage } from '../facts/last-recorded.ts';
import type { CandidateView, ExplainRefusal, ExplainView, RunnerView } from '../facts/view.ts';
import { isChoice } from '../timeline/failovers.ts';
import { withEvents } from '../timeline/timeline-writer.ts';
import { describeCluster } from './cluster-view.ts';
import { linkWarnings } from './failover-links.ts';
import { leaseReserve } from './lease-reserve.ts';
import { safeguardsOf, watchdogWarnings } from './safeguards.ts';
import { timesAdvice } from './times-advice.ts';
import { verdictOf } from './verdict.ts';
import type { ViewSource } from './view-source.ts';

/**
 * Answers `koi-admin why`: who is master and why, at present (epoch 0 or the current one) or in an earlier epoch.
 * `runner` narrows the answer about the present to one host. Returns a refusal for an unknown host or epoch.
 */
export function explain(
  source: ViewSource,
  runner: string | undefined,
  epoch: number,
): ExplainView | ExplainRefusal {
  const { charter = foundingCharter() } = source;
  const { runners } = charter;
  const votes = source.options.electors.some(({ name }) => name === runner);
  if (runner !== undefined && !runners.includes(runner) && !votes) {
    return {
      kind: 'refused',
      reason: 'RUNNER_UNKNOWN',
      text: describeUnknownRunner(runner, runners),
    };
  }
  const isPresent = epoch === 0 || epoch === charter.epoch;
  return isPresent ? explainPresent(source, runner) : explainPast(charter, epoch);
}

function explainPresent(source: ViewSource, runner: string | undefined): ExplainView {
  const view = describeCluster(source);
  const {
    master,
    epoch,
    decisions,
    waiting,
    blocked,
    takeover,
    replicated,
    runners,
    warnings = [],
  } = view;
  const { decision, events } = eventsOf(decisions, epoch);
  const candidates = candidatesOf(source, decision, runners).filter(
    (each) => runner === undefined || each.runner === runner,
  );
  const asked = candidates.find((each) => each.runner === runner && !each.master);
  const ofRunners =
    asked === undefined ? describePresent(source, decision, waiting) : describeCandidate(asked);
  const isWitness = runner !== undefined && candidates.length === 0;
  const text = isWitness
    ? `${runner} cannot be master: it votes, but is not a known runner`
    : ofRunners;
  const present = {
    master,
    epoch,
    waiting,
    blocked,
    takeover,
    replicated,
    warnings: [...warnings, ...watchdogWarnings(source), ...linkWarnings(source, view)],
    safeguards: safeguardsOf(source).filter(({ host }) => runner === undefined || host === runner),
    verdict: verdictOf({ ...view, name: source.charter?.seenBy }),
    leaseReserve: leaseReserve(source),
    advice: timesAdvice({ ...source, events: decisions, leaders: leadersOf(source) }),
  };
  return { kind: 'explained', ...present, decision, events, candidates, text };
}

/**
 * Returns the times at which leaders began. They are taken from the whole charter, since the timeline of a group lacks
 * them.
 */
function leadersOf({ voter }: ViewSource): readonly WallTime[] {
  const { decisions = [] } = voter.charter ?? {};
  return decisions.filter(({ rule }) => rule === 'leader').map(({ at }) => at);
}

function explainPast(charter: Charter, epoch: number): ExplainView | ExplainRefusal {
  const { decisions, epoch: present } = charter;
  const { decision, events: others } = eventsOf(decisions, epoch);
  if (epoch > present || (decision === undefined && others.length === 0)) {
    const text =
      epoch > present
        ? `epoch ${epoch} does not exist yet: the current one is ${present}`
        : `the timeline has nothing about epoch ${epoch}: it starts with epoch ${decisions[0]?.epoch ?? present}`;
    return { kind: 'refused', reason: 'EPOCH_UNKNOWN', text };
  }
  const end = decisions.find((event) => event.kind === 'decision' && event.epoch > epoch);
  const events = end === undefined ? others : [...others, end];
  const ended = events.findLast((event) => event.kind === 'decision');
  const began = decision?.text ?? `the timeline no longer has the decision for epoch ${epoch}`;
  const text = ended === undefined ? began : `${began}; it ended: ${ended.text}`;
  const unknown = { candidates: [], replicated: [], waiting: '', blocked: [] };
  const master = decision?.subject;
  return { kind: 'explained', ...unknown, master, epoch, decision, events, text };
}

/** The decision that started an epoch, and its other events. */
function eventsOf(all: readonly Decision[], epoch: number) {
  const own = epoch === 0 ? [] : all.filter((event) => event.epoch === epoch);
  const decision = own.find(isChoice);
  return { decision, events: own.filter((event) => event !== decision) };
}

/**
 * The master first, then the others in the order in which they would be chosen, then those that cannot be master, by
 * name.
 */
function candidatesOf(
  source: ViewSource,
  decision: Decision | undefined,
  runners: readonly RunnerView[],
): CandidateView[] {
  const { charter, roster, options, now } = source;
  if (charter === undefined) return [];
  const input: RuleInput = { charter, roster, options, now };
  const places = ranking(input);
  const candidates = charter.runners.map((name): CandidateView => {
    const against = rejectionOf(name, input) ?? doubtAboutData(name, source);
    const rank = against ? 0 : places.findIndex((place) => place.runner === name) + 1;
    const master = name === charter.master;
    const { services: all = [], trackRecord } =
      runners.find((runner) => runner.name === name)?.report ?? {};
    const services = all.filter(
      ({ checks, lags, progress, takeover, rules, noSuspension }) =>
        checks?.length || lags?.length || progress || takeover || rules || noSuspension,
    );
    const common = {
      runner: name,
      master,
      electable: against === undefined,
      rank,
      services,
      ...(trackRecord && { trackRecord }),
    };
    if (master) {
      const reason = `it holds epoch ${charter.epoch}`;
      return { ...common, rule: decision?.rule ?? '', reason, since: decision?.at };
    }
    const found = against ?? places[rank - 1];
    const { rule = '', reason = '' } = found ?? {};
    return { ...common, rule, reason, since: sinceOf(source, found, against) };
  });
  const order = ({ master, rank }: CandidateView) => (master ? 0 : rank || candidates.length + 1);
  return candidates.sort((a, b) => order(a) - order(b));
}

/** D4: while data are missing, nobody is elected, however well a host is otherwise. */
function doubtAboutData(runner: string, { mastership }: ViewSource): Rejection | undefined {
  if (mastership?.waiting?.rule !== 'data-missing') return undefined;
  return { runner, rule: 'not-in-sync', reason: 'another host may have newer data' };
}

/** When a reason against a runner came up, if the timeline has it, or when the runner failed. */
function sinceOf(
  { mastership, charter = foundingCharter(), roster, options, now, wall }: ViewSource,
  found: Rejection | Rank | undefined,
  against: Rejection | undefined,
): WallTime | undefined {
  const entry = roster.get(found?.runner);
  if (against !== undefined) {
    const events = withEvents(charter, mastership?.timeline.waiting ?? []);
    const recorded = recordedStage(events, against.runner);
    // Some rules have the name of the state that they reject.
    const stage = against.rule === 'not-standby' ? entry?.report?.state : against.rule;
    return recorded?.stage === stage ? recorded?.event.at : undefined;
  }
  const ago = recentFailureAge(entry?.report, options.promotionHold);
  if (entry === undefined || ago === undefined || found?.rule !== 'recently-failed')
    return undefined;
  return wall + Math.min(0, entry.heardAt - now) - ago;
}

function describePresent(
  { charter, leader, wall }: ViewSource,
  decision: Decision | undefined,
  waiting: string,
): string {
  const led = leader === undefined ? 'nobody leads; ' : '';
  if (charter?.master === undefined) {
    const why = waiting === '' ? '' : `: ${waiting}`;
    return `${led}nobody is master${why}`;
  }
  const who = `${led}${charter.master} is master (epoch ${charter.epoch})`;
  if (decision === undefined) return `${who}: the timeline no longer has the decision`;
  const age = describeDuration(Math.max(0, wall - decision.at));
  return `${who} for ${age}: ${decision.choiceReason ?? decision.text}`;
}

function describeCandidate({ runner, electable, rule, reason, rank }: CandidateView): string {
  if (!electable) return `${runner} cannot be master: ${reason}`;
  if (rank === 1) return `${runner} would be the next master: ${reason}`;
  return `${runner} is not the next master: ${reason === '' ? rule : reason}`;
}
