// Judges a view: READY, BLOCKED, DOWN or UNKNOWN. The API, the page, the metrics and the messages show this verdict,
// and have no rules of their own.
import { groupOption } from '@koi/lib/base/group-name';
import { isComplete } from '@koi/lib/protocol/report';
import { VOLUME_ROOM_CHECK } from '@koi/lib/protocol/service-health';
import { MEANINGS, worstFirst } from '@koi/lib/protocol/verdict-impact';
import {
  awaitedAnswer,
  checksAgainst,
  containedOutages,
  describeFailedChecks,
} from '../choice/failed-checks.ts';
import { byCause, type Reason, reasonFrom, textsOf, unplanned } from '../facts/reason.ts';
import { type ClusterView, type RunnerView, VERDICT_STATES, type Verdict } from '../facts/view.ts';
import { lastTopicEvent, TOPICS } from '../timeline/protection-events.ts';
import { failedCheckOn } from './host-causes.ts';
import { dated } from './reason-age.ts';
import { unpromotedCause } from './unpromoted-master.ts';

/** The name is empty or absent for the services in no group. */
type NamedView = ClusterView & { readonly name?: string | undefined };

/**
 * Returns the health of one group, or of the services in no group, with its reason: `ready` if a failover would work,
 * `blocked` if not, `down` during an outage, or `unknown` without a leader.
 */
export function verdictOf(view: NamedView): Verdict {
  const { leader, master, reasons, runners, decisions } = view;
  if (leader === undefined)
    return { state: 'unknown', reason: 'nobody leads', outages: [], findings: byCause(reasons) };
  const holder = runners.find(({ name }) => name === master);
  const outages = [...abandonedServices(view), ...(holder ? outagesOn(holder, view) : [])];
  if (outages.length > 0)
    return downVerdict(
      outages.map((one) => dated(one, decisions)),
      reasons,
    );
  const unfinished = holder && unpromotedCause(holder, view);
  const [main] = reasons;
  // The report of a silent master is old, and so are all reports in maintenance.
  const isOld = main !== undefined && (holder?.state === 'disconnected' || view.maintenance);
  if (unfinished !== undefined && !isOld && main?.impact !== 'not-serving') {
    const first = reasonFrom(
      'not-serving',
      unplanned('not-promoted', unfinished, { host: master }),
    );
    if (awaitedAnswer(holder?.report) === '')
      return blockedVerdict(dated(first, decisions), reasons);
    const awaited = {
      ...dated(first, decisions),
      remedy: `if it does not come up, ${remedyForOutage(view)}`,
    };
    return {
      ...blockedVerdict(awaited, reasons),
      meaning: 'OUTAGE, an application is not answering yet',
    };
  }
  if (main !== undefined) return blockedVerdict(main, reasons.slice(1));
  const failure = holder?.state === 'disconnected' ? 'stays silent' : 'fails';
  const reason = `if ${master} ${failure}, another host takes over`;
  return { state: 'ready', reason, outages: [], findings: [] };
}

/** Whether clients are served: a master that is heard has promoted its services, and none of them is down. */
export function isServing(view: NamedView): boolean {
  const { state, impact } = verdictOf(view);
  const holder = view.runners.find(({ name }) => name === view.master);
  return holder?.state === 'master' && state !== 'down' && impact !== 'not-serving';
}

/** Says what to do about an outage, and names the host that could serve instead of the master, if there is one. */
function remedyForOutage({ master, successor, name, returnTo }: NamedView): string {
  if (returnTo !== undefined && returnTo !== master)
    return `wait until koi has given the role back to ${returnTo}`;
  if (successor === undefined)
    return `fix that on ${master}, since no other host is ready to take over`;
  const command = `koi-admin promote ${successor}${groupOption(name ?? '')}`;
  return `fix that on ${master}, or move the services to ${successor} with "${command}"`;
}

function downVerdict(down: readonly Reason[], others: readonly Reason[]): Verdict {
  const outages = textsOf(down);
  const findings = byCause([...down, ...others]);
  return { state: 'down', reason: outages.join('; '), outages, findings, remedy: down[0]?.remedy };
}

function blockedVerdict(main: Reason, others: readonly Reason[]): Verdict {
  const { impact, cause: reason, remedy } = main;
  const all = [main, ...others];
  const details = { impact, meaning: MEANINGS[impact], reasons: textsOf(all), remedy };
  return { state: 'blocked', reason, outages: [], findings: byCause(all), ...details };
}

/** Returns the health of the whole cluster: the worst verdict of any group, with the outages of all groups. */
export function wholeVerdictOf(view: ClusterView): Verdict {
  const own = verdictOf(view);
  const ofGroups = (view.groups ?? []).map((group): Verdict => {
    const verdict = verdictOf(group);
    const named = (text: string) => `group ${group.name}: ${text}`;
    // Groups share their electors and their maintenance, and such a reason is given once.
    const reasons = verdict.reasons?.map((text) =>
      own.reasons?.includes(text) ? text : named(text),
    );
    const texts = { reason: named(verdict.reason), outages: verdict.outages.map(named) };
    const findings = verdict.findings
      .filter(({ cause }) => !own.findings.some((one) => one.cause === cause))
      .map((one) => ({ ...one, group: group.name }));
    return { ...verdict, findings, ...texts, ...(reasons && { reasons }) };
  });
  const rank = ({ state }: Verdict) => VERDICT_STATES.indexOf(state);
  const all = worstFirst([own, ...ofGroups]).toSorted((one, other) => rank(other) - rank(one));
  const [worst = own] = all;
  const outages = all.flatMap((one) => one.outages);
  const findings = all.flatMap((one) => one.findings);
  if (worst.state !== 'blocked')
    return { ...worst, reason: outages.join('; ') || worst.reason, outages, findings };
  return { ...worst, findings, reasons: [...new Set(all.flatMap(({ reasons = [] }) => reasons))] };
}

function outagesOn({ name, state, report }: RunnerView, view: NamedView): readonly Reason[] {
  // The checks of a silent host are old, and so are all checks in maintenance. They only keep the verdict from READY.
  const isCurrent = state === 'master' && !view.maintenance;
  if (report === undefined || (!isCurrent && view.reasons.length > 0)) return [];
  const isHandingBack = view.runners.some((one) => one.report?.handingBack !== undefined);
  const remedy = isHandingBack ? undefined : remedyForOutage(view);
  const failing = report.services.flatMap((service) => {
    const own = { services: [service] };
    const against = checksAgainst('serving', own);
    const checks = against.length > 0 ? against : containedOutages(own);
    if (checks[0] === undefined) return [];
    const isOnAllHosts = checks[0].name === VOLUME_ROOM_CHECK;
    const advice = isOnAllHosts
      ? `fix that on ${name}, since the other host has the same volume`
      : remedy;
    const cause = { ...failedCheckOn(name, checks[0]), remedy: advice };
    return reasonFrom('not-serving', cause, describeFailedChecks(name, checks));
  });
  if (failing.length > 0 || !isCurrent || isComplete(report.services)) return failing;
  // A promotion or a restart becomes an outage when it has lasted so long that people were told.
  const isReported =
    lastTopicEvent(TOPICS.outage, view.decisions, view.name || undefined)?.rule ===
    TOPICS.outage.bad;
  const cause = `the master ${name} is not running its services${awaitedAnswer(report)}`;
  return isReported
    ? [reasonFrom('not-serving', unplanned('not-promoted', cause, { host: name, remedy }))]
    : [];
}

/** Describes the services that koi has stopped for a hand-back, and that systemd has not started. */
function abandonedServices(view: ClusterView): readonly Reason[] {
  const remedy = 'if `koi-setup hand-back` was interrupted, run it again';
  return view.runners.flatMap(({ name, state, report }) => {
    if (state === 'disconnected' || report?.handingBack === undefined) return [];
    const services = report.handingBack.filter((one) => !isPromoted(one, name, view)).join(', ');
    if (services === '') return [];
    const cause = `koi has released ${services}, but systemd has not taken over on ${name}: ${remedy}`;
    return reasonFrom('not-serving', unplanned('handed-back', cause, { host: name }));
  });
}

function isPromoted(service: string, host: string, view: ClusterView): boolean {
  return [view, ...(view.groups ?? [])]
    .flatMap(({ runners }) => runners.find(({ name }) => name === host)?.report?.services ?? [])
    .some(({ name, state }) => name === service && state === 'promoted');
}
