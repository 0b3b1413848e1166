// Tests that a failure to list the host's locales is not taken for an empty list.
import test from 'ava';
import { listLocales } from './host-locales.ts';

test('T5: a host without the program locale has no locales, but a failure of it is an error', async (t) => {
  t.deepEqual(await listLocales('koi-has-no-such-program'), []);
  await t.throwsAsync(listLocales('false'), { message: 'false -a has failed' });
});
