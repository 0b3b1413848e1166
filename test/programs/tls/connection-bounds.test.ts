// Tests the limits on connections from callers without a valid certificate, over real sockets on loopback. If time
// matters, the test has its own clock.

import { connect as connectSocket, type Socket } from 'node:net';
import { until } from '@koi/lib/base/until.fixture';
import { FakeClock } from '@koi/lib/loop/fake-clock.fixture';
import {
  CONNECTIONS_PER_ADDRESS_MAX,
  HANDSHAKES_PER_ADDRESS,
  STRANGER_WAIT_MAX,
} from '@koi/lib/rpc/limits';
import test, { type ExecutionContext } from 'ava';
import { Status } from 'nice-grpc';
import { dial } from '../../daemons/attacks/raw-caller.ts';
import { grpcMessage, PREFACE } from '../../daemons/attacks/raw-frame.ts';
import { type BoundedServer, CHECK, call, gone, serveBounded } from './bounded-server.ts';

const EMPTY = grpcMessage(new Uint8Array());

/** The first bytes of a TLS record with a ClientHello of 508 bytes. */
const HALF_HELLO = Buffer.from('1603010200010001fc0303', 'hex');

/** Opens a connection from an address and sends some bytes. Resolves when it is open or closed. */
function knock(
  t: ExecutionContext,
  { target }: BoundedServer,
  said: Uint8Array = Buffer.alloc(0),
  localAddress = '127.0.0.1',
): Promise<Socket> {
  const socket = connectSocket({ ...target, localAddress });
  socket.on('error', () => {});
  socket.resume();
  t.teardown(() => void socket.destroy());
  return new Promise((resolve) => {
    socket.once('connect', () => {
      if (said.length > 0) socket.write(said);
      resolve(socket);
    });
    socket.once('close', () => resolve(socket));
  });
}

test('a caller that sends nothing is disconnected', async (t) => {
  const clock = new FakeClock();
  const server = await serveBounded(t, { clock });
  const session = await server.session('b');
  t.is((await call(session, CHECK, EMPTY)).status, Status.OK);
  const waiting = clock.timers;
  const socket = await knock(t, server);
  await until(() => clock.timers > waiting);
  clock.pass(STRANGER_WAIT_MAX - 1);
  t.is((await call(session, CHECK, EMPTY)).status, Status.OK);
  t.false(socket.destroyed);
  clock.pass(1);
  await gone(socket);
  t.deepEqual(server.lines, ['refused 127.0.0.1: it connected but sent nothing']);
});

test('a caller that does not finish its handshake is disconnected', async (t) => {
  const server = await serveBounded(t);
  await gone(await knock(t, server, HALF_HELLO));
  t.deepEqual(server.lines, ['refused 127.0.0.1: it did not finish its handshake in time']);
});

test('a caller that uses neither TLS nor HTTP/2 is disconnected at once', async (t) => {
  const server = await serveBounded(t);
  for (const said of ['GET / HTTP/1.1\r\n\r\n', 'SSH-2.0-x\r\n', '\0\0\0\0']) {
    await gone(await knock(t, server, Buffer.from(said)));
  }
  t.is(server.lines.length, 1);
  t.regex(server.lines[0] ?? '', /it connected without TLS/);
  t.is(server.refusals.counts()[0]?.count, 3);
});

test('a flood from one address is refused; open connections and other addresses are not affected', async (t) => {
  const server = await serveBounded(t, { clock: new FakeClock() });
  const standing = await server.session('b');
  t.is((await call(standing, CHECK, EMPTY)).status, Status.OK);
  const sockets: Socket[] = [];
  for (let n = 0; n < 2 * HANDSHAKES_PER_ADDRESS.burst; n += 1) {
    sockets.push(await knock(t, server, HALF_HELLO, '127.0.0.66'));
  }
  await until(() => sockets.filter((one) => one.destroyed).length >= HANDSHAKES_PER_ADDRESS.burst);
  t.true(sockets.filter((one) => !one.destroyed).length <= HANDSHAKES_PER_ADDRESS.burst);
  t.regex(
    server.lines.join('\n'),
    /refused 127\.0\.0\.66: too many connections were opened within a second/,
  );
  t.is((await call(standing, CHECK, EMPTY)).status, Status.OK);
  t.is((await call(await server.session('r'), CHECK, EMPTY)).status, Status.OK);
});

test('too many handshakes from one address are refused', async (t) => {
  const server = await serveBounded(t, { clock: new FakeClock() });
  const flood = { ...server.target, localAddress: '127.0.0.66' };
  let refused = 0;
  for (let n = 0; n < HANDSHAKES_PER_ADDRESS.burst + 20; n += 1) {
    const socket = await dial(flood, server.shown('r')).catch(() => undefined);
    if (socket === undefined) refused += 1;
    socket?.on('error', () => {}).destroy();
  }
  t.true(refused >= 20);
  t.regex(server.lines.join('\n'), /too many connections were opened within a second/);
  t.is((await call(await server.session('b'), CHECK, EMPTY)).status, Status.OK);
});

test('connections from one address are limited without TLS too', async (t) => {
  const clock = new FakeClock();
  const server = await serveBounded(t, { clock, tls: false });
  const sockets: Socket[] = [];
  for (let n = 0; n < CONNECTIONS_PER_ADDRESS_MAX + 10; n += 1) {
    clock.pass(1_000);
    sockets.push(await knock(t, server, PREFACE));
  }
  await until(() => sockets.filter((one) => one.destroyed).length >= 10);
  t.is(sockets.filter((one) => one.destroyed).length, 10);
});

test('a refused caller that makes more calls is disconnected', async (t) => {
  const server = await serveBounded(t, {
    nodes: [{ name: 'x', roles: ['runner'], flaw: 'other-ca' }],
  });
  const session = await server.session('x');
  const ends = await Promise.all(Array.from({ length: 20 }, () => call(session, CHECK, EMPTY)));
  t.log(JSON.stringify(ends.map(({ status, code }) => [status, code])));
  t.true(ends.some(({ status }) => status === Status.UNAUTHENTICATED));
  await gone(session);
});

test.serial("a program's connections leave room for a daemon at the same address", async (t) => {
  const clock = new FakeClock();
  const server = await serveBounded(t, { clock });
  for (let n = 0; n < CONNECTIONS_PER_ADDRESS_MAX; n += 1) {
    await server.connect('alice');
    clock.pass(1_000);
  }
  await gone((await server.connect('alice')).resume());
  t.regex(
    server.lines.join('\n'),
    /128 connections from this address are already open with the same certificate/,
  );
  t.is((await call(await server.session('r'), CHECK, EMPTY)).status, Status.OK);
});
