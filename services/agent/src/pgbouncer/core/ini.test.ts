// Tests which lines of a pgbouncer.ini koi changes, and what it says about them.
import test from 'ava';
import { PoolerIni, statementsIn } from './ini.ts';
import { primaryAddress } from './primary-address.ts';

function ini(...lines: readonly string[]): PoolerIni {
  return new PoolerIni(lines.map((text, index) => ({ text, place: `ini:${index + 1}` })));
}

test('only the databases without a host follow the primary', (t) => {
  const quoted = "shop = connect_query='set my.host=''x''' port=5433";
  const found = ini('[databases]', quoted, 'reports = host = far', '* =', '[users]', 'app =');
  t.deepEqual(
    found.pointedAt('fd00::1').map(({ text }) => text),
    [
      '[databases]',
      `${quoted} host=fd00::1`,
      'reports = host = far',
      '* = host=fd00::1',
      '[users]',
      'app =',
    ],
  );
  t.deepEqual(
    ['shop', 'reports', 'other', 'pgbouncer'].filter((name) => found.follows(name)),
    ['shop', 'other'],
  );
  t.deepEqual(found.serverPorts, [5433, 5432]);
});

test("koi replaces only the pooler's user and its time between logins", (t) => {
  const lines = ini(
    '[pgbouncer]',
    'user = postgres',
    'server_login_retry=15',
    'pool_mode=statement',
  ).pointedAt('');
  t.deepEqual(
    lines.map(({ text }) => text),
    ['[pgbouncer]', 'server_login_retry = 0.1', 'pool_mode=statement'],
  );
});

test('session mode is found as the default, for a database and for a user', (t) => {
  const lines = [
    '[databases]',
    'a =',
    'b = pool_mode=transaction',
    'c = host=far',
    '[users]',
    'u = pool_mode=session',
  ];
  t.deepEqual(ini(...lines).sessionPools, ['the database a (ini:2)', 'the user u (ini:6)']);
  t.deepEqual(ini(...lines, '[pgbouncer]', 'pool_mode = transaction').sessionPools, [
    'the user u (ini:6)',
  ]);
});

test('a pooler without a following database or a socket is refused', (t) => {
  t.regex(ini('[databases]', 'a = host=127.0.0.1').objection ?? '', /no database entry points/);
  t.regex(
    ini('[databases]', 'a =', '[pgbouncer]', 'unix_socket_dir =').objection ?? '',
    /set unix_socket_dir/,
  );
});

test('a line is split and trimmed as by PgBouncer', (t) => {
  t.deepEqual(statementsIn('\ufeff [databases] shop = \r'), ['[databases]', 'shop =']);
  t.deepEqual(statementsIn('[users] ; none'), ['[users]']);
  t.deepEqual(statementsIn('a = password=x\u00a0\t'), ['a = password=x\u00a0']);
  t.deepEqual(statementsIn('\t# a comment\r'), []);
});

test('values are read as by PgBouncer', (t) => {
  const found = ini(
    '[databases]',
    'tab = password=a\thost=b port=5433x',
    'odd = password=a\u2028b',
    '[pgbouncer]',
    'unix_socket_dir = /first',
    'auth_file = users',
    '[pgbouncer]',
    'server_tls_sslmode = Verify-Full',
    'listen_port = 014440',
    'syslog = 0x1',
  );
  t.true(found.follows('tab') && found.follows('odd'));
  t.like(found, {
    serverPorts: [5433, 5432],
    socketDirectory: '/tmp',
    needsName: true,
    port: 6432,
  });
  t.true(found.isOn('syslog'));
  t.is(found.settings.get('auth_file'), 'users');
});

test('only the copies that no setting names are spare', (t) => {
  const found = ini('[pgbouncer]', 'auth_file = /copies/new');
  t.deepEqual(found.unnamed(['/copies/old', '/copies/new']), ['/copies/old']);
});

test("without a primary, clients do not reach the server on the pooler's host", (t) => {
  t.is(ini('[databases]', 'shop =').pointedAt('')[1]?.text, 'shop = host=/koi-knows-no-primary');
});

test("clients go to the master's name only if TLS verifies names", (t) => {
  const news = { master: { name: 'a', address: '192.0.2.1', epoch: 7 }, masterPromoted: ['db'] };
  const hostWith = (mode: string, tlsDomain: string) =>
    primaryAddress(
      news,
      { service: 'db', tlsDomain },
      ini('[pgbouncer]', `server_tls_sslmode = ${mode}`),
    );
  t.is(hostWith('verify-full', 'example.org'), 'a.example.org');
  t.is(hostWith('verify-full', ''), 'a');
  t.is(hostWith('require', 'example.org'), '192.0.2.1');
});
