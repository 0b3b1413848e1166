// Reads the lines that koi_tell_check, koi_tell_lag, koi_tell_progress, koi_tell_takeover and koi_tell_rule write.
// Invalid lines are ignored.
import { NAME_PATTERN } from '@koi/lib/base/name-pattern';
import type { Duration } from '@koi/lib/base/time';
import {
  CHECK_NAME_PATTERN,
  CHECK_RESULTS,
  type Check,
  type Health,
  type Lag,
  type Progress,
  type Takeover,
} from '@koi/lib/protocol/service-health';
import { COUNT_MAX } from '@koi/lib/rpc/wire-value';

/** The most characters that are kept of a check's cause and remedy, and of the name of long work. */
const CAUSE_MAX = 700;
const WORK_MAX = 200;

/** A longer time counts as this one, so that no elector refuses the report. */
const TAKEOVER_MAX: Duration = 7 * 24 * 3_600_000;

/** Of several lines about the same thing, the last one counts. */
export function healthIn(text: string): Health {
  const checks = new Map<string, Check>();
  const lags = new Map<string, Lag>();
  let progress: Progress | undefined;
  let takeover: Takeover | undefined;
  for (const line of text.split('\n')) {
    const [kind, ...words] = line.split(' ');
    const check = kind === 'check' ? checkIn(words) : undefined;
    const lag = kind === 'lag' ? lagIn(words) : undefined;
    if (check !== undefined) checks.set(check.name, check);
    if (lag !== undefined) lags.set(lag.host, lag);
    if (kind === 'progress') progress = progressIn(words);
    if (kind === 'takeover') takeover = takeoverIn(words) ?? takeover;
  }
  const work = { progress, ...(takeover && { takeover }) };
  return { checks: [...checks.values()], lags: [...lags.values()], ...work };
}

/** The last rule that a script has named. */
export function ruleIn(text: string): string | undefined {
  const lines = text.split('\n').filter((line) => line.startsWith('rule '));
  const names = lines.map((line) => line.slice('rule '.length));
  return names.findLast((name) => CHECK_NAME_PATTERN.test(name));
}

function takeoverIn([first, second, ...words]: readonly string[]): Takeover | undefined {
  const backlog = numberIn(first);
  const promotion = numberIn(second);
  if (backlog === undefined || promotion === undefined) return undefined;
  return {
    backlog: Math.min(backlog, TAKEOVER_MAX),
    promotion: Math.min(promotion, TAKEOVER_MAX),
    text: textOf(words, CAUSE_MAX),
  };
}

function checkIn([name = '', word, number, ...words]: readonly string[]): Check | undefined {
  const result = CHECK_RESULTS.find((one) => one === word);
  const age = numberIn(number);
  if (!CHECK_NAME_PATTERN.test(name) || result === undefined || age === undefined) return undefined;
  return { name, result, age, text: result === 'passed' ? '' : textOf(words, CAUSE_MAX) };
}

function lagIn([host = '', onDisk, replayed]: readonly string[]): Lag | undefined {
  const bytes = numberIn(onDisk);
  if (!NAME_PATTERN.test(host) || bytes === undefined) return undefined;
  return { host, bytes, replayBytes: numberIn(replayed) };
}

function progressIn([done, total, ...words]: readonly string[]): Progress | undefined {
  const text = textOf(words, WORK_MAX);
  return text === '' ? undefined : { text, doneBytes: numberIn(done), totalBytes: numberIn(total) };
}

/** An elector would refuse the whole report for a higher number. */
function numberIn(word = ''): number | undefined {
  return /^\d+$/.test(word) ? Math.min(Number(word), COUNT_MAX) : undefined;
}

function textOf(words: readonly string[], max: number): string {
  const text = words.join(' ').replaceAll(/\s+/g, ' ').trim();
  return text.length <= max ? text : `${text.slice(0, max - 1).toWellFormed()}…`;
}
