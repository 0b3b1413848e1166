// Tests the two checks that report how a standby differs from its primary (T5).
import test from 'ava';
import {
  bothValues,
  type Comparison,
  type Difference,
  differenceChecks,
  type Intentions,
} from './differences.ts';

function difference(name: string, turnsAway: boolean): Difference {
  return { name, turnsAway, text: bothValues(name, '', '2', 'a'), remedy: 'Set it' };
}

function shown(
  differences: readonly Difference[],
  intentions: Partial<Intentions> = {},
  comparison: Partial<Comparison> = {},
): readonly string[] {
  return differenceChecks(
    { differences, madeAt: 0, uncomparedFor: 0, ...comparison },
    { differs: [], isReadReplica: false, ...intentions },
    0,
  ).map(({ name, result, text }) => `${name} ${result} ${text}`.trim());
}

const BOTH = [difference('cache', false), difference('Port', true)];
const PASSED = ['serves-same-clients passed', 'same-settings passed'];

test('T5: only a difference that turns clients away fails a check', (t) => {
  t.deepEqual(shown([]), PASSED);
  t.deepEqual(shown(BOTH), [
    'serves-same-clients failed Port is empty here, and 2 on a. Set it. ' +
      'If the difference is intended, add Port to the "differs" setting',
    'same-settings warning cache is empty here, and 2 on a. Set it. ' +
      'If the difference is intended, add cache to the "differs" setting',
  ]);
});

test('T5: the setting differs declares a difference as intended', (t) => {
  t.deepEqual(shown(BOTH, { differs: ['port', 'CACHE'] }), PASSED);
});

test('T5: a read replica gets one warning, which starts with the worst difference', (t) => {
  const [warning = '', ...others] = shown(BOTH, { isReadReplica: true });
  t.regex(warning, /^same-settings warning Port is .* Other differences: cache$/);
  t.deepEqual(others, []);
});

test('T5: many differences fit into one check', (t) => {
  const many = [...'abcdefg'].map((name) => difference(name, false));
  t.regex(shown(many)[1] ?? '', /Other differences: b, c, d, e and 2 more$/);
});

const CANNOT = 'koi cannot compare the standby with the primary';
const OVERDUE = { madeAt: undefined, uncomparedFor: 60_000 };
const WARNS = `same-settings warning ${CANNOT}: why`;

const GAPS: readonly (readonly [string, Partial<Comparison>, readonly string[]])[] = [
  ['of half a minute ago passes', { madeAt: -30_000, uncomparedFor: 30_000 }, PASSED],
  ['that is older does not pass', { madeAt: -31_000, uncomparedFor: 31_000 }, []],
  ['that is still to come does not delay READY', { madeAt: undefined }, []],
  ['with a primary that is long dead does not fail', { madeAt: -900_000 }, []],
  ['that has just failed warns', { failure: 'why', uncomparedFor: 59_000 }, [WARNS]],
  ['that has failed for a minute only warns, too', { ...OVERDUE, failure: 'why' }, [WARNS]],
  ['with an earlier release does not pass', { excuse: 'why' }, []],
  ['with an earlier release warns after a minute', { ...OVERDUE, excuse: 'why' }, [WARNS]],
];

for (const [title, comparison, expected] of GAPS) {
  test(`T5: a comparison ${title}`, (t) => {
    t.deepEqual(shown([], {}, comparison), expected);
  });
}

test('T5: a comparison that never ends warns', (t) => {
  t.regex(shown([], {}, OVERDUE).join(), /^same-settings warning .*: no attempt has finished/);
});

test('T5: a known difference stays known without a new comparison', (t) => {
  for (const gap of [{ failure: 'why' }, { madeAt: -900_000 }, { ...OVERDUE, excuse: 'why' }])
    t.regex(shown(BOTH, {}, gap)[0] ?? '', /^serves-same-clients failed Port is/);
});
