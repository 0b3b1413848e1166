// Converts single values between koi's types and protobuf: durations, moments, counts, enums, names and texts.
// Impossible values are refused here with the name of the field, so a core never gets them.
import type { Duration as WireDuration, Timestamp as WireTimestamp } from '@bufbuild/protobuf/wkt';
import { assert } from '../base/assert.ts';
import { quoted } from '../base/escape-control-characters.ts';
import { NAME_PATTERN, objectionToServiceName } from '../base/name-pattern.ts';
import type { Duration, WallTime } from '../base/time.ts';
import { koiError } from './errors.ts';

/** The longest duration that is sent, in milliseconds: a thousand years. Longer ones are cut. */
export const DURATION_MAX: Duration = 1_000 * 365 * 86_400_000;

/** The range of a google.protobuf.Timestamp: the years 1 to 9999. */
export const WALL_MIN: WallTime = -62_135_596_800_000;
export const WALL_MAX: WallTime = 253_402_300_799_999;

/** How many characters of a text are accepted. koi's texts are shorter, and longer ones are cut. */
export const TEXT_MAX = 1_000;

type SecondsAndNanos = Pick<WireDuration, 'seconds' | 'nanos'>;

/** A duration as google.protobuf.Duration, to the nanosecond. */
export function durationToWire(duration: Duration): SecondsAndNanos {
  return split(Math.max(-DURATION_MAX, Math.min(DURATION_MAX, duration)));
}

/** A google.protobuf.Duration as milliseconds; 0 if it is absent. Negative ones are refused, long ones are cut. */
export function durationFromWire(wire: SecondsAndNanos | undefined, field: string): Duration {
  if (wire === undefined) return 0;
  const duration = join(wire);
  if (duration < 0) throw koiError('REQUEST_INVALID', `${field} is negative`);
  return Math.min(duration, DURATION_MAX);
}

/** Converts milliseconds since 1970 to a google.protobuf.Timestamp. */
export function wallToWire(wall: WallTime): Pick<WireTimestamp, 'seconds' | 'nanos'> {
  return split(wall);
}

/** A google.protobuf.Timestamp as milliseconds since 1970, cut to its valid range; 0 if it is absent. */
export function wallFromWire(wire: SecondsAndNanos | undefined): WallTime {
  return wire === undefined ? 0 : Math.max(WALL_MIN, Math.min(WALL_MAX, join(wire)));
}

function split(milliseconds: number): SecondsAndNanos {
  const seconds = Math.floor(milliseconds / 1_000);
  const nanos = Math.round((milliseconds - seconds * 1_000) * 1e6);
  // Rounding may lead to the next second.
  if (nanos >= 1e9) return { seconds: BigInt(seconds + 1), nanos: 0 };
  return { seconds: BigInt(seconds), nanos };
}

function join({ seconds, nanos }: SecondsAndNanos): number {
  return Number(seconds) * 1_000 + nanos / 1e6;
}

/** Converts a count to protobuf's uint64. Throws unless it is a whole number of at least 0. */
export function countToWire(count: number): bigint {
  // Without this check the transport would fail to serialize it, and break the stream without a clear reason.
  assert(Number.isSafeInteger(count) && count >= 0, `${count} is no count`);
  return BigInt(count);
}

/**
 * The highest count that is accepted. A daemon that continues to count from it stays far below 2^53, where JavaScript
 * can no longer tell neighbouring numbers apart.
 */
export const COUNT_MAX = 2 ** 52;

/** Converts a received uint64 to a number. Throws REQUEST_INVALID, naming `field`, if it is above `COUNT_MAX`. */
export function countFromWire(wire: bigint, field: string): number {
  const count = Number(wire);
  if (count <= COUNT_MAX) return count;
  throw koiError('REQUEST_INVALID', `${field} is ${wire}, which is too large for this daemon`);
}

/** Returns `translate(value)`, or undefined if the value is undefined. */
export function optional<Value, Wire>(
  value: Value | undefined,
  translate: (value: Value) => Wire,
): Wire | undefined {
  return value === undefined ? undefined : translate(value);
}

/** Returns a required field of a received message. Throws REQUEST_INVALID, naming `field`, if it is missing. */
export function present<Message>(wire: Message | undefined, field: string): Message {
  if (wire === undefined) throw koiError('REQUEST_INVALID', `${field} is missing`);
  return wire;
}

/**
 * Validates and returns a received name: of a host, a cluster, or the random name of a process. Throws REQUEST_INVALID
 * if it is empty or malformed.
 */
export function nameFromWire(name: string, field: string): string {
  if (NAME_PATTERN.test(name)) return name;
  if (name === '') throw koiError('REQUEST_INVALID', `${field} is empty`);
  throw koiError(
    'REQUEST_INVALID',
    `${field} is ${quoted(name)}, which is not a name: ` +
      'a name has at most 64 letters, digits, dots, hyphens and underscores, and starts with a letter or digit',
  );
}

/** Validates and returns a received name, or undefined if it is empty. Throws REQUEST_INVALID if it is malformed. */
export function optionalName(name: string, field: string): string | undefined {
  return name === '' ? undefined : nameFromWire(name, field);
}

/** Returns a received service name, which may contain nearly any character. Throws REQUEST_INVALID if it is invalid. */
export function serviceNameFromWire(name: string, field: string): string {
  const objection = objectionToServiceName(name);
  if (objection === '') return name;
  throw koiError('REQUEST_INVALID', `${field} is ${quoted(name)}: ${objection}`);
}

/**
 * Validates and returns a received lower-case identifier, such as an action or a rule. It may be empty. Throws
 * REQUEST_INVALID if it is malformed.
 */
export function wordFromWire(word: string, field: string): string {
  if (word === '' || /^[a-z][a-z0-9-]{0,63}$/.test(word)) return word;
  throw koiError(
    'REQUEST_INVALID',
    `${field} is ${quoted(word)}, which is not a word of lower-case letters`,
  );
}

/** Returns a received digest, which koi compares and shows. Throws REQUEST_INVALID if it is malformed or too long. */
export function digestFromWire(digest: string, field: string): string {
  if (/^[A-Za-z0-9+/=_.:-]{0,128}$/.test(digest)) return digest;
  throw koiError('REQUEST_INVALID', `${field} is ${quoted(digest)}, which is not a digest`);
}

/** Returns a text from any sender cut to `TEXT_MAX` characters, and with halves of surrogate pairs replaced. */
export function boundedText(text: string): string {
  const cut = text.length <= TEXT_MAX ? text : `${text.slice(0, TEXT_MAX - 1)}…`;
  return cut.toWellFormed();
}

/** Returns a received list unchanged. Throws REQUEST_INVALID, naming `field`, if it has more than `max` entries. */
export function boundedList<Item>(
  list: readonly Item[],
  max: number,
  field: string,
): readonly Item[] {
  if (list.length <= max) return list;
  throw koiError(
    'REQUEST_INVALID',
    `${field} has ${list.length} entries, but at most ${max} are allowed`,
  );
}

/** The name of an enum's value: `lost-lease` is LOST_LEASE. */
type ValueName<Word extends string> = Word extends `${infer First}-${infer Rest}`
  ? `${Uppercase<First>}_${ValueName<Rest>}`
  : Uppercase<Word>;

/**
 * Returns the codec between a protobuf enum and a core's words, which are the names of the values in lower case, with
 * hyphens. Other values are refused, above all UNSPECIFIED.
 */
export function enumCodec<Word extends string, Value extends number>(
  values: Readonly<Record<ValueName<Word> | 'UNSPECIFIED', Value>>,
) {
  const named = Object.entries<Value>(values).filter(([name]) => name !== 'UNSPECIFIED');
  const wordOf = (name: string) => name.toLowerCase().replaceAll('_', '-') as Word;
  const words = new Map(named.map(([name, value]) => [value, wordOf(name)]));
  return {
    toWire: (word: Word): Value =>
      values[word.toUpperCase().replaceAll('-', '_') as ValueName<Word>],
    /** Like `toWire`, for an unchecked text. Throws if it is not one of the words. */
    fromWord(text: string, field: string): Value {
      const [value] = [...words].find(([, word]) => word === text) ?? [];
      if (value !== undefined) return value;
      throw koiError('REQUEST_INVALID', `${field} is ${quoted(text)}, which koi does not know`);
    },
    /** Like `fromWire`, but returns undefined for an unknown value. */
    find: (value: Value): Word | undefined => words.get(value),
    fromWire(value: Value, field: string): Word {
      const word = words.get(value);
      if (word !== undefined) return word;
      throw koiError('REQUEST_INVALID', `${field} is ${value}, which this daemon does not know`);
    },
  };
}
