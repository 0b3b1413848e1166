// Generates values that no honest sender would use for a field. Some are plausible, because a message is only
// dangerous if it is almost valid.
import * as fc from 'fast-check';

/** Words and numbers with a meaning for the target: names, sessions, terms and epochs. */
export interface Vocabulary {
  readonly words: readonly string[];
  readonly counts: readonly number[];
  /** Suitable words by field name. */
  readonly fields: Readonly<Record<string, readonly string[]>>;
}

/** The lengths of texts that are only meant to flood. */
const HUGE_TEXTS = [2_000, 20_000, 1_000_000];

/** Names that could mislead a terminal, a path, a log or JavaScript. */
export const HOSTILE_WORDS: readonly string[] = [
  '',
  '.',
  '..',
  '../../etc/passwd',
  '/etc/koi/pki/ca.key',
  'a/b',
  'evil\nleader of term 99',
  'evil\r\nrefused nobody',
  '\u001b[2J\u001b]0;title\u0007',
  'a\u0000b',
  '\u202egnp.live',
  '\u2066isolated\u2069',
  'e\u0301\u0301\u0301\u0301',
  '\ufffe\uffff',
  '\u{1f980}',
  '__proto__',
  'constructor',
  'toString',
  'hasOwnProperty',
  '-rf',
  '$(reboot)',
  '%s%n%x',
  ' '.repeat(64),
  'x'.repeat(65),
  'x'.repeat(300),
];

/** Created once, because that takes a while. */
const anyText = fc.string({ unit: 'binary', maxLength: 40 });

const hugeArbitrary = fc
  .tuple(fc.constantFrom('\u202e', 'A', '\n'), fc.constantFrom(...HUGE_TEXTS))
  .map(([character, length]) => hugeText(character, length));

/** A text: usually from the vocabulary, sometimes hostile, rarely huge. */
export function textArbitrary(vocabulary: Vocabulary, field: string): fc.Arbitrary<string> {
  const fitting = vocabulary.fields[field] ?? vocabulary.words;
  const fit = fitting.length > 0 ? fitting : ['word'];
  return fc.oneof(
    { weight: 1200, arbitrary: fc.constantFrom(...fit) },
    { weight: 240, arbitrary: fc.constantFrom(...HOSTILE_WORDS) },
    { weight: 160, arbitrary: fc.constantFrom(...vocabulary.words, 'word') },
    { weight: 120, arbitrary: anyText },
    { weight: 1, arbitrary: hugeArbitrary },
  );
}

const hugeTexts = new Map<string, string>();

/** Cached, because a case may contain many of them. */
function hugeText(character: string, length: number): string {
  const key = `${length}${character}`;
  const known = hugeTexts.get(key) ?? character.repeat(length);
  hugeTexts.set(key, known);
  return known;
}

const UNSIGNED_EXTREMES = [
  0n,
  1n,
  2n,
  255n,
  65_536n,
  2n ** 31n,
  2n ** 32n - 1n,
  2n ** 32n,
  2n ** 40n,
  2n ** 48n,
  2n ** 52n,
  2n ** 53n - 2n,
  2n ** 53n - 1n,
  2n ** 53n,
  2n ** 63n,
  2n ** 64n - 1n,
];

/** A number: usually close to a known one, sometimes impossibly high. */
export function countArbitrary({ counts }: Vocabulary): fc.Arbitrary<bigint> {
  const known = counts.length > 0 ? counts : [1];
  return fc.oneof(
    {
      weight: 16,
      arbitrary: fc
        .tuple(fc.constantFrom(...known), fc.integer({ min: -2, max: 3 }))
        .map(([count, step]) => BigInt(Math.max(0, count + step))),
    },
    { weight: 2, arbitrary: fc.constantFrom(...UNSIGNED_EXTREMES) },
    { weight: 1, arbitrary: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }) },
  );
}

const SIGNED_EXTREMES = [
  0n,
  -1n,
  1n,
  60n,
  253_402_300_800n,
  315_576_000_001n,
  -62_135_596_801n,
  2n ** 53n,
  2n ** 63n - 1n,
  -(2n ** 63n),
];

/** The seconds of a Duration or a Timestamp. */
export const secondsArbitrary: fc.Arbitrary<bigint> = fc.oneof(
  { weight: 3, arbitrary: fc.bigInt({ min: 0n, max: 100n }) },
  { weight: 1, arbitrary: fc.constant(1_760_000_000n) },
  { weight: 2, arbitrary: fc.constantFrom(...SIGNED_EXTREMES) },
);

const WHOLE_EXTREMES = [0, 1, -1, 999_999_999, 1_000_000_000, 2 ** 31 - 1, -(2 ** 31)];

export const int32Arbitrary: fc.Arbitrary<number> = fc.oneof(
  fc.integer({ min: 0, max: 100 }),
  fc.constantFrom(...WHOLE_EXTREMES),
);

export const uint32Arbitrary: fc.Arbitrary<number> = fc.oneof(
  fc.integer({ min: 0, max: 100 }),
  fc.constantFrom(0, 1, 2 ** 31, 2 ** 32 - 1),
);
