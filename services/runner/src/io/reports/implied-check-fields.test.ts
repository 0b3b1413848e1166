// Tests which fields the name and the text of a check imply.
import test from 'ava';
import { withInferredFields } from './implied-check-fields.ts';

test('the name and the text of a check stand in for its fields', (t) => {
  const check = {
    name: 'disk-takes-writes',
    result: 'failed',
    text: 'has not been tried yet',
  } as const;
  t.deepEqual(withInferredFields(check), { ...check, untried: true, prevents: 'serving' });
  t.is(withInferredFields({ ...check, prevents: 'move' }).prevents, 'move');
  const other = { ...check, name: 'disk', text: 'it is full' };
  t.deepEqual(withInferredFields(other), other);
});

test("a check named upgrade holds data only if it is that of koi's own upgrade", (t) => {
  const text = 'When all is well: koi-setup upgrade-postgresql 18 --finish';
  const check = { name: 'upgrade', result: 'warning', text } as const;
  t.is(withInferredFields(check).prevents, 'use');
  t.is(withInferredFields({ ...check, text: 'a newer MediaWiki is out' }).prevents, undefined);
});
