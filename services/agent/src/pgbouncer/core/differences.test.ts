// Tests the comparison of a pooler with the master's (T5).
import test from 'ava';
import { poolerDifferences, poolerValueOf, usersIn } from './differences.ts';
import { PoolerIni } from './ini.ts';

/** Databases and settings are separated by semicolons. */
function ini(databases: string, settings: string): PoolerIni {
  const lines = ['[databases]', ...databases.split('; '), '[pgbouncer]', ...settings.split('; ')];
  return new PoolerIni(lines.map((text) => ({ text, place: 'ini' })));
}

const OPEN = 'listen_addr = *';
const VALUE = poolerValueOf(
  ini('shop = password=hush', OPEN),
  usersIn('"app" "hush"\n;"old" "x"\n'),
  'a',
);

const ROWS: readonly (readonly [string, PoolerIni, readonly string[], string])[] = [
  ['the same files', ini('shop =', OPEN), ['app'], ''],
  ['all databases and a further user', ini('* =', OPEN), ['app', 'more'], 'warns user:more'],
  ['another database', ini('cart =', OPEN), ['app'], 'fails database:shop,warns database:cart'],
  ['no user', ini('shop =', OPEN), [], 'fails user:app'],
  ['users from the server', ini('shop =', `${OPEN}; auth_user = x`), [], ''],
  ['another port', ini('shop =', `${OPEN}; listen_port = 7432`), ['app'], 'fails listen_port'],
  ['only loopback', ini('shop =', 'listen_addr = localhost'), ['app'], 'fails listen_addr'],
  ['only IPv6', ini('shop =', 'listen_addr = ::'), ['app'], 'fails listen_addr'],
  [
    'more clients',
    ini('shop =', `${OPEN}; max_client_conn = 500`),
    ['app'],
    'warns max_client_conn',
  ],
];

for (const [title, own, users, expected] of ROWS) {
  test(`T5: a standby's pooler with ${title}`, (t) => {
    const found = poolerDifferences(own, users, VALUE);
    t.is(
      found.map(({ name, turnsAway }) => `${turnsAway ? 'fails' : 'warns'} ${name}`).join(),
      expected,
    );
  });
}

test("T5: a pooler's description has no password, fits into the cluster, and is empty for local clients", (t) => {
  t.notRegex(VALUE, /hush|old/);
  const users = Array.from({ length: 500 }, (_, number) => `user-${number}-end`);
  t.regex(poolerValueOf(ini('shop =', OPEN), users, 'a'), /^.{900,1020}-end$/s);
  t.is(poolerValueOf(ini('shop =', 'listen_addr = 127.0.0.1'), users, 'a'), '');
});

test("T5: a pooler's TLS mode fails only if it demands more of clients, or offers no TLS", (t) => {
  const withMode = (mode: string) => ini('shop =', `${OPEN}; client_tls_sslmode = ${mode}`);
  const failing = (wanted: string) =>
    ['disable', 'prefer', 'require', 'verify-ca'].filter(
      (own) =>
        poolerDifferences(withMode(own), [], poolerValueOf(withMode(wanted), [], 'a'))[0]
          ?.turnsAway,
    );
  t.deepEqual(failing('verify-full'), ['disable']);
  t.deepEqual(failing('require'), ['disable', 'verify-ca']);
  t.deepEqual(failing('disable'), ['require', 'verify-ca']);
});
