// What the hosts in sync have answered to the leader's request to seal (D3), and which of those answers count.
import type { DataPoint, InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { ServiceReport } from '@koi/lib/protocol/report';
import { compareServiceData } from '@koi/lib/protocol/service-data';
import type { RosterEntry } from './roster.ts';
import type { RuleInput } from './rule-input.ts';
import type { SealRequest } from './seal-request.ts';
import { doubtedAmong } from './unproven-standbys.ts';

export interface SealInput extends RuleInput {
  readonly seal: Pick<SealRequest, 'number' | 'answersDueAt'>;
}

/** D9: a host's current position, and the higher one that it reported earlier. */
export interface SetBack extends DataPoint {
  readonly reported: string;
}

/** The position of a service without data. */
export const NO_DATA = '0';

/**
 * Returns the positions of the members whose seals count. D9: a seal does not count if its host has less data than it
 * reported earlier, unless all members have answered and one of them has everything that was reported, so that waiting
 * cannot help. D15: nor does it count if the host's data may have been replaced during maintenance.
 */
export function sealedOf(set: InSyncSet, input: SealInput): readonly DataPoint[] {
  const all = answersOf(set, input);
  const doubted = doubtedAmong(hostsIn(all), set, input);
  const answers = all.filter(({ host }) => !doubted.includes(host));
  const intact = answers.filter((point) => setBackOf(set, point, input) === undefined);
  if (intact.length === answers.length) return answers;
  const data = highestPoint(answers)?.data ?? NO_DATA;
  const isCovered = (host: string) =>
    (answers.some((point) => point.host === host) ||
      isEmpty(serviceOf(input.roster.get(host), set.service))) &&
    setBackOf(set, { host, data }, input) === undefined;
  return set.members.every(isCovered) ? answers : intact;
}

/**
 * D9: returns both positions if a host has less on disk than it has reported before. Undefined if it has everything, if
 * nothing is guaranteed, or if the loss is accepted (D7).
 */
export function setBackOf(
  { service, commits, needed }: InSyncSet,
  point: DataPoint,
  { roster, charter }: RuleInput,
): SetBack | undefined {
  if (commits === 'off' || needed?.data === NO_DATA) return undefined;
  const reported = roster.durable.of(point.host, service, charter);
  if (reported === undefined || compareServiceData(point.data, reported) >= 0) return undefined;
  return { ...point, reported };
}

/** D3: returns the positions that members have reported in their seals. D8: with `off`, an empty disk counts too. */
export function answersOf(
  { service, members, commits }: InSyncSet,
  input: SealInput,
): readonly DataPoint[] {
  const { roster, now } = input;
  return members.flatMap((host) => {
    const entry = roster.get(host);
    const found = serviceOf(entry, service);
    if (found === undefined || !roster.heard(entry, now) || !isSealed(input)(found)) return [];
    if (commits !== 'off' && isEmpty(found)) return [];
    return [{ host, data: found.replication?.position ?? '' }];
  });
}

/** Returns a predicate: whether a service has answered the open request to seal with its position. */
export function isSealed({ seal }: SealInput): (service: ServiceReport) => boolean {
  return ({ replication }) =>
    seal.number !== undefined && replication?.sealed === seal.number && replication.position !== '';
}

/** D8: whether a service reports that its disk has no data. With `off`, `lacksRecentCopy` decides what follows. */
export function isEmpty(service: ServiceReport | undefined): boolean {
  const { position, commits } = service?.replication ?? {};
  return position === NO_DATA && commits !== 'off';
}

export function isHeard(runner: string, { roster, now }: RuleInput): boolean {
  return roster.heard(roster.get(runner), now);
}

export function serviceOf(
  entry: RosterEntry | undefined,
  service: string,
): ServiceReport | undefined {
  return entry?.report?.services.find(({ name }) => name === service);
}

export function hostsIn(points: readonly DataPoint[]): readonly string[] {
  return points.map(({ host }) => host);
}

/** Returns the point with the highest position, or undefined if there is none. */
export function highestPoint(points: readonly DataPoint[]): DataPoint | undefined {
  return points.toSorted((a, b) => compareServiceData(b.data, a.data))[0];
}
