// Tests which parts of a text are hidden in a report, and which stay.
import test from 'ava';
import { secretsIn, withoutSecrets } from './secret-filter.ts';

test('a password from a file is hidden wherever it appears', (t) => {
  for (const [file, printed] of [
    ['hush-1\n', 'hush-1'],
    ['#hush-1\n', '#hush-1'],
    ['hush-1\r\n', 'hush-1'],
    ['# the licence\nLICENCE="hush 1"\n', 'hush 1'],
    ['*:5432:*:koi:hush\\:1\n', 'hush:1'],
    ['hu"sh\\1\n', String.raw`hu\"sh\\1`],
    ['key "koi" {\n\tsecret "aHVzaA==";\n};\n', 'aHVzaA=='],
    ['hush\nhush-longer\n', 'hush-longer'],
  ] as const) {
    t.is(withoutSecrets(`got ${printed} twice`, secretsIn(file)), 'got (hidden) twice', file);
  }
});

test('what looks like a secret is hidden without a file', (t) => {
  for (const form of [
    'postgresql://koi:X@db/shop',
    'https://chat.example/X',
    'host=a password=X user=koi',
    'PGPASSWORD=X psql',
    'api_key = X',
    'run: [/bin/web, --token, X]',
    'run:\n  - --password\n  - X\n',
    'db-password: X\n',
    '{"secret":X,"user":"koi"}',
    'Authorization: Bearer X',
    'command: [curl, -u, admin:X, there]',
    'mysql -uroot -pX shop',
    '-----BEGIN EC PRIVATE KEY-----X-----END EC PRIVATE KEY-----',
  ]) {
    const hidden = form.replace('X', '(hidden)');
    t.is(withoutSecrets(form.replace('X', 'hush1'), []), hidden);
  }
  t.is(withoutSecrets("ALTER ROLE koi PASSWORD 'a b'", []), 'ALTER ROLE koi PASSWORD (hidden)');
  t.is(withoutSecrets('password="a b" c', []), 'password=(hidden) c');
});

test('names of files, short values and ordinary lines stay', (t) => {
  const text = 'password-file: /etc/koi/db.password\ntls: { key: tls/host.key }\nepoch 1 is on\n';
  t.is(withoutSecrets(text, secretsIn('DEBUG=1\nMODE=on\n\n')), text);
});

test('a switch in a file of variables does not spoil the JSON of a report', (t) => {
  const text = '{"promoted":true,"held":false}';
  t.is(withoutSecrets(text, secretsIn('AWS_EC2_METADATA_DISABLED=true\nDEBUG=false\n')), text);
});
