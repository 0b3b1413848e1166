// Tests the answers of `koi-admin is-master`. test/daemons/e2e/two-groups.test.ts asks real daemons.
import { mkdirSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { HostRole } from '@koi/lib/protocol/host-role';
import test, { type ExecutionContext } from 'ava';
import { koiAdmin, type Surroundings, writeConfig } from './koi-admin.ts';

const CONFIG = `cluster: shop
name: a
electors: [{ name: a, address: "127.0.0.1:1" }]
elector: { socket: elector/socket }
runner: { stateDirectory: runner }
`;

const MASTER: HostRole = { group: '', isMaster: true, hasServices: true };
const SOON = ['--timeout', '300ms'];

/** `directories`: those that the daemons have made since the boot. */
function hostWith(t: ExecutionContext, ...directories: readonly string[]) {
  const file = writeConfig(t, CONFIG);
  for (const name of directories) mkdirSync(join(dirname(file), name));
  const listen = (answer: (socket: Socket) => void) => {
    const server = createServer(answer).listen(join(dirname(file), 'runner.role'));
    t.teardown(() => void server.close());
  };
  return {
    listen,
    tell: (...roles: readonly HostRole[]) => listen((socket) => socket.end(JSON.stringify(roles))),
    ask: (words: readonly string[] = [], surroundings?: Surroundings) =>
      koiAdmin(['is-master', '--config', file, ...words], surroundings),
  };
}

test('yes and no are printed only on a terminal, or as JSON', async (t) => {
  const { tell, ask } = hostWith(t, 'runner');
  tell(MASTER, { ...MASTER, group: 'web', isMaster: false });
  t.deepEqual(await ask(), { exit: 0, out: '', err: '' });
  t.deepEqual(await ask(['--group', 'web']), { exit: 1, out: '', err: '' });
  t.is((await ask([], { outIsTerminal: true })).out, 'yes: this host is master\n');
  t.deepEqual(JSON.parse((await ask(['--group', 'web', '-o', 'json'])).out), {
    master: false,
    reason: 'this host is not master of group web',
  });
});

test('a witness is not master', async (t) => {
  t.deepEqual(await hostWith(t, 'elector').ask(), { exit: 1, out: '', err: '' });
});

test('it cannot tell if koi-runner is stopped or hangs, or without a configuration', async (t) => {
  const hanging = hostWith(t, 'runner');
  hanging.listen((socket) => socket.resume());
  for (const { ask } of [hostWith(t, 'elector', 'runner'), hostWith(t), hanging]) {
    const { exit, err } = await ask(SOON);
    t.is(exit, 255);
    t.regex(err, /cannot tell whether this host is master: koi-runner is not responding/);
  }
  t.is((await koiAdmin(['is-master', '--config', '/nonexistent'])).exit, 255);
});

test('it waits for a koi-runner that restarts', async (t) => {
  const { tell, ask } = hostWith(t, 'elector', 'runner');
  const asked = ask(['--timeout', '1m']);
  await sleep(300);
  tell(MASTER);
  t.is((await asked).exit, 0);
});

test('a forgotten or mistyped group is an error, and so is a host without services', async (t) => {
  const [grouped, empty] = [hostWith(t, 'runner'), hostWith(t, 'runner')];
  grouped.tell({ ...MASTER, hasServices: false }, { ...MASTER, group: 'web' });
  empty.tell({ ...MASTER, hasServices: false });
  for (const [{ exit, err }, expected] of [
    [await grouped.ask(), /all its services are in groups\n.*use --group web\n/],
    [await grouped.ask(['--group', 'wep']), /no services in group wep/],
    [await empty.ask(), /koi runs no services on this host/],
  ] as const) {
    t.is(exit, 255);
    t.regex(err, expected);
  }
});
