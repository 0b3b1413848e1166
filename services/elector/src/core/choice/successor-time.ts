// Estimates how long a runner would need to take over if the master's host died now, and whether that is too long.
//
//   max(the leader's wait for the old lease, the backlog of each service) + the promotions in their order + slow disks
import { type Duration, describeDuration, describeEstimate } from '@koi/lib/base/time';
import { awaitedServices } from '@koi/lib/protocol/report';
import type { Takeover } from '@koi/lib/protocol/service-health';
import { type ServiceView, viewService } from '@koi/lib/protocol/service-view';
import { downWithin } from '../facts/lease-lengths.ts';
import type { ElectorOptions, Times } from '../facts/options.ts';
import type { RosterEntry } from './roster.ts';
import type { RuleInput } from './rule-input.ts';
import { databaseDelay, diskDelay } from './slow-disks.ts';

/** By default services may need this much more than koi's own times. */
const SERVICES_ALLOWANCE: Duration = 10_000;

/** `leader`: absent if this elector leads. */
export type TakeoverInput = RuleInput & { readonly leader?: string | undefined };

/** The part of one service in a takeover. */
interface ServiceTakeover extends Takeover {
  readonly service: ServiceView;
}

/** Estimates the time from the death of the master's host until all services of this runner are promoted. */
export function takeoverTime(runner: string, input: TakeoverInput): Duration {
  const disks = diskDelay(input, leaderDiesToo(input)) + databaseDelay(runner, input);
  return timeOf(partsOf(runner, input), input) + disks;
}

/**
 * Why a takeover by this runner would take too long. Undefined if it would not. The electors' disks do not count: no
 * other runner would be quicker, and a switchover must stay possible.
 */
export function slownessOf(runner: string, input: TakeoverInput): string | undefined {
  const { options } = input;
  const all = partsOf(runner, input);
  // A script that has always been slow may be so on purpose. So only a limit that the user has set applies to it.
  const parts = all.filter(
    ({ service }) => service.takeover !== undefined || options.takeoverLimit !== undefined,
  );
  const limit = limitOf(options);
  if (timeOf(parts, input) <= limit) return undefined;
  const time = describeEstimate(timeOf(all, input));
  const excess = `a takeover would take ${time}, and timing.takeoverLimit is ${describeDuration(limit)}`;
  return `${excess}. ${describeCause(parts, waitOf(input), limit)}`;
}

function limitOf({ takeoverLimit, times }: ElectorOptions): Duration {
  return takeoverLimit ?? Math.ceil(ownWait(times, true) / 1_000) * 1_000 + SERVICES_ALLOWANCE;
}

/**
 * M2: returns how long the leader waits for a dead master. If the leader dies too, the next leader's wait ends as late,
 * plus its election, which takes a heartbeat if nothing disturbs it.
 */
function ownWait(times: Times, leaderDies: boolean): Duration {
  return downWithin(times.masterLease, times) + (leaderDies ? times.heartbeat : 0);
}

function leaderDiesToo({ options, charter, leader = options.name }: TakeoverInput): boolean {
  return leader === charter.master;
}

function waitOf(input: TakeoverInput): Duration {
  return ownWait(input.options.times, leaderDiesToo(input));
}

function timeOf(parts: readonly ServiceTakeover[], input: TakeoverInput): Duration {
  return Math.max(waitOf(input), ...parts.map(({ backlog }) => backlog)) + promotionsOf(parts);
}

/**
 * Returns the total time of the promotions. Services of one priority are promoted together, and those without a
 * priority wait for no other.
 */
function promotionsOf(parts: readonly ServiceTakeover[]): Duration {
  const longest = new Map<number | undefined, Duration>();
  for (const { service, promotion } of parts) {
    longest.set(service.priority, Math.max(promotion, longest.get(service.priority) ?? 0));
  }
  const unordered = longest.get(undefined) ?? 0;
  longest.delete(undefined);
  const ordered = [...longest.values()].reduce((sum, time) => sum + time, 0);
  return Math.max(unordered, ordered);
}

/** Returns the backlog and promotion time of each service that a takeover waits for. Empty for a silent runner. */
function partsOf(runner: string, { roster, charter, now }: RuleInput): readonly ServiceTakeover[] {
  const entry = roster.get(runner);
  if (!roster.fresh(entry, now)) return [];
  const { all = [], at = now } = entry.readings ?? {};
  return awaitedServices(entry.report.services).map((reported) => {
    const service = viewService(reported, all, { elapsed: now - at, isHeard: true });
    // Like a check that has failed, a backlog stays until a newer status says otherwise.
    const { takeover } = all.find((one) => one.service === service.name) ?? {};
    if (takeover !== undefined && service.state === 'started')
      return { ...takeover, service: { ...service, takeover } };
    const promotion =
      usualPromotion(service.name, entry) ??
      usualPromotion(service.name, roster.get(charter.master));
    return { service, backlog: 0, promotion: promotion ?? 0, text: '' };
  });
}

/**
 * The average time of a service's promote script on a host, or else the time in its track record. Undefined if it has
 * not run there.
 */
function usualPromotion(service: string, host: RosterEntry | undefined): Duration | undefined {
  const times = host?.scriptTimes?.find(
    (one) => one.service === service && one.action === 'promote',
  );
  const runs = times?.counts.reduce((sum, count) => sum + count, 0) ?? 0;
  if (times !== undefined && runs > 0) return times.total / runs;
  return host?.report?.trackRecord?.promotionTimes?.find((one) => one.service === service)?.longest;
}

/** Names the service that adds most to the leader's wait. */
function describeCause(parts: readonly ServiceTakeover[], wait: Duration, limit: Duration): string {
  const added = ({ backlog, promotion }: ServiceTakeover) =>
    Math.max(0, backlog - wait) + promotion;
  const [largest] = parts.toSorted((a, b) => added(b) - added(a));
  if (largest === undefined || wait > limit)
    return `Waiting for the master's lease to expire already takes ${describeDuration(wait)}, so raise the limit`;
  const { service, backlog, promotion, text } = largest;
  const plain =
    backlog - wait > promotion
      ? `working through its backlog takes ${describeEstimate(backlog)}`
      : `its promote script takes ${describeEstimate(promotion)}`;
  return `The cause is ${service.name}: ${text || plain}`;
}
