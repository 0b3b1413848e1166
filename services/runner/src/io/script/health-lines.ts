// Reads the lines that koi_tell_check, koi_tell_lag and koi_tell_progress write. Invalid lines are ignored.
import { NAME_PATTERN } from '@koi/lib/base/name-pattern';
import {
  CHECK_NAME_PATTERN,
  CHECK_RESULTS,
  type Check,
  type Health,
  type Lag,
  type Progress,
} from '@koi/lib/protocol/service-health';
import { COUNT_MAX } from '@koi/lib/rpc/wire-value';

/** The most characters that are kept of a check's cause and remedy, and of the name of long work. */
const CAUSE_MAX = 700;
const WORK_MAX = 200;

/** Of several lines about the same thing, the last one counts. */
export function healthIn(text: string): Health {
  const checks = new Map<string, Check>();
  const lags = new Map<string, Lag>();
  let progress: Progress | undefined;
  for (const line of text.split('\n')) {
    const [kind, ...words] = line.split(' ');
    const check = kind === 'check' ? checkIn(words) : undefined;
    const lag = kind === 'lag' ? lagIn(words) : undefined;
    if (check !== undefined) checks.set(check.name, check);
    if (lag !== undefined) lags.set(lag.host, lag);
    if (kind === 'progress') progress = progressIn(words);
  }
  return { checks: [...checks.values()], lags: [...lags.values()], progress };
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
