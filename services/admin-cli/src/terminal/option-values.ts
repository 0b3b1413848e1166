// Reads the values of command-line options. An invalid value ends the command with exit code 2.
import type { Duration, WallTime } from '@koi/lib/base/time';
import { readAddress } from '@koi/lib/config/config-address';
import { readDuration } from '@koi/lib/config/config-duration';
import { FINGERPRINT_PATTERN } from '@koi/lib/protocol/exclusion';
import { misused } from '@koi/lib/terminal/command-failure';
import { InvalidArgumentError } from 'commander';

/** Returns the value of --elector unchanged if it is host:port or unix:/path. Otherwise throws a usage error. */
export function readElector(text: string): string {
  const address = /^unix:\//.test(text) ? undefined : readAddress(text);
  if (typeof address === 'string') throw new InvalidArgumentError(address);
  return text;
}

/** Parses an option's value as a non-negative whole number, or throws a usage error. */
export function readNumber(text: string): bigint {
  if (!/^\d{1,18}$/.test(text)) throw new InvalidArgumentError('must be a whole number');
  return BigInt(text);
}

/** Returns the fingerprint of a key unchanged, or throws a usage error. */
export function readFingerprint(text: string): string {
  if (FINGERPRINT_PATTERN.test(text)) return text;
  throw new InvalidArgumentError('must be a SHA-256 of 64 lower-case hexadecimal digits');
}

/** The longest wait that Node's timers support: 24 days. */
export const TIMEOUT_MAX: Duration = 2 ** 31 - 1;

/** Parses a positive duration such as "5s" into milliseconds, capped at `TIMEOUT_MAX`, or throws a usage error. */
export function readTimeout(text: string): Duration {
  const timeout = readDuration(text);
  if (timeout !== undefined && timeout > 0) return Math.min(timeout, TIMEOUT_MAX);
  throw new InvalidArgumentError('must be a duration like 500ms, 5s or 1m');
}

const CLOCK = /^\d\d:\d\d(:\d\d(\.\d{1,3})?)?$/;
const MOMENT =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,3})?)?))? ?(Z|UTC|[+-]\d\d:\d\d)?$/;

/**
 * Parses the value of --since into a point in time: a duration before now ("10m"), a time today ("12:03"), or a date
 * and time. Times are UTC unless they have an offset. Throws a usage error for anything else.
 */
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
  throw misused(`--since ${text}: must be a time like 10m, 12:03 or "2026-11-23 12:03"`);
}
