// `koi-admin why`: explains who is master and by which rule, who would be next, and what each failure would cause.
import type { Candidate, ExplainResponse, Forecast } from '@koi/gen/koi/admin/v1/admin_service_pb';
import type { Event, Rejection } from '@koi/gen/koi/cluster/v1/event_pb';
import { line, type Page, type Row, section, span } from '@koi/lib/terminal/page';
import type { Run } from '@koi/lib/terminal/terminal';
import { showAnswer } from '../electors/ask-elector.ts';
import { replicatedLines } from '../render/cluster-page.ts';
import { formatTimeToSecond, trackRecordSpan } from '../render/format.ts';
import { healthLines, suspensionLines } from '../render/health-page.ts';
import { memoryLines, watchdogLines } from '../render/safeguard-lines.ts';
import { showsWait, verdictLines, warningLines } from '../render/verdict-lines.ts';

/** Explains the current master or an earlier epoch, for all runners or one. */
export const run: Run<{ epoch?: bigint; group?: string }> = (session, [runner = ''], options) => {
  const { epoch = 0n, group = '' } = options;
  return showAnswer(session, 'explain', { runner, epoch, group }, (response, wide) =>
    whyPage(response, runner, epoch > 0n, wide),
  );
};

/**
 * Returns the text output of `why`. `past`: the user asked for an earlier epoch, so the current verdict is left out.
 */
function whyPage(response: ExplainResponse, runner: string, past: boolean, wide: boolean): Page {
  const { text, decision, events, candidates, waiting, blocked, leaseReserve, verdict } = response;
  const concerned = (name: string) => runner === '' || name === runner;
  const forecasts = response.forecasts
    .filter(({ subject, master }) => concerned(subject) || concerned(master))
    .map((forecast) => forecastRow(forecast, wide));
  const rejected = decision?.rejected.filter((one) => concerned(one.runner)) ?? [];
  const next = runner === '' ? candidates.find((one) => one.electable && !one.master) : undefined;
  const runners = candidates.map((one) => candidateRow(one, one === next, wide));
  const withRules = past || wide;
  const losers = rejected.map((one) =>
    withRules ? rejectionRow(one) : { cells: [one.runner, one.reason] },
  );
  return [
    span(text, 'heading'),
    withRules &&
      (runner === '' || rejected.length > 0) &&
      decision &&
      describeDecision(decision, wide),
    ...section('not chosen at that time', losers),
    ...section('other events in that epoch', withRules ? events.map(eventRow) : []),
    ...replicatedLines(response),
    ...watchdogLines(response.safeguards, wide || runner !== ''),
    leaseReserve &&
      (wide || leaseReserve.tight) &&
      span(`lease: ${leaseReserve.text}`, leaseReserve.tight ? 'warning' : 'plain'),
    response.advice !== '' && span(`advice: ${response.advice}`, 'warning'),
    ...warningLines(response.warnings, verdict),
    waiting !== '' && (past || !showsWait(verdict)) && span(`waiting: ${waiting}`, 'warning'),
    ...section('runners now', runners),
    ...section(
      `if one thing fails now${wide ? ' (with the time until the promotion starts)' : ''}`,
      forecasts,
    ),
    // These lines are long and do not answer the question, so they follow the explanation.
    ...memoryLines(response.safeguards),
    ...(past || verdict === undefined ? [] : verdictLines(verdict, blocked, response.takeover)),
  ];
}

/** The decision that started the epoch. */
function describeDecision({ number, eventTime, term, rule }: Event, wide: boolean): string {
  const when = eventTime === undefined ? '' : ` at ${formatTimeToSecond(eventTime)}`;
  return `decided${when} by rule ${rule} (event ${number}${wide ? `, term ${term}` : ''})`;
}

/** Returns the table row for a runner that was not chosen as master: its name, the rule and the reason. */
export function rejectionRow({ runner, rule, reason }: Rejection): Row {
  return { cells: [runner, span(rule, 'warning'), reason] };
}

function eventRow({ eventTime, rule, text }: Event): Row {
  return { cells: [span(formatTimeToSecond(eventTime), 'quiet'), rule, text] };
}

function candidateRow(candidate: Candidate, next: boolean, wide: boolean): Row {
  const { runner, master, electable, rule, reason, since, services } = candidate;
  const able = next ? span('next', 'good') : span('electable');
  const unable = span('not electable', 'bad');
  const standing = master ? span('master', 'good') : electable ? able : unable;
  const why = since === undefined ? reason : `${reason} (since ${formatTimeToSecond(since)})`;
  const health = services.flatMap((service) => {
    const brief = [...healthLines(service, 'brief'), ...suspensionLines(service)];
    return (wide ? healthLines(service, 'full') : brief).map((text) =>
      line(`${service.name}: `, text),
    );
  });
  const isStandby = !master && rule !== 'passive' && rule !== 'read-replica';
  const below = [isStandby && trackRecordSpan(candidate), ...health];
  if (wide) return { cells: [runner, standing, span(rule, 'quiet'), why], below };
  // The first line of the page has the master's reason.
  const chosen = since === undefined ? '' : `since ${formatTimeToSecond(since)}`;
  return { cells: [runner, standing, master ? chosen : why], below };
}

/**
 * Matches the time in a forecast, which only wide output shows. That time ends when the promotion starts, so it would
 * contradict the verdict, which has the whole time.
 */
const PROMOTION_START = / is promoted (at once|in about [\d.]+ \w+)/;

function forecastRow({ text, master, blocked }: Forecast, wide: boolean): Row {
  const tone = master === '' ? 'bad' : blocked.length > 0 ? 'warning' : 'plain';
  if (!wide) return { cells: [span(text.replace(PROMOTION_START, ' takes over'), tone)] };
  return { cells: [span(text, tone)], below: blocked.map((why) => span(why, 'quiet')) };
}
