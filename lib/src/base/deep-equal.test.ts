// Tests that plain data is compared by its content, at every depth.
import test from 'ava';
import * as fc from 'fast-check';
import { deepEqual } from './deep-equal.ts';

const data = fc.letrec((tie) => ({
  value: fc.oneof(
    { depthSize: 'small' },
    fc.integer({ min: 0, max: 2 }),
    fc.constantFrom('', 'a', true, false, null),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.dictionary(fc.constantFrom('a', 'b', 'c'), tie('value')),
  ),
})).value;

/** Sorts the keys in JSON.stringify, so that equal values give equal JSON. */
const sorted = (_key: string, value: unknown) =>
  typeof value === 'object' && value !== null && !Array.isArray(value)
    ? Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)))
    : value;

test('two values are equal if their JSON is', async (t) => {
  await fc.assert(
    fc.property(data, data, (a, b) => {
      t.true(deepEqual(a, structuredClone(a)));
      t.is(deepEqual(a, b), deepEqual(b, a));
      // deepEqual takes an empty list and an empty object for equal, and JSON does not.
      const one = JSON.stringify(a, sorted);
      const other = JSON.stringify(b, sorted);
      if (one === other) t.true(deepEqual(a, b));
      else if (!/\[\]|\{\}/.test(one + other)) t.false(deepEqual(a, b), `${one} ${other}`);
    }),
  );
});

test('undefined equals absent, and keys can be ignored', (t) => {
  t.true(deepEqual({ a: 1, b: undefined }, { a: 1 }));
  t.true(deepEqual({ a: 1 }, { a: 1, b: undefined }));
  t.false(deepEqual({ a: 1 }, { a: 1, b: 0 }));
  t.true(deepEqual({ a: 1, b: 2 }, { a: 1, b: 3 }, new Set(['b'])));
  t.false(deepEqual({ a: { b: 2 } }, { a: { b: 3 } }, new Set(['b'])), 'of the outermost alone');
});
