// Tests the client against the servers of the daemons: answers, reasons, streams, and every failure of the
// server.

import {
  type AddressInfo,
  connect as connectSocket,
  createServer as createTcpServer,
  type Socket,
} from 'node:net';
import { create } from '@bufbuild/protobuf';
import { StringValueSchema } from '@bufbuild/protobuf/wkt';
import test, { type ExecutionContext } from 'ava';
import { ClientError, ServerError, Status } from 'nice-grpc-common';
import { until } from '../base/until.fixture.ts';
import { EchoService } from '../server/echo-service.fixture.ts';
import { createServer, listen } from '../server/server.ts';
import { LostAnswer } from './call-error.ts';
import { Connection } from './client-connection.ts';
import { koiError, koiReason } from './errors.ts';
import { MESSAGE_BYTES_MAX } from './limits.ts';

const forever = new AbortController().signal;
const PATIENT = { within: 20_000, signal: forever };

async function serve(t: ExecutionContext) {
  const server = createServer();
  const state = { ended: false };
  server.add(EchoService, {
    async unary({ value }) {
      if (value === 'reason') throw koiError('NO_LEADER', 'größer als nichts: 100 % niemand');
      if (value === 'fault') throw new ServerError(Status.UNKNOWN, 'a fault');
      return { value };
    },
    async *countUp({ value }, { signal }) {
      for (let number = 1; number <= value; number += 1) yield { value: String(number) };
      if (value > 0) return;
      yield { value: 'begun' };
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      state.ended = true;
    },
    countAll: async () => ({ value: 0 }),
    async *converse() {},
  });
  const listener = await listen(server, '127.0.0.1:0');
  t.teardown(() => listener.stop(0));
  const connection = await Connection.dial(listener.address, PATIENT);
  t.teardown(() => connection.close());
  return { listener, connection, state, client: connection.client(EchoService) };
}

async function all(stream: AsyncIterable<{ readonly value: string }>): Promise<string[]> {
  const values: string[] = [];
  for await (const { value } of stream) values.push(value);
  return values;
}

test('a unary call is answered, long messages too', async (t) => {
  const { client } = await serve(t);
  const call = { signal: forever };
  t.deepEqual(
    await client.unary({ value: 'hello' }, call),
    create(StringValueSchema, { value: 'hello' }),
  );
  t.is((await client.unary({}, call)).value, '');
  const value = 'x'.repeat(MESSAGE_BYTES_MAX - 100);
  t.is((await client.unary({ value }, call)).value.length, value.length);
});

test('a reason arrives with its sentence, a fault as a status', async (t) => {
  const { client } = await serve(t);
  const reason = await t.throwsAsync(client.unary({ value: 'reason' }, { signal: forever }));
  t.deepEqual(koiReason(reason), { reason: 'NO_LEADER', text: 'größer als nichts: 100 % niemand' });
  const fault = await t.throwsAsync(client.unary({ value: 'fault' }, { signal: forever }));
  t.true(fault instanceof ClientError && fault.code === Status.UNKNOWN);
});

test('a stream yields each message and ends', async (t) => {
  const { client } = await serve(t);
  t.deepEqual(await all(client.countUp({ value: 3 }, { signal: forever })), ['1', '2', '3']);
  t.is((await all(client.countUp({ value: 5_000 }, { signal: forever }))).length, 5_000);
});

test('if a reader stops or a signal is aborted, the stream ends at the server', async (t) => {
  const { client, state } = await serve(t);
  for await (const { value } of client.countUp({ value: 0 }, { signal: forever })) {
    t.is(value, 'begun');
    break;
  }
  await until(() => state.ended);
  const stop = new AbortController();
  const stream = client.countUp({ value: 0 }, { signal: stop.signal })[Symbol.asyncIterator]();
  await stream.next();
  stop.abort();
  await t.throwsAsync(stream.next(), { name: 'AbortError' });
  await t.throwsAsync(client.unary({}, { signal: stop.signal }), { name: 'AbortError' });
});

test('when the server dies a stream breaks, and calls after it fail at once', async (t) => {
  const { client, connection, listener } = await serve(t);
  const stream = client.countUp({ value: 0 }, { signal: forever })[Symbol.asyncIterator]();
  await stream.next();
  t.true(connection.isOpen);
  await listener.destroy();
  await t.throwsAsync(stream.next(), { instanceOf: LostAnswer, message: 'the connection broke' });
  await t.throwsAsync(client.unary({}, { signal: forever }), { instanceOf: LostAnswer });
  t.false(connection.isOpen);
});

test('each has its own message: no listener, no answer, and a caller that stops waiting', async (t) => {
  await t.throwsAsync(Connection.dial('127.0.0.1:1', PATIENT), {
    message:
      'the connection was refused: nothing is listening there, or a firewall is rejecting connections',
  });
  await t.throwsAsync(Connection.dial('unix:/nonexistent/x.sock', PATIENT), {
    message: 'there is no such socket',
  });
  const mute = createTcpServer();
  await new Promise<void>((resolve) => mute.listen(0, '127.0.0.1', resolve));
  t.teardown(() => mute.close());
  const address = `127.0.0.1:${(mute.address() as AddressInfo).port}`;
  await t.throwsAsync(Connection.dial(address, { within: 900, signal: forever }), {
    message: 'it accepted the connection, but did not respond within 900 ms',
  });
  await t.throwsAsync(Connection.dial(address, { within: 900, handshakeMax: 1_000 }), {
    message: 'it accepted the connection, but did not respond within 1000 ms',
  });
  await t.throwsAsync(Connection.dial(address, { within: 20_000, signal: AbortSignal.abort() }), {
    message: 'stopped',
  });
});

test('a message says that the port belongs to another program', async (t) => {
  const greetings = ['SSH-2.0-OpenSSH_9.2\r\n', 'HTTP/1.1 400 Bad Request\r\n\r\n', ''];
  const said = greetings.map(async (greeting) => {
    const other = createTcpServer((socket) => socket.on('error', () => {}).end(greeting));
    await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve));
    t.teardown(() => other.close());
    const address = `127.0.0.1:${(other.address() as AddressInfo).port}`;
    return (await t.throwsAsync(Connection.dial(address, PATIENT)))?.message;
  });
  const stranger = 'the server at that address is not a koi daemon: check the port';
  t.deepEqual(await Promise.all(said), [
    stranger,
    stranger,
    'it closed the connection without responding',
  ]);
});

test('a server without that service says so', async (t) => {
  const server = createServer();
  const listener = await listen(server, '127.0.0.1:0');
  t.teardown(() => listener.stop(0));
  const connection = await Connection.dial(listener.address, PATIENT);
  t.teardown(() => connection.close());
  const call = connection.client(EchoService).unary({}, { signal: forever });
  const error = await t.throwsAsync(call);
  t.true(error instanceof ClientError && error.code === Status.UNIMPLEMENTED, String(error));
});

test('a silent connection breaks if it uses pings', async (t) => {
  const { listener } = await serve(t);
  const sockets: Socket[] = [];
  const proxy = createTcpServer((near) => {
    const far = connectSocket(listener.port, '127.0.0.1');
    near.pipe(far).pipe(near);
    for (const socket of [near, far]) sockets.push(socket.on('error', () => {}));
  });
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  t.teardown(() => proxy.close());
  const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const connection = await Connection.dial(address, { ...PATIENT, keepalive: 200 });
  t.teardown(() => {
    connection.close();
    for (const socket of sockets) socket.destroy();
  });
  const stream = connection
    .client(EchoService)
    .countUp({ value: 0 }, { signal: forever })
    [Symbol.asyncIterator]();
  await stream.next();
  for (const socket of sockets) socket.unpipe().pause();
  const broken = await t.throwsAsync(stream.next());
  t.true(broken instanceof ClientError && broken.code === Status.UNAVAILABLE, String(broken));
});
