// Tests that koi takes the same line of a passfile as libpq.
import test from 'ava';
import { passwordFor, rolePassword } from './passfile-lines.ts';

const USUAL = '*:*:*:koi:right';

test('the first line of a passfile that fits host, port, database and user counts', (t) => {
  const before = [
    'reports.example.com:5432:*:*:wrong',
    '192.0.2.10:*:*:koi:wrong',
    '192x0x2x1:*:*:koi:wrong',
    '*:5433:*:koi:wrong',
    '*:*:shop:koi:wrong',
    '*:*:*:Koi:wrong',
    '*:*:*:koi2:wrong',
    '\\*:*:*:koi:wrong',
    '#*:*:*:koi:wrong',
    ' *:*:*:koi:wrong',
    '\ufeff*:*:*:koi:wrong',
    '# a note\r*:*:*:koi:wrong',
    '*:*:*:koi',
  ];
  for (const line of before) {
    const text = `${line}\n${USUAL}\n*:*:*:*:later`;
    t.deepEqual(passwordFor(text, '192.0.2.1', 5432), { password: 'right' }, line);
    t.deepEqual(rolePassword(text, ['192.0.2.1'], 5432), { password: 'right' }, line);
    t.deepEqual(rolePassword(text, [], 5432), { password: 'right' }, line);
  }
});

test('a line of a passfile is read with its escapes and its end', (t) => {
  const lines = [
    ['*:*:*:koi:one\r\n', 'one'],
    ['*:*:*:*:one ', 'one '],
    ['*:*:*:k\\oi:a\\:b\\\\c\\', 'a:b\\c\\'],
    ['2001:db8::1:5432:*:koi:one', 'one'],
    ['2001\\:db8\\:\\:1:*:*:koi:one', 'one'],
    ['*:*:replication:koi:one\n*:*:postgres:koi:one', 'one'],
    ['*:*:*:koi:#caf\u00e9', '#caf\u00e9'],
    ['*:*:*:koi:5\u00b5m', '5\u00b5m'],
    ['*:5432:replication:koi:one', 'one'],
    ['*:*:*:koi:cafe\u0301', 'cafe\u0301'],
  ] as const;
  for (const [text, password] of lines)
    t.deepEqual(passwordFor(text, '2001:db8::1', 5432), { password }, text);
});

test('a passfile with which some connection would fail is refused, and is not quoted', (t) => {
  const faults = [
    ['', /^has no line for a, port 5432 /],
    ['*:*:postgres:koi:secret', /the database replication/],
    [
      '*:*:replication:*:secret\n*:*:*:koi:other',
      /different passwords for the role koi on lines 2 and 1/,
    ],
    [`*:*:*:koi:\n${USUAL}`, /no password on line 1/],
    ['*:*:*:koi:secret:two', /cut short by a colon/],
    ['*:*:*:koi:secret\ufffd', /as UTF-8/],
    ['*:*:*:koi:secret\u00ad', /read differently/],
    ['*:*:*:koi:secret\u00bd\u{1f41f}', /read differently/],
  ] as const;
  for (const [text, words] of faults) {
    const { fault = '' } = passwordFor(text, 'a', 5432);
    t.regex(fault, words);
    t.notRegex(fault, /secret/);
  }
});

test("the role's password is the one for the other hosts", (t) => {
  const perHost = 'b:*:*:koi:right\nc:*:*:koi:right';
  for (const [text, peers] of [
    [perHost, ['b', 'c', 'witness']],
    [perHost, []],
    [`witness:*:*:*:other\n${USUAL}`, ['witness', 'b']],
  ] as const)
    t.deepEqual(rolePassword(text, peers, 5432), { password: 'right' }, text);
  t.regex(rolePassword(`b:*:*:koi:old\n${USUAL}`, ['b', 'c'], 5432).fault ?? '', /lines 1 and 2/);
  const { password, fault = '' } = rolePassword('*:*:replication:koi:right', ['b'], 5432);
  t.is(password, 'right');
  t.regex(fault, /which a rewind needs/);
  t.regex(rolePassword('*:*:*:shop:other', ['b'], 5432).fault ?? '', /^has no line /);
});
