// Turns states, times and durations of the API into words, the same in every view.
import { type Duration, durationMs, type Timestamp, timestampDate } from '@bufbuild/protobuf/wkt';
import { type Elector, ElectorRole } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { type Runner, RunnerMode, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { describeDuration, describeLowerBound } from '@koi/lib/base/time';
import { type Span, span, type Tone } from '@koi/lib/terminal/page';

/** How long the process of an elector or a runner was stopped, as it reports itself. */
type Absence = Pick<Elector | Runner, 'longestAway' | 'sinceAway'>;

/** The name of an enum value in lower case. */
function wordFor(values: Readonly<Record<string, number>>, value: number): string {
  const name = Object.keys(values).find((one) => values[one] === value) ?? 'UNSPECIFIED';
  return name === 'UNSPECIFIED' ? 'unknown' : name.toLowerCase();
}

/** The states that are not plain, by their tone. */
const TONES: readonly (readonly [Tone, readonly string[]])[] = [
  ['bad', ['failed', 'failing', 'disconnected']],
  ['warning', ['stopped', 'stopping', 'starting', 'demoting', 'promoting', 'unknown']],
  ['good', ['leader', 'master', 'promoted']],
];

/** Returns a state's name in the colour for that state. */
function toned(word: string): Span {
  return span(word, TONES.find(([, words]) => words.includes(word))?.[0]);
}

/** Returns an elector's role as coloured text, or "not heard" if it is silent. */
export function roleSpan({ heard, role }: Pick<Elector, 'heard' | 'role'>): Span {
  return heard ? toned(wordFor(ElectorRole, role)) : span('not heard', 'bad');
}

/**
 * Returns a runner's state as coloured text. `live` is shown as "not ready": it means that the host cannot take over,
 * which people do not read from that word.
 */
export function runnerStateSpan(state: RunnerState): Span {
  if (state === RunnerState.LIVE) return span('not ready', 'warning');
  return toned(wordFor(RunnerState, state));
}

/** Returns a service's state as coloured text. */
export function serviceStateSpan(state: ServiceState): Span {
  return toned(wordFor(ServiceState, state));
}

/**
 * Returns the lower-case name of a runner's mode, which says whether it may become master. Empty if it has not reported
 * its mode.
 */
export function formatMode(mode: RunnerMode): string {
  const word = wordFor(RunnerMode, mode);
  return word === 'unknown' ? '' : word;
}

/** Formats a protobuf duration for people. */
export function formatAge(duration: Duration): string {
  return describeDuration(durationMs(duration));
}

/** Formats a protobuf duration as a lower bound: "at least 2.7 s". */
export function formatLowerBound(duration: Duration): string {
  return describeLowerBound(durationMs(duration));
}

/**
 * P10: returns "stalled for …" if a daemon's event loop, process or machine was paused recently, otherwise an empty
 * string.
 */
export function formatStandstill({ longestAway, sinceAway }: Absence): string {
  if (longestAway === undefined) return '';
  return `stalled for ${formatAge(longestAway)}${sinceAway ? `, ${formatAge(sinceAway)} ago` : ''}`;
}

/**
 * Formats a timestamp as date and time to the millisecond, in UTC: the hosts of a cluster may be in different time
 * zones.
 */
export function formatTime(time: Timestamp): string {
  return `${iso(time).replace('T', ' ').replace('Z', '')} UTC`;
}

/** Formats a timestamp as date and time to the second, in UTC. Empty if there is none. */
export function formatTimeToSecond(time: Timestamp | undefined): string {
  return time === undefined ? '' : `${iso(time).slice(0, 19).replace('T', ' ')} UTC`;
}

/** Formats a timestamp as HH:MM:SS.mmm in UTC, for a table that already has the date. */
export function formatTimeOfDay(time: Timestamp): string {
  return iso(time).slice(11, 23);
}

/** Formats a timestamp in ISO 8601, or as question marks: an answer can contain a time that no calendar has. */
function iso(time: Timestamp): string {
  const date = timestampDate(time);
  return Number.isNaN(date.getTime()) ? '????-??-??T??:??:??.???Z' : date.toISOString();
}

/** Says when a host last served as master. False if it is serving now, or does not report this. */
export function trackRecordSpan({ trackRecord }: Pick<Runner, 'trackRecord'>): Span | false {
  if (trackRecord === undefined || trackRecord.serving) return false;
  const { servedTime, startTime } = trackRecord;
  return span(
    servedTime === undefined
      ? `has never served with all checks passing (koi's records begin at ${formatTimeToSecond(startTime)})`
      : `last served with all checks passing at ${formatTimeToSecond(servedTime)}`,
    'quiet',
  );
}
