// Shows the health of a service in text output: its checks, the lag of its standbys, the progress of its work, its
// part in a takeover, and the rules that have decided its scripts.
import { durationMs } from '@bufbuild/protobuf/wkt';
import {
  type Check,
  CheckResult,
  type Lag,
  type Progress,
  type Service,
  type Takeover,
} from '@koi/gen/koi/cluster/v1/service_pb';
import { formatBytes } from '@koi/lib/base/byte-size';
import { type Duration, describeDuration } from '@koi/lib/base/time';
import { type Span, span } from '@koi/lib/terminal/page';
import { formatAge } from './format.ts';

/** Lags and progress that are older than this show their age. */
const RECENT: Duration = 10_000;

/**
 * How much a page shows. `brief`: only what a person needs. `live`: only what does not change all the time. `usual`:
 * with ages and epochs. `full`: also what is healthy.
 */
export type Detail = 'brief' | 'live' | 'usual' | 'full';

/**
 * Returns the lines on a service's health: its checks that fail or warn and, except for `live`, its progress and
 * replication lags. `full` adds the passed checks, the takeover estimate and the deciding rules.
 */
export function healthLines(service: Service, detail: Detail): readonly Span[] {
  const { checks, lags, progress, statusAge } = service;
  const notPassed = checks
    .filter(({ result }) => result !== CheckResult.PASSED)
    .map((check) => checkLine(check, detail !== 'live'));
  if (detail === 'live') return notPassed;
  const isOld = statusAge !== undefined && durationMs(statusAge) > RECENT;
  const when = isOld ? ` (${formatAge(statusAge)} ago)` : '';
  const work = [...(progress ? [describeProgress(progress)] : []), ...lags.map(describeLag)];
  const rest =
    detail === 'full'
      ? [...suspensionLines(service), ...passedLines(checks), ...backgroundLines(service)]
      : [];
  return [...notPassed, ...work.map((text) => span(`${text}${when}`)), ...rest];
}

/**
 * Returns a warning if the service cannot be suspended, so that a network outage would end its sessions. Otherwise the
 * list is empty.
 */
export function suspensionLines({ noSuspension }: Service): readonly Span[] {
  if (noSuspension === '') return [];
  return [
    span(`a network outage would disconnect its clients, because ${noSuspension}`, 'warning'),
  ];
}

/** Returns the lines with a service's takeover estimate, and the rules that decided its last scripts. */
function backgroundLines({ takeover, rules }: Service): readonly Span[] {
  const decided = rules.map(({ action, rule }) => `${action} by rule ${rule}`).join(', ');
  return [takeover ? describeTakeover(takeover) : '', decided && `last decided: ${decided}`]
    .filter(Boolean)
    .map((text) => span(text, 'quiet'));
}

function describeTakeover({ backlog, promotion, text }: Takeover): string {
  if (backlog === undefined || promotion === undefined) return '';
  const times = `${formatAge(backlog)} to work through its backlog, ${formatAge(promotion)} to be promoted`;
  return `in a takeover: ${times}${text === '' ? '' : `: ${text}`}`;
}

export function hasFailedCheck({ checks }: Service): boolean {
  return checks.some(({ result }) => result === CheckResult.FAILED);
}

function checkLine({ name, result, age, text, untried }: Check, withAge: boolean): Span {
  const hasFailed = result === CheckResult.FAILED;
  const when = withAge && age ? ` (tried ${formatAge(age)} ago)` : '';
  const why = text === '' ? '' : `: ${text}`;
  const verb = hasFailed ? 'has failed' : 'warns';
  return span(
    `check ${name} ${untried ? 'is pending' : verb}${when}${why}`,
    hasFailed && !untried ? 'bad' : 'warning',
  );
}

function passedLines(checks: readonly Check[]): readonly Span[] {
  const passed = checks.filter(({ result }) => result === CheckResult.PASSED);
  if (passed.length === 0) return [];
  const oldest = Math.max(...passed.map(({ age }) => (age ? durationMs(age) : 0)));
  const names = passed.map(({ name }) => name).join(', ');
  return [span(`passed in the last ${describeDuration(oldest)}: ${names}`, 'quiet')];
}

function describeLag({ host, bytes, replayBytes, delay }: Lag): string {
  // While a standby compares all files, the bytes that it lacks are unknown.
  if (delay !== undefined) return `lag of ${host}: ${describeDuration(durationMs(delay))}`;
  const replay = replayBytes === undefined ? '' : `, ${formatBytes(replayBytes)} not yet replayed`;
  return `lag of ${host}: ${formatBytes(bytes)} on disk${replay}`;
}

function describeProgress({ text, doneBytes, totalBytes }: Progress): string {
  if (doneBytes === undefined) return text;
  const done = `${text}: ${formatBytes(doneBytes)}`;
  // A total is often an estimate.
  if (!totalBytes || totalBytes < doneBytes) return done;
  return `${done} of ${formatBytes(totalBytes)} (${(100n * doneBytes) / totalBytes}%)`;
}
