// Reads the values of command-line options. An invalid value ends the command with exit code 2.
import type { Duration, WallTime } from '@koi/lib/base/time';
import { readAddress } from '@koi/lib/config/config-address';
import { readDuration } from '@koi/lib/config/config-duration';
import { misused } from '@koi/lib/terminal/command-failure';
import { InvalidArgumentError } from 'commander';

/** Checks an elector's address: host:port, or unix:/path. */
export function readElector(text: string): string {
  const address = /^unix:\//.test(text) ? undefined : readAddress(text);
  if (typeof address === 'string') throw new InvalidArgumentError(address);
  return text;
}

export function readNumber(text: string): bigint {
  if (!/^\d{1,18}$/.test(text)) throw new InvalidArgumentError('must be a whole number');
  return BigInt(text);
}

/** The longest wait that Node's timers support: 24 days. */
export const TIMEOUT_MAX: Duration = 2 ** 31 - 1;

export function readTimeout(text: string): Duration {
  const timeout = readDuration(text);
  if (timeout !== undefined && timeout > 0) return Math.min(timeout, TIMEOUT_MAX);
  throw new InvalidArgumentError('must be a duration like 500ms, 5s or 1m');
}

const CLOCK = /^\d\d:\d\d(:\d\d(\.\d{1,3})?)?$/;
const MOMENT =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,3})?)?))? ?(Z|UTC|[+-]\d\d:\d\d)?$/;

/** Reads a duration before now ("10m"), a time today ("12:03") or a date and time: UTC, unless it has an offset. */
export function readSince(text: string, now: WallTime): WallTime {
  const ago = readDuration(text);
  if (ago !== undefined) return now - ago;
  const today = new Date(now).toISOString().slice(0, 10);
  const match = MOMENT.exec(CLOCK.test(text) ? `${today} ${text}` : text);
  if (match !== null) {
    const [, day, clock = '00:00', zone = 'Z'] = match;
    const moment = Date.parse(`${day}T${clock}${zone === 'UTC' ? 'Z' : zone}`);
    if (!Number.isNaN(moment)) return moment;
  }
  throw misused(`--since ${text}: must be like 10m, 12:03 or "2026-11-23 12:03"`);
}
