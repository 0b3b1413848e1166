// Finds out from the script log when each host was promoted, and whether two hosts were promoted at the same
// time. It assumes the worst: a promotion lasts from the first line of `promote` to the last line of demote,
// stop or failed, or to the host's death. A script that was killed halfway has not ended it.
import { type Duration, type Instant, NEVER } from '@koi/lib/base/time';
import type { LogLine } from './promotion-log.ts';

/** A period in which a service was promoted on a host, or may have been. */
export interface Promotion {
  readonly host: string;
  readonly service: string;
  readonly epoch: number;
  readonly from: Instant;
  /** `NEVER` if it is still promoted. */
  readonly until: Instant;
}

/** Two hosts that were promoted at the same time. */
export interface Overlap {
  readonly first: Promotion;
  readonly second: Promotion;
  /** `NEVER` if the overlap has not ended. */
  readonly lasts: Duration;
}

/** A change of the master, possibly back to the same host. */
export interface Handover {
  readonly from: string;
  readonly to: string;
  readonly epoch: number;
  /** How long no host was promoted. Negative if two were. */
  readonly gap: Duration;
  /** When the first `promote` of the new master started. */
  readonly at: Instant;
}

/** The state of a service on one host while its scripts are read. */
interface Track {
  from: Instant | undefined;
  epoch: number;
  /** The end of `failed`. The promotion ended then, unless a later `stop` follows. */
  failedAt: Instant | undefined;
}

/** Finds every promotion in a log, ordered by its start. */
export function promotionsIn(lines: readonly LogLine[]): readonly Promotion[] {
  const promotions: Promotion[] = [];
  const tracks = new Map<string, Track>();
  const close = (host: string, service: string, track: Track, until: Instant): void => {
    if (track.from !== undefined) {
      promotions.push({ host, service, epoch: track.epoch, from: track.from, until });
    }
    track.from = undefined;
    track.failedAt = undefined;
  };
  const open = () => [...tracks].map(([key, track]) => ({ ...split(key), track }));
  for (const line of lines) {
    if (line.kind === 'killed') {
      for (const { host, service, track } of open()) {
        if (host === line.host) close(host, service, track, track.failedAt ?? line.at);
      }
      continue;
    }
    const key = `${line.host} ${line.service}`;
    const track = tracks.get(key) ?? { from: undefined, epoch: 0, failedAt: undefined };
    tracks.set(key, track);
    onScriptLine(line, track, (until) => close(line.host, line.service, track, until));
  }
  for (const { host, service, track } of open()) {
    close(host, service, track, track.failedAt ?? NEVER);
  }
  return promotions.toSorted((one, other) => one.from - other.from);
}

function onScriptLine(
  line: Exclude<LogLine, { kind: 'killed' }>,
  track: Track,
  close: (until: Instant) => void,
): void {
  if (line.kind === 'begin') {
    if (line.action !== 'promote' && line.action !== 'start') return;
    // The service failed earlier and was not stopped, so its promotion ended with `failed`.
    if (track.failedAt !== undefined) close(track.failedAt);
    if (line.action !== 'promote' || track.from !== undefined) return;
    track.from = line.at;
    track.epoch = line.epoch;
    return;
  }
  if (line.action === 'failed' && track.from !== undefined) track.failedAt = line.at;
  // After a failed demote the service counts as promoted until `failed` or `stop` has ended.
  if (line.action === 'stop' || (line.action === 'demote' && line.code === 0)) close(line.at);
}

function split(key: string): { host: string; service: string } {
  const [host = '', service = ''] = key.split(' ');
  return { host, service };
}

/** Finds every pair of promotions on different hosts that overlap. */
export function overlapsIn(lines: readonly LogLine[]): readonly Overlap[] {
  const promotions = promotionsIn(lines);
  return promotions.flatMap((first, index) =>
    promotions
      .slice(index + 1)
      .filter((second) => second.host !== first.host && second.from < first.until)
      .map((second) => ({
        first,
        second,
        lasts: Math.min(first.until, second.until) - second.from,
      })),
  );
}

/** Finds each change of the master: from the last promotion of one epoch to the first promote script of the next. */
export function handoversIn(lines: readonly LogLine[]): readonly Handover[] {
  const reigns: { host: string; epoch: number; from: Instant; until: Instant }[] = [];
  for (const { host, epoch, from, until } of promotionsIn(lines)) {
    const reign = reigns.find((one) => one.host === host && one.epoch === epoch);
    if (reign === undefined) reigns.push({ host, epoch, from, until });
    else reign.until = Math.max(reign.until, until);
  }
  return reigns.slice(1).flatMap((to, index) => {
    const from = reigns[index];
    if (from === undefined) return [];
    const gap = to.from - from.until;
    return [{ from: from.host, to: to.host, epoch: to.epoch, gap, at: to.from }];
  });
}

/** The scripts that ran on a host since a moment, except status, as "service action". */
export function scriptsRunIn(
  lines: readonly LogLine[],
  host: string,
  since: Instant,
): readonly string[] {
  return lines.flatMap((line) => {
    if (line.kind !== 'begin' || line.host !== host || line.at < since) return [];
    return line.action === 'status' ? [] : [`${line.service} ${line.action}`];
  });
}

/** Describes an overlap in one sentence. */
export function describeOverlap({ first, second, lasts }: Overlap): string {
  const how = Number.isFinite(lasts) ? `for ${lasts.toFixed(1)} ms` : 'to the end of the log';
  const older = `${first.service} on ${first.host} (epoch ${first.epoch})`;
  return `${older} and ${second.service} on ${second.host} (epoch ${second.epoch}) were both promoted ${how}`;
}
