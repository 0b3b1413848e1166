// Tests how koi-admin finds an elector: the order of the addresses, and the error if none answers.
import { createServer as createTcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { koiError } from '@koi/lib/rpc/errors';
import anyTest from 'ava';
import { startFake } from './fake-elector.ts';
import { freePort, koiAdmin, portOf, writeConfig, writeElectors } from './koi-admin.ts';
import { NO_LEADER, SHOP } from './shop.ts';

// koi-admin waits only a second for an elector, and all tests here share one event loop with theirs.
const test = anyTest.serial;

test('if no elector listens, it exits with 3 and lists the addresses', async (t) => {
  const port = await freePort();
  const { exit, out, err } = await koiAdmin(['--elector', `127.0.0.1:${port}`, 'get-cluster']);
  t.is(exit, 3);
  t.is(out, '');
  t.is(
    err,
    `koi-admin: error: no elector answers
koi-admin: hint: tried 127.0.0.1:${port} (the connection was refused: nothing is listening there, \
or a firewall is rejecting connections)
koi-admin: hint: start koi-elector there, or correct the addresses in the configuration
`,
  );
});

test('it tries the configured electors in order until one answers', async (t) => {
  const { address, commands } = await startFake(t, {});
  const cutOff = await startFake(t, { refusal: koiError('NO_LEADER', 'Nobody leads.') });
  const config = writeConfig(
    t,
    `cluster: shop
name: a
electors:
  - { name: a, address: "127.0.0.1:${await freePort()}", priority: 3 }
  - { name: b, address: "${cutOff.address}", priority: 2 }
  - { name: c, address: "${address}", priority: 1 }
elector: { socket: /nonexistent/elector.sock }
`,
  );
  t.is((await koiAdmin(['promote', 'b', '--config', config])).exit, 0);
  t.is((await koiAdmin(['promote', 'c'], { env: { KOI_CONFIG: config } })).exit, 0);
  t.deepEqual(commands, ['promote b', 'promote c']);
  t.deepEqual(cutOff.commands, ['promote b', 'promote c']);
});

test('a stopped elector, which accepts connections but never answers, costs a second', async (t) => {
  const { address, commands } = await startFake(t, {});
  const mute = createTcpServer();
  await new Promise<void>((resolve) => mute.listen(0, '127.0.0.1', resolve));
  t.teardown(() => mute.close());
  const config = writeConfig(
    t,
    `cluster: shop
name: a
electors:
  - { name: a, address: "127.0.0.1:${portOf(mute)}", priority: 3 }
  - { name: b, address: "${address}" }
elector: { socket: /nonexistent/elector.sock }
`,
  );
  t.deepEqual(await koiAdmin(['elect', '--config', config]), {
    exit: 0,
    out: 'electing a master (revision 12)\n',
    err: '',
  });
  t.deepEqual(commands, ['elect']);
});

test("it tries this host's socket before the list, and so does local", async (t) => {
  const local = {
    program: 'koi-elector',
    name: 'a',
    version: '0.3.0',
    processId: 99,
    uptime: { seconds: 95n },
    configuration: '/etc/koi/koi.yaml',
    state: 'leads term 3',
    links: [{ peer: 'b', open: true, lastHeard: { nanos: 7_000_000 } }, { peer: 'c' }],
  };
  const socket = await startFake(t, { local }, 'socket');
  const other = await startFake(t, {});
  const config = writeConfig(
    t,
    `cluster: shop
name: a
electors: [{ name: a, address: "${other.address}" }]
elector: { socket: "${socket.address.replace('unix:', '')}" }
`,
  );
  t.is((await koiAdmin(['elect', '--config', config])).exit, 0);
  t.deepEqual([socket.commands, other.commands], [['elect'], []]);
  t.deepEqual(await koiAdmin(['local', '--config', config]), {
    exit: 0,
    err: '',
    out: `koi-elector a, version 0.3.0, process 99, up 95.0 s
configuration: /etc/koi/koi.yaml
state: leads term 3
streams
├─ b  open    heard 7 ms ago
└─ c  closed  never heard
`,
  });
});

test('local without a daemon exits with 3 and lists the sockets', async (t) => {
  const config = writeConfig(
    t,
    `cluster: shop
name: a
electors: [{ name: a, address: "127.0.0.1:1" }]
elector: { socket: ./e.sock }
runner: { socket: ./r.sock }
`,
  );
  const folder = config.replace('/koi.yaml', '');
  const { exit, err } = await koiAdmin(['local', '--config', config]);
  t.is(exit, 3);
  t.is(
    err,
    `koi-admin: error: none of the koi daemons on this host is responding
koi-admin: hint: tried ${folder}/e.sock (there is no such socket), ${folder}/r.sock (there is no such socket)
koi-admin: hint: run the command as root, or start the daemons with \`systemctl start koi-elector koi-runner\`
`,
  );
});

test('it exits with 3 after --timeout if an elector never answers', async (t) => {
  const { address } = await startFake(t, { delay: 60_000 });
  const { exit, err } = await koiAdmin(['elect', '--timeout', '200ms', '--elector', address]);
  t.is(exit, 3);
  t.is(
    err,
    `koi-admin: error: ${address} did not answer within 200 ms
koi-admin: hint: if you requested a change, it may have taken effect: check with \`koi-admin get-cluster\`
koi-admin: hint: use --timeout to wait longer
`,
  );
});

test('a command that needs an invalid configuration exits with 1 and its first error', async (t) => {
  const config = writeConfig(t, 'clutser: x\n');
  const { exit, err } = await koiAdmin(['elect', '--config', config]);
  t.is(exit, 1);
  t.is(
    err,
    `koi-admin: error: ${config}:1:1: cluster: is missing (and 2 more)
koi-admin: hint: run \`koi-admin check-config ${config}\` to see all errors
`,
  );
  const missing = await koiAdmin(['elect', '--config', '/nonexistent/koi.yaml']);
  t.is(
    missing.err,
    `koi-admin: error: /nonexistent/koi.yaml: cannot be read: there is no such file
koi-admin: hint: use --config to name a configuration file, or --elector HOST:PORT to name an elector
`,
  );
});

test('it shows the answer of an elector without a leader if the next one refuses the call', async (t) => {
  const leaderless = { ...SHOP, cluster: { ...SHOP.cluster, ...NO_LEADER } };
  const first = await startFake(t, { cluster: leaderless });
  const second = await startFake(t, {
    lookRefusal: koiError(
      'PERMISSION_DENIED',
      'the admin API needs an administrator’s certificate',
    ),
  });
  const config = writeConfig(
    t,
    `cluster: shop
name: a
electors:
  - { name: a, address: "${first.address}", priority: 3 }
  - { name: b, address: "${second.address}" }
elector: { socket: /nonexistent/elector.sock }
`,
  );
  const { exit, out } = await koiAdmin(['get-cluster', '--check', '--config', config]);
  t.is(exit, 3);
  t.regex(out, /^UNKNOWN/);
});

test('a command says that nobody leads, even if the next elector asks for a certificate', async (t) => {
  const first = await startFake(t, { refusal: koiError('NO_QUORUM', 'nobody leads: a hears a') });
  const second = await startFake(t, { refusal: koiError('PERMISSION_DENIED', 'not for a host') });
  const config = writeElectors(t, first.address, second.address);
  const { exit, err } = await koiAdmin(['promote', 'a', '--config', config]);
  t.deepEqual(second.commands, ['promote a']);
  t.is(exit, 3);
  t.regex(err, /error: nobody leads.*koi-setup continue-without/s);
  t.notRegex(err, /certificate/);
});

test("it names this host's silent elector, even if the next one asks for a certificate", async (t) => {
  const refusal = koiError('PERMISSION_DENIED', 'not for a host');
  const other = await startFake(t, { refusal, lookRefusal: refusal, watchRefusal: refusal });
  const socket = join(tmpdir(), `koi-silent-${process.pid}.sock`);
  const mute = createTcpServer();
  await new Promise<void>((resolve) => mute.listen(socket, resolve));
  t.teardown(() => mute.close());
  const config = writeConfig(
    t,
    `cluster: shop
name: a
electors: [{ name: a, address: "${other.address}" }]
elector: { socket: ${socket} }
`,
  );
  for (const command of ['elect', 'watch']) {
    const { exit, err } = await koiAdmin([command, '--config', config]);
    t.is(exit, 3);
    t.regex(err, /error: this host's elector is not responding.*koi-silent.*systemctl status/s);
  }
});

test('a stopped elector has no socket, and is named only on a host that votes', async (t) => {
  const refusal = koiError('PERMISSION_DENIED', 'not for a host');
  const other = await startFake(t, { refusal, lookRefusal: refusal, watchRefusal: refusal });
  const rest = `cluster: shop
electors: [{ name: a, address: "127.0.0.1:${await freePort()}" }, { name: b, address: "${other.address}" }]
elector: { socket: /nonexistent/elector.sock }
`;
  const typeOn = (name: string, command: string) =>
    koiAdmin([command, '--config', writeConfig(t, `name: ${name}\n${rest}`)]);
  for (const command of ['elect', 'watch']) {
    const { exit, err } = await typeOn('a', command);
    t.is(exit, 3);
    t.regex(err, /error: this host's elector is not responding.*no such socket.*systemctl status/s);
    t.regex((await typeOn('d', command)).err, /error: not for a host/);
  }
});

test('koi-setup learns that a command without an answer may have taken effect', async (t) => {
  const { address } = await startFake(t, { delay: 60_000 });
  const env = { KOI_ERROR_FORMAT: 'json' };
  const { err } = await koiAdmin(['recover', '--timeout=200ms', '--elector', address], { env });
  t.like(JSON.parse(err), { effect: 'unknown' });
});

test('a command may have taken effect, even if the next elector asks for a certificate', async (t) => {
  const first = await startFake(t, { delay: 60_000 });
  const second = await startFake(t, { refusal: koiError('PERMISSION_DENIED', 'not for a host') });
  const config = writeElectors(t, first.address, second.address);
  const result = koiAdmin(['maintenance', 'on', '--config', config]);
  await first.received(1);
  await first.die();
  t.regex((await result).err, /it may have taken effect/);
  t.deepEqual(second.commands, ['maintenance true']);
});
