// Damages valid messages for the fuzzer: it cuts, swaps or doubles parts, flips bits, and adds unknown fields
// or endless groups. Each change is described as plain data, so that a failing case can be reduced and printed.
import * as fc from 'fast-check';

/** One way to damage bytes. Positions are in 1/65536 of the length. */
export type Bend =
  | { readonly how: 'cut'; readonly at: number }
  | { readonly how: 'flip'; readonly at: number; readonly bit: number }
  | { readonly how: 'put'; readonly at: number; readonly byte: number }
  | { readonly how: 'double'; readonly from: number; readonly length: number }
  | { readonly how: 'swap'; readonly one: number; readonly other: number; readonly length: number }
  | { readonly how: 'future'; readonly field: number; readonly type: number }
  | { readonly how: 'groups'; readonly depth: number };

const SCALE = 65_536;

const place = fc.integer({ min: 0, max: SCALE - 1 });

/** Most changes produce a message that can still be decoded. */
export const bendArbitrary: fc.Arbitrary<Bend> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      how: fc.constant('future' as const),
      field: fc.integer({ min: 1, max: 600 }),
      type: fc.constantFrom(0, 1, 2, 5),
    }),
  },
  { weight: 1, arbitrary: fc.record({ how: fc.constant('cut' as const), at: place }) },
  {
    weight: 2,
    arbitrary: fc.record({
      how: fc.constant('flip' as const),
      at: place,
      bit: fc.integer({ min: 0, max: 7 }),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      how: fc.constant('put' as const),
      at: place,
      byte: fc.integer({ min: 0, max: 255 }),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      how: fc.constant('double' as const),
      from: place,
      length: fc.integer({ min: 1, max: 64 }),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      how: fc.constant('swap' as const),
      one: place,
      other: place,
      length: fc.integer({ min: 1, max: 16 }),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      how: fc.constant('groups' as const),
      depth: fc.constantFrom(1, 50, 200, 100_000),
    }),
  },
);

/** Returns damaged bytes. The original is not changed. */
export function bend(bytes: Uint8Array, how: Bend): Uint8Array {
  const at = (share: number) => Math.floor((share / SCALE) * bytes.length);
  switch (how.how) {
    case 'cut':
      return bytes.slice(0, at(how.at));
    case 'flip': {
      const bent = bytes.slice();
      const index = at(how.at);
      bent[index] = (bent[index] ?? 0) ^ (1 << how.bit);
      return bent;
    }
    case 'put': {
      const bent = bytes.slice();
      bent[at(how.at)] = how.byte;
      return bent;
    }
    case 'double': {
      const from = at(how.from);
      const piece = bytes.slice(from, from + how.length);
      return joined(bytes.slice(0, from), piece, bytes.slice(from));
    }
    case 'swap': {
      const bent = bytes.slice();
      const [one, other] = [at(how.one), at(how.other)];
      const held = bytes.slice(one, one + how.length);
      bent.set(bytes.slice(other, other + how.length).slice(0, bent.length - one), one);
      bent.set(held.slice(0, bent.length - other), other);
      return bent;
    }
    case 'future':
      return joined(bytes, futureField(how.field, how.type));
    case 'groups':
      return joined(bytes, groups(how.depth));
  }
}

/** Usually a field that no version of koi has. */
function futureField(field: number, type: number): Uint8Array {
  const tag = varint(field * 8 + type);
  if (type === 0) return joined(tag, varint(300));
  if (type === 1) return joined(tag, new Uint8Array(8).fill(7));
  if (type === 5) return joined(tag, new Uint8Array(4).fill(7));
  return joined(tag, Uint8Array.of(5), new TextEncoder().encode('later'));
}

/** Nested groups, each as field 99, all properly closed. */
export function groups(depth: number): Uint8Array {
  const [begin, end] = [varint(99 * 8 + 3), varint(99 * 8 + 4)];
  const length = depth * begin.length;
  return joined(Buffer.alloc(length, begin), Buffer.alloc(length, end));
}

function varint(value: number): Uint8Array {
  const bytes: number[] = [];
  let rest = value;
  while (rest > 0x7f) {
    bytes.push((rest & 0x7f) | 0x80);
    rest >>>= 7;
  }
  bytes.push(rest);
  return Uint8Array.from(bytes);
}

function joined(...pieces: readonly Uint8Array[]): Uint8Array {
  return Buffer.concat(pieces);
}
