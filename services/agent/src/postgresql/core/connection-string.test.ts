// Tests how koi reads a connection string, and that it shows no secret of it.
import test from 'ava';
import { clientParametersOf, parseConnectionString } from './connection-string.ts';

test('a connection string is read as libpq reads it', (t) => {
  const rows: readonly (readonly [string, object])[] = [
    ['', {}],
    [" host = a password='x \\'y'user=u\\ v ", { host: 'a', password: "x 'y", user: 'u v' }],
    ['password=one password=two requiressl=1', { password: 'two', sslmode: 'require' }],
    ["options='-c password=x'", { options: '-c password=x' }],
    ['postgresql://', {}],
    [
      'postgres://u:p%40:w@a:1,[::1]/db?ssl=true',
      { user: 'u', password: 'p@:w', host: 'a,::1', port: '1,', dbname: 'db', sslmode: 'require' },
    ],
    [
      'postgresql://a?pass%77ord=x+%26&sslpassword=y',
      { host: 'a', password: 'x+&', sslpassword: 'y' },
    ],
  ];
  for (const [text, pairs] of rows)
    t.deepEqual<object, object>(Object.fromEntries(parseConnectionString(text)), pairs, text);
});

test("a connection's secrets are in no argument", (t) => {
  for (const text of [
    'host=a password=one sslpassword=two',
    'postgres://a?password=one&sslpassword=two',
  ])
    t.deepEqual(clientParametersOf(parseConnectionString(text)), {
      words: [],
      environment: { PGPASSWORD: 'one', PGSERVICE: 'koi' },
      serviceFile: '[koi]\nhost=a\nsslpassword=two\n',
    });
  t.deepEqual(clientParametersOf(parseConnectionString("service=own password='one ' user=o\\'k")), {
    words: ['-d', "service='own' user='o\\'k'"],
    environment: { PGPASSWORD: 'one ' },
  });
});

test('the refusal of a connection string quotes nothing of it', (t) => {
  for (const text of [
    'password=my hidden',
    "password='hidden",
    'postgres://u:hidden%@a',
    'postgres://a?password=my&hidden',
    'service=own sslpassword=hidden',
    "sslpassword='hidden '",
    'postgres://a?sslpassword=hidden%0Ahost%3Db',
  ]) {
    const error = t.throws(() => clientParametersOf(parseConnectionString(text)), {
      message: /primary_conninfo/,
    });
    t.notRegex(error.message, /hidden/);
  }
});
