// Tests how a real PgBouncer leaves koi. Its main file belongs to root, and an included one to its user.
import { execFileSync, spawnSync } from 'node:child_process';
import { missingProgram, missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { freePorts } from '../../daemons/cluster/free-port.ts';
import { LeavingHost } from '../../programs/setup/leaving/leaving-host.ts';

const PROGRAM = '/usr/sbin/pgbouncer';
const test = skipIfMissing(anyTest.serial, missingRoot(), missingProgram(PROGRAM, 'pgbouncer'));

function poolerWith(t: ExecutionContext, main: string): LeavingHost {
  const host = new LeavingHost(t, {
    settings: { agent: 'pgbouncer', service: 'db', configuration: 'HERE/main.ini' },
    start: `${PROGRAM} -u postgres HERE/main.ini`,
  });
  const more = "stock = password='a host=b'\n";
  host.write('.', { 'main.ini': main, 'own/more.ini': more, 'roots.ini': more });
  execFileSync('sh', ['-c', 'chmod 644 *.ini && chown -R postgres own'], { cwd: host.folder });
  return host;
}

test('databases without a host get the primary, also after a note of a00140ec', async (t) => {
  t.timeout(300_000);
  const [port] = await freePorts(1);
  const databases =
    '[databases]\nshop =\r\n; old =\nfar = host=127.0.0.2\n%include HERE/own/more.ini';
  const own = `[pgbouncer]\nauth_type = any\nlisten_port = ${port}\nunix_socket_dir = HERE/own`;
  const host = poolerWith(t, `${databases}\n[users]\nann = pool_mode=session\n${own}\n`);
  const before = host.textOf('main.ini');
  host.withdrawWith({ units: ['pgbouncer.service'], places: {}, settings: {} });
  t.is(host.take('release').notes.length, 2);
  t.is(host.take('release').notes.length, 0);
  t.is(host.textOf('main.ini'), before.replace('shop =', 'shop = host=127.0.0.1'));
  const login = `host=${host.folder}/own port=${port} dbname=pgbouncer`;
  const shown = () => spawnSync('psql', ['-XAtc', 'show databases', login]).stdout.toString();
  await until(() => shown() !== '', { explain: () => host.textOf('log') });
  t.deepEqual(shown().match(/^\w+\|[\d.]+/gm), [
    'far|127.0.0.2',
    'shop|127.0.0.1',
    'stock|127.0.0.1',
  ]);
});

for (const [text, message] of [
  ['[pgbouncer]\nauth_file = users.txt', /main.ini:2 contains a relative path/],
  ['[databases]\n%include own/more.ini', /main.ini:2 contains a relative path/],
  ['[databases]\n%include HERE/roots.ini', /roots.ini, but the user postgres cannot write/],
] as const) {
  test(`a pooler stays with koi with ${text.split('\n')[1]}`, (t) => {
    t.throws(() => poolerWith(t, text).take('check'), { message });
  });
}
