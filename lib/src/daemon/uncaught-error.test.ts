// Tests the message about an uncaught error.
import test from 'ava';
import { describeFault } from './uncaught-error.ts';

test('an internal fault is one sentence with its place, and how to report it', (t) => {
  const error = new TypeError(`x is not \u001b[31ma function\n${'code;'.repeat(1_000)}`);
  error.stack = `TypeError: x\n    at run (file:///usr/lib/koi/koi-admin.js:12:345)\n    at main.js:1:1`;
  t.is(
    describeFault('koi-admin', error),
    'koi-admin: internal fault: TypeError: x is not \\x1b[31ma function (koi-admin.js:12:345)\n' +
      'koi-admin: hint: this is a bug in koi 0.5.0: please report it, ' +
      'with the line above and a description of what you did\n',
  );
  const long = describeFault('koi-admin', 'code;'.repeat(100_000));
  t.true(long.length < 600, long);
});
