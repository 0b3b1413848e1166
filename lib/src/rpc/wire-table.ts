// Translates messages between koi's types and protobuf, both ways, by a table with one entry for each field.
import type { Duration } from '../base/time.ts';
import { koiError } from './errors.ts';
import {
  boundedList,
  boundedText,
  countFromWire,
  countToWire,
  digestFromWire,
  durationFromWire,
  durationToWire,
  nameFromWire,
  optional,
  optionalName,
  present,
  serviceNameFromWire,
  wordFromWire,
} from './wire-value.ts';

/** How a value is written and read. `field` is its name in error messages. */
export interface Codec<Value, Wire, Init = Wire> {
  readonly toWire: (value: Value) => Init;
  readonly fromWire: (wire: Wire, field: string) => Value;
}

/** A value that is the same in both forms, but is checked when it is read. */
function plain<Value>(fromWire: (wire: Value, field: string) => Value): Codec<Value, Value> {
  return { toWire: (value) => value, fromWire };
}

export const flag = plain((wire: boolean) => wire);
export const whole = plain((wire: number) => wire);
export const digest = plain(digestFromWire);
export const name = plain(nameFromWire);
export const serviceName = plain(serviceNameFromWire);
export const word = plain(wordFromWire);
export const text = { toWire: boundedText, fromWire: (wire: string) => boundedText(wire) };
export const count = { toWire: countToWire, fromWire: countFromWire };
export const duration = { toWire: durationToWire, fromWire: durationFromWire };

/** Returns the codec for a text that is refused on decoding unless `isValid`. `problem` completes the error message. */
export function checked(
  isValid: (text: string) => boolean,
  problem: string,
): Codec<string, string> {
  return {
    toWire: (text) => text,
    fromWire(text, field) {
      if (isValid(text)) return text;
      throw koiError('REQUEST_INVALID', `${field} ${problem}`);
    },
  };
}

/** A duration that is mostly 0, and is then not sent. */
export const rareDuration = {
  toWire: (value: Duration) => optional(value || undefined, durationToWire),
  fromWire: durationFromWire,
};

/** A flag that is absent in the core unless it is set. */
export const rareFlag = {
  toWire: (value: boolean | undefined) => value === true,
  fromWire: (wire: boolean): boolean | undefined => wire || undefined,
};

/** An optional name: undefined in the core is '' in protobuf. */
export const maybeName = {
  toWire: (value: string | undefined) => value ?? '',
  fromWire: optionalName,
};

/** Wraps a codec for an optional field: undefined stays undefined in both directions. */
export function maybe<Value, Wire, Init>({ toWire, fromWire }: Codec<Value, Wire, Init>) {
  return {
    toWire: (value: Value | undefined) => optional(value, toWire),
    fromWire: (wire: Wire | undefined, field: string) =>
      optional(wire, (there) => fromWire(there, field)),
  };
}

/** Wraps a codec for a required field that protobuf allows to be absent: decoding throws if it is. */
export function needed<Value, Wire, Init>({ toWire, fromWire }: Codec<Value, Wire, Init>) {
  return {
    toWire,
    fromWire: (wire: Wire | undefined, field: string) => fromWire(present(wire, field), field),
  };
}

/** Returns the codec for a repeated field. Decoding throws if it has more than `max` entries. */
export function listOf<Value, Wire, Init>(item: Codec<Value, Wire, Init>, max: number) {
  return {
    toWire: (values: readonly Value[]) => values.map(item.toWire),
    fromWire: (wire: readonly Wire[], field: string): readonly Value[] =>
      boundedList(wire, max, field).map((one) => item.fromWire(one, `${field}[]`)),
  };
}

type Fields = Readonly<
  Record<string, { toWire(value: never): unknown; fromWire(wire: never, field: string): unknown }>
>;
type Values<Entries extends Fields> = {
  readonly [Key in keyof Entries]: ReturnType<Entries[Key]['fromWire']>;
};
type Wires<Entries extends Fields> = {
  readonly [Key in keyof Entries]: Parameters<Entries[Key]['fromWire']>[0];
};
type Inits<Entries extends Fields> = { [Key in keyof Entries]: ReturnType<Entries[Key]['toWire']> };

/**
 * Returns the codec for a protobuf message, from a table with the codec of each field. The fields have the same names
 * in the core. Error messages start with `title`, as in "charter.epoch".
 */
export function message<Entries extends Fields>(title: string, table: Entries) {
  // TypeScript cannot see that a value and its codec belong to the same field.
  const codecs = Object.entries(table as unknown as Record<string, Codec<unknown, unknown>>);
  const fields = codecs.map(([key, codec]) => {
    const field = key.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
    return { key, codec, field: `${title}.${field}` };
  });
  return {
    toWire(value: Partial<Values<Entries>>) {
      const wire: Record<string, unknown> = {};
      for (const { key, codec } of fields) wire[key] = codec.toWire(value[key]);
      return wire as Inits<Entries>;
    },
    fromWire(wire: Partial<Wires<Entries>>) {
      const value: Record<string, unknown> = {};
      for (const { key, codec, field } of fields) value[key] = codec.fromWire(wire[key], field);
      return value as Values<Entries>;
    },
  };
}

/**
 * Wraps the codec of a text or list so that undefined is sent as `empty`, and an empty field is decoded as undefined.
 */
export function orMissing<Value, Wire extends { readonly length: number }, Init>(
  { toWire, fromWire }: Codec<Value, Wire, Init>,
  empty: Init,
) {
  return {
    toWire: (value: Value | undefined) => (value === undefined ? empty : toWire(value)),
    fromWire: (wire: Wire, field: string) =>
      wire.length === 0 ? undefined : fromWire(wire, field),
  };
}

/**
 * A table with an entry for each field of `Value`, except those that other code translates. End each table with
 * `satisfies Table<…>`: otherwise a new optional field compiles, and is never sent.
 */
export type Table<Value, Elsewhere extends keyof NonNullable<Value> = never> = Record<
  Exclude<keyof NonNullable<Value>, Elsewhere>,
  unknown
>;
