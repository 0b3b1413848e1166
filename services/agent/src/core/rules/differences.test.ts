// Tests the two checks that report how a standby differs from its primary (T5).
import test from 'ava';
import { bothValues, type Difference, differenceChecks, type Intentions } from './differences.ts';

function difference(name: string, turnsAway: boolean): Difference {
  return { name, turnsAway, text: bothValues(name, '', '2', 'a'), remedy: 'Set it' };
}

function shown(
  differences: readonly Difference[],
  intentions: Partial<Intentions> = {},
  failure?: string,
): readonly string[] {
  return differenceChecks(
    { differences, failure, triedAt: 0 },
    { differs: [], isReadReplica: false, ...intentions },
  ).map(({ name, result, text }) => `${name} ${result} ${text}`.trim());
}

const BOTH = [difference('cache', false), difference('Port', true)];
const PASSED = ['serves-same-clients passed', 'same-settings passed'];

test('T5: only a difference that turns clients away fails a check', (t) => {
  t.deepEqual(shown([]), PASSED);
  t.deepEqual(shown(BOTH), [
    'serves-same-clients failed Port is empty here, and 2 on a. Set it, or add Port to the setting differs',
    'same-settings warning cache is empty here, and 2 on a. Set it, or add cache to the setting differs',
  ]);
});

test('T5: the setting differs declares a difference as intended', (t) => {
  t.deepEqual(shown(BOTH, { differs: ['port', 'CACHE'] }), PASSED);
});

test('T5: a read replica gets one warning, which starts with the worst difference', (t) => {
  const [warning = '', ...others] = shown(BOTH, { isReadReplica: true });
  t.regex(warning, /^same-settings warning Port is .* Further differences: cache$/);
  t.deepEqual(others, []);
});

test('T5: many differences fit into one check', (t) => {
  const many = [...'abcdefg'].map((name) => difference(name, false));
  t.regex(shown(many)[1] ?? '', /Further differences: b, c, d, e and 2 more$/);
});

test('T6: an error of the comparison is only a warning', (t) => {
  t.deepEqual(shown([], {}, 'no answer'), [
    'serves-same-clients passed',
    'same-settings warning koi cannot compare this server with the primary: no answer',
  ]);
});
