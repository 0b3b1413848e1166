// Tests which lines of a pgbouncer.ini koi changes, and what it says about them.
import test from 'ava';
import { PoolerIni } from './pooler-ini.ts';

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
  t.regex(ini('[databases]', 'a = host=127.0.0.1').objection ?? '', /no database follows/);
  t.regex(
    ini('[databases]', 'a =', '[pgbouncer]', 'unix_socket_dir =').objection ?? '',
    /set unix_socket_dir/,
  );
});
