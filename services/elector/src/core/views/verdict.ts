// Judges a view: READY, BLOCKED, DOWN or UNKNOWN. The API, the page, the metrics and the messages show this verdict,
// and have no rules of their own.
import { groupOption } from '@koi/lib/base/group-name';
import { isComplete } from '@koi/lib/protocol/report';
import { type Impact, MEANINGS, worstFirst } from '@koi/lib/protocol/verdict-impact';
import {
  awaitedAnswer,
  checksAgainst,
  containedOutages,
  describeFailedChecks,
} from '../choice/failed-checks.ts';
import {
  type ClusterView,
  type MainReason,
  type RunnerView,
  VERDICT_STATES,
  type Verdict,
} from '../facts/view.ts';
import { lastTopicEvent, TOPICS } from '../timeline/protection-events.ts';
import { unpromotedCause } from './unpromoted-master.ts';

/** The name is empty or absent for the services in no group. */
type NamedView = ClusterView & { readonly name?: string | undefined };

/**
 * Returns the health of one group, or of the services in no group, with its reason: `ready` if a failover would work,
 * `blocked` if not, `down` during an outage, or `unknown` without a leader.
 */
export function verdictOf(view: NamedView): Verdict {
  const { leader, master, mainReason, impact = 'no-failover', blocked, runners } = view;
  if (leader === undefined) return { state: 'unknown', reason: 'nobody leads', outages: [] };
  const holder = runners.find(({ name }) => name === master);
  const outages = [...abandonedServices(view), ...(holder ? outagesOn(holder, view) : [])];
  if (outages.length > 0)
    return { state: 'down', reason: outages.join('; '), outages, ...remedyForOutage(view) };
  const unfinished = holder && unpromotedCause(holder, view);
  // The report of a silent master is old, and so are all reports in maintenance.
  const isOld = mainReason !== undefined && (holder?.state === 'disconnected' || view.maintenance);
  if (unfinished !== undefined && !isOld && impact !== 'not-serving')
    return blockedVerdict('not-serving', { text: unfinished }, [unfinished, ...blocked]);
  if (mainReason !== undefined) return blockedVerdict(impact, mainReason, blocked);
  const failure = holder?.state === 'disconnected' ? 'stays silent' : 'fails';
  return { state: 'ready', reason: `if ${master} ${failure}, another host takes over`, outages };
}

/** Whether clients are served: a master that is heard has promoted its services, and none of them is down. */
export function isServing(view: NamedView): boolean {
  const { state, impact } = verdictOf(view);
  const holder = view.runners.find(({ name }) => name === view.master);
  return holder?.state === 'master' && state !== 'down' && impact !== 'not-serving';
}

/** Names the host that could serve instead of the master, if there is one. */
function remedyForOutage({ master, successor, name, runners }: NamedView): Pick<Verdict, 'remedy'> {
  const isHandingBack = runners.some(({ report }) => report?.handingBack !== undefined);
  if (successor === undefined || isHandingBack) return {};
  const command = `koi-admin promote ${successor}${groupOption(name ?? '')}`;
  return {
    remedy: `fix that on ${master}, or move the services to ${successor} with "${command}"`,
  };
}

function blockedVerdict(
  impact: Impact,
  { text: reason, remedy }: Pick<MainReason, 'text' | 'remedy'>,
  reasons: readonly string[],
): Verdict {
  const details = { impact, meaning: MEANINGS[impact], reasons: [...new Set(reasons)], remedy };
  return { state: 'blocked', reason, outages: [], ...details };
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
    return { ...verdict, ...texts, ...(reasons && { reasons }) };
  });
  const rank = ({ state }: Verdict) => VERDICT_STATES.indexOf(state);
  const all = worstFirst([own, ...ofGroups]).toSorted((one, other) => rank(other) - rank(one));
  const [worst = own] = all;
  const outages = all.flatMap((one) => one.outages);
  if (worst.state !== 'blocked')
    return { ...worst, reason: outages.join('; ') || worst.reason, outages };
  return { ...worst, reasons: [...new Set(all.flatMap(({ reasons = [] }) => reasons))] };
}

function outagesOn({ name, state, report }: RunnerView, view: NamedView): readonly string[] {
  // The checks of a silent host are old, and so are all checks in maintenance. They only keep the verdict from READY.
  const isCurrent = state === 'master' && !view.maintenance;
  if (report === undefined || (!isCurrent && view.mainReason !== undefined)) return [];
  const failing = report.services.flatMap((service) => {
    const own = { services: [service] };
    const checks = checksAgainst('serving', own);
    return describeFailedChecks(name, checks.length > 0 ? checks : containedOutages(own)) ?? [];
  });
  if (failing.length > 0 || !isCurrent || isComplete(report.services)) return failing;
  // A promotion or a restart becomes an outage when it has lasted so long that people were told.
  const isReported =
    lastTopicEvent(TOPICS.outage, view.decisions, view.name || undefined)?.rule ===
    TOPICS.outage.bad;
  return isReported
    ? [`the master ${name} is not running its services${awaitedAnswer(report)}`]
    : [];
}

/** Describes the services that koi has stopped for a hand-back, and that systemd has not started. */
function abandonedServices(view: ClusterView): readonly string[] {
  const remedy = 'if `koi-setup hand-back` was interrupted, run it again';
  return view.runners.flatMap(({ name, state, report }) => {
    if (state === 'disconnected' || report?.handingBack === undefined) return [];
    const services = report.handingBack.filter((one) => !isPromoted(one, name, view)).join(', ');
    if (services === '') return [];
    return `koi has released ${services}, but systemd has not taken over on ${name}: ${remedy}`;
  });
}

function isPromoted(service: string, host: string, view: ClusterView): boolean {
  return [view, ...(view.groups ?? [])]
    .flatMap(({ runners }) => runners.find(({ name }) => name === host)?.report?.services ?? [])
    .some(({ name, state }) => name === service && state === 'promoted');
}
