// Tests each thing that lib/src/rpc/grpc-internals.ts takes from the libraries, and each of their faults that koi
// avoids. If one of these tests fails after an upgrade, read that file.
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { readdirSync } from 'node:fs';
import { constants, createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, connect } from 'node:net';
import { Readable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { ForeignAnswer, LostAnswer } from '@koi/lib/rpc/call-error';
import { Connection } from '@koi/lib/rpc/client-connection';
import { koiReason } from '@koi/lib/rpc/errors';
import { CALLS_PER_CONNECTION_MAX } from '@koi/lib/rpc/limits';
import { EchoService } from '@koi/lib/server/echo-service.fixture';
import { createServer, listen } from '@koi/lib/server/server';
import anyTest, { type ExecutionContext } from 'ava';
import { Status } from 'nice-grpc';
import { RawCaller } from '../../daemons/attacks/raw-caller.ts';
import {
  callHeaders,
  FrameType,
  grpcMessage,
  openStream,
  PREFACE,
  ping,
  reset,
  settings,
} from '../../daemons/attacks/raw-frame.ts';
import { CHECK, call, open, serveBounded, WATCH } from './bounded-server.ts';
import { WAIT_MAX } from './tls-stage.ts';

// Serial, because one test counts the open files of this process.
const test = anyTest.serial;
const EMPTY = grpcMessage(new Uint8Array());

/** A server with all four kinds of calls. A unary call is answered after `release`. */
async function serveEcho(t: ExecutionContext) {
  const arrived = Promise.withResolvers<void>();
  const released = Promise.withResolvers<void>();
  const server = createServer();
  server.add(EchoService, {
    async unary({ value }) {
      arrived.resolve();
      await released.promise;
      return { value };
    },
    async *countUp(_, { caller, signal }) {
      yield { value: caller.trust };
      await once(signal, 'abort');
    },
    countAll: async (requests) => ({ value: (await Readable.from(requests).toArray()).length }),
    converse: (requests) => requests,
  });
  const listener = await listen(server, '127.0.0.1:0');
  t.teardown(() => listener.stop(0));
  const client = (await dial(t, listener.address)).client(EchoService);
  return { listener, client, arrived: arrived.promise, release: released.resolve };
}

async function dial(t: ExecutionContext, address: string): Promise<Connection> {
  const connection = await Connection.dial(address, { within: WAIT_MAX });
  t.teardown(() => connection.close());
  return connection;
}

test("all four kinds of calls pass through nice-grpc's handlers, on a socket that koi has opened", async (t) => {
  const { client, release } = await serveEcho(t);
  async function* two() {
    yield { value: 'a' };
    yield { value: 'b' };
  }
  release();
  t.like(await client.unary({ value: 'a' }), { value: 'a' });
  t.like(await client.countAll(two()), { value: 2 });
  t.like(await Readable.from(client.converse(two())).toArray(), [{ value: 'a' }, { value: 'b' }]);
  t.like(await client.countUp({})[Symbol.asyncIterator]().next(), { value: { value: 'open' } });
});

for (const tls of [true, false]) {
  test(`a call that is cancelled in the first packet does no harm (TLS required: ${tls})`, async (t) => {
    const { target, session } = await serveBounded(t, { tls });
    const warnings: Error[] = [];
    const warned = (warning: Error) => warnings.push(warning);
    process.on('warning', warned);
    t.teardown(() => void process.off('warning', warned));
    for (const block of [
      callHeaders(CHECK),
      callHeaders('/nobody.serves/This'),
      callHeaders(CHECK, [['content-type', 'text/plain']]),
    ]) {
      const socket = connect(target).on('error', () => {});
      socket.write(Buffer.concat([PREFACE, settings(), openStream(1, block), reset(1)]));
      await once(socket, 'data');
      socket.destroy();
    }
    t.is((await call(await session('r'), CHECK, EMPTY)).status, Status.OK);
    t.deepEqual(warnings, []);
  });
}

test('many calls of a refused caller in one packet cause no warning', async (t) => {
  const { target } = await serveBounded(t);
  const warnings: Error[] = [];
  const warned = (warning: Error) => warnings.push(warning);
  process.on('warning', warned);
  t.teardown(() => void process.off('warning', warned));
  const calls = Array.from({ length: 20 }, (_, n) => openStream(2 * n + 1, callHeaders(CHECK)));
  const socket = connect(target).on('error', () => {});
  socket.write(Buffer.concat([PREFACE, settings(), ...calls]));
  await once(socket, 'data');
  await delay(50);
  socket.destroy();
  t.deepEqual(warnings, []);
});

test('a deadline of 30 days or more does not end a call', async (t) => {
  const one = await (await serveBounded(t, { tls: false })).session('r');
  for (const timeout of ['720H', '43200M', '2592000S', '99999999H']) {
    const stream = open(one, WATCH, { 'grpc-timeout': timeout }).end(EMPTY).resume();
    await delay(50);
    await call(one, CHECK, EMPTY);
    t.false(stream.closed, timeout);
  }
});

test("more cancelled calls than Node's own limit leave a connection open", async (t) => {
  const one = await (await serveBounded(t, { tls: false })).session('r');
  for (let round = 0; round < 40; round += 1) {
    const watches = Array.from({ length: 50 }, () => open(one, WATCH).end(EMPTY));
    t.is((await call(one, CHECK, EMPTY)).status, Status.OK);
    for (const stream of watches) stream.close(constants.NGHTTP2_CANCEL);
  }
  t.is((await call(one, CHECK, EMPTY)).status, Status.OK);
});

test('calls that replace as many cancelled ones in one packet leave a connection open', async (t) => {
  const { connect } = await serveBounded(t, { tls: false });
  const pongs = new EventEmitter();
  const caller = new RawCaller(await connect('r'), {
    onFrame: ({ type }) => type === FrameType.ping && pongs.emit('pong'),
  });
  const isAnswered = (...frames: readonly Buffer[]) => {
    caller.write(...frames, ping());
    return Promise.race([once(pongs, 'pong').then(() => true), caller.gone.then(() => false)]);
  };
  const newStreams = () =>
    Array.from({ length: CALLS_PER_CONNECTION_MAX }, () => caller.nextStream());
  const opening = (stream: number) => openStream(stream, callHeaders(CHECK));
  const first = newStreams();
  t.true(await isAnswered(...first.map(opening)));
  t.true(await isAnswered(...first.map(reset), ...newStreams().map(opening)));
  t.true(await isAnswered());
});

/** Listens with the shortest queue and accepts nothing, so the kernel soon ignores each SYN. */
const DEAF_LISTENER = `
const server = require('node:net').createServer().listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
  require('node:fs').writeSync(1, String(server.address().port));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60_000);
  process.exit();
});`;

test('attempts to connect that get no answer leave no socket behind', async (t) => {
  const deaf = spawn(process.execPath, ['-e', DEAF_LISTENER]);
  t.teardown(() => void deaf.kill('SIGKILL'));
  const address = `127.0.0.1:${await once(deaf.stdout, 'data')}`;
  const openFiles = () => readdirSync('/proc/self/fd').length;
  const before = openFiles();
  const failures: (string | undefined)[] = [];
  for (let attempt = 0; attempt < 10; attempt += 1) {
    failures.push((await t.throwsAsync(Connection.dial(address, { within: 50 })))?.message);
  }
  t.is(failures.at(-1), 'no connection within 50 ms');
  t.true(openFiles() <= before, `${openFiles()} open files, and ${before} before`);
});

test('a server that stops waits for a current call, and then ends streams with a reason', async (t) => {
  const { listener, client, arrived, release } = await serveEcho(t);
  const stream = client.countUp({})[Symbol.asyncIterator]();
  await stream.next();
  const ended = t.throwsAsync(stream.next());
  const answer = client.unary({ value: 'late' });
  await arrived;
  const stopped = listener.stop(2_000);
  // Longer than a server without any grace waits.
  await delay(300);
  release();
  t.like(await answer, { value: 'late' });
  t.is(koiReason(await ended)?.reason, 'STREAM_ENDED');
  await stopped;
});

test('grpc-js still names a foreign HTTP status, and a stream without a status, in its text', async (t) => {
  const failureOf = async (answer: (stream: ServerHttp2Stream) => void) => {
    const server = createHttp2Server().on('stream', (stream: ServerHttp2Stream) => {
      answer(stream.on('error', () => {}).resume());
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => void server.close());
    const connection = await dial(t, `127.0.0.1:${(server.address() as AddressInfo).port}`);
    return await t.throwsAsync(connection.client(EchoService).unary({}));
  };
  const foreign = await failureOf((stream) =>
    stream.respond({ ':status': 418 }, { endStream: true }),
  );
  t.true(foreign instanceof ForeignAnswer);
  t.is(foreign?.message, 'HTTP status 418, which is not gRPC');
  const lost = await failureOf((stream) => stream.close(constants.NGHTTP2_INTERNAL_ERROR));
  t.true(lost instanceof LostAnswer, String(lost));
});
