// Tests the limits on calls and messages of a caller with a valid certificate, over real TLS on loopback.

import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, constants } from 'node:http2';
import { getDefaultHighWaterMark } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { toBinary } from '@bufbuild/protobuf';
import { StringValueSchema } from '@bufbuild/protobuf/wkt';
import { until } from '@koi/lib/base/until.fixture';
import { FakeClock } from '@koi/lib/loop/fake-clock.fixture';
import {
  CALLS_PER_CALLER,
  CALLS_WASTED,
  MESSAGE_BYTES_MAX,
  STREAMS_PER_CALLER_MAX,
  STREAMS_PER_CONNECTION_MAX,
} from '@koi/lib/rpc/limits';
import anyTest from 'ava';
import { Status } from 'nice-grpc';
import { RawCaller } from '../../daemons/attacks/raw-caller.ts';
import {
  callHeaders,
  grpcMessage,
  openStream,
  reset,
  unaryCall,
} from '../../daemons/attacks/raw-frame.ts';
import { type CallEnd, CHECK, call, ECHO, open, serveBounded, WATCH } from './bounded-server.ts';
import { WAIT_MAX } from './tls-stage.ts';

// Serial, because servers in the same busy loop would cause each other's connections to time out.
const test = anyTest.serial;
const EMPTY = grpcMessage(new Uint8Array());

function text(value: string): Buffer {
  const message = { $typeName: 'google.protobuf.StringValue', value } as const;
  return grpcMessage(toBinary(StringValueSchema, message));
}

/** Resolves when a health watch has received its first answer. */
async function watch(session: ClientHttp2Session): Promise<ClientHttp2Stream> {
  const stream = open(session, WATCH).end(EMPTY);
  await once(stream, 'data', { signal: AbortSignal.timeout(WAIT_MAX) });
  return stream;
}

test('messages are limited in bytes', async (t) => {
  const { session, refusals } = await serveBounded(t);
  const one = await session('r');
  const echoed = await call(one, `${ECHO}/Unary`, text('x'.repeat(MESSAGE_BYTES_MAX - 10)));
  t.is(echoed.status, Status.OK);
  const larger = await call(one, `${ECHO}/Unary`, grpcMessage(Buffer.alloc(MESSAGE_BYTES_MAX + 1)));
  t.like(larger, { status: Status.RESOURCE_EXHAUSTED });
  t.is(refusals.counts().length, 0);
});

test('an invalid message is refused with a reason, and counted', async (t) => {
  const { session, lines } = await serveBounded(t);
  const one = await session('r');
  const { status, message } = await call(one, CHECK, grpcMessage(Buffer.alloc(100, 0xff)));
  t.is(status, Status.INTERNAL);
  t.regex(message, /^the request cannot be read: /);
  t.regex(lines.join('\n'), /refused runner\/r at 127\.0\.0\.1: the request cannot be read/);
  t.is((await call(one, CHECK, EMPTY)).status, Status.OK);
});

test('streams that are reset at once do no harm', async (t) => {
  const { connect, session } = await serveBounded(t, { clock: new FakeClock() });
  const caller = new RawCaller(await connect('r'));
  const blocks = [
    callHeaders('/nobody.serves/This'),
    callHeaders(`${ECHO}/Unary`),
    callHeaders(CHECK, [['content-type', 'text/plain']]),
    callHeaders(CHECK, [['grpc-timeout', 'soon']]),
  ];
  for (const block of blocks) {
    const [gone, left] = [caller.nextStream(), caller.nextStream()];
    caller.write(openStream(gone, block), reset(gone), unaryCall(left, block));
  }
  t.is((await call(await session('r'), CHECK, EMPTY)).status, Status.OK);
});

test('calls above the limit wait, and each is answered on its connection', async (t) => {
  const clock = new FakeClock();
  const { session, lines } = await serveBounded(t, { clock });
  const one = await session('r');
  const ends: CallEnd[] = [];
  const count = CALLS_PER_CALLER.burst + 2 * CALLS_PER_CALLER.rate;
  // A gRPC library waits for the server's settings too. They say how many calls may be open.
  await once(one, 'remoteSettings');
  for (let n = 0; n < count; n += 1) void call(one, CHECK, EMPTY).then((end) => ends.push(end));
  await until(() => ends.length >= CALLS_PER_CALLER.burst);
  t.is((await call(await session('b'), CHECK, EMPTY)).status, Status.OK);
  t.is((await call(await session('r'), `${ECHO}/Unary`, EMPTY)).status, Status.OK);
  t.is(ends.length, CALLS_PER_CALLER.burst);
  await until(() => {
    clock.pass(100);
    return ends.length === count;
  });
  t.deepEqual(new Set(ends.map(({ status }) => status)), new Set([Status.OK]));
  t.deepEqual(lines, []);
});

for (const [tls, allowed] of [
  [true, STREAMS_PER_CALLER_MAX],
  [false, STREAMS_PER_CONNECTION_MAX],
] as const) {
  test(`${allowed} watches leave room for other calls, and a further one is refused alone`, async (t) => {
    const one = await (await serveBounded(t, { tls })).session('alice');
    const watches = await Promise.all(Array.from({ length: allowed }, () => watch(one)));
    t.is((await call(one, WATCH, EMPTY)).status, Status.RESOURCE_EXHAUSTED);
    t.is((await call(one, CHECK, EMPTY)).status, Status.OK);
    t.false(watches.some(({ closed }) => closed));
    watches[0]?.close(constants.NGHTTP2_CANCEL);
    await call(one, CHECK, EMPTY);
    await t.notThrowsAsync(watch(one));
  });
}

test('after a flood of cancelled calls a connection takes no new ones, and its watch continues', async (t) => {
  const { session, lines, setServing } = await serveBounded(t, { clock: new FakeClock() });
  const one = await session('r');
  const lasting = await watch(one);
  for (let n = 0; n < 2 * CALLS_WASTED.burst && !one.closed; n += 1) {
    const stream = open(one, CHECK);
    await setImmediate();
    stream.close(constants.NGHTTP2_CANCEL);
  }
  await until(() => one.closed);
  t.regex(lines.join('\n'), /runner\/r at 127\.0\.0\.1: it is flooding this daemon with calls/);
  const changed = once(lasting, 'data');
  setServing(false);
  await changed;
  t.is((await call(await session('b'), CHECK, EMPTY)).status, Status.OK);
});

test('a service produces only as much as its caller reads', async (t) => {
  let asked = 0;
  const size = 100_000;
  const { session } = await serveBounded(t, {
    echo: {
      async *countUp() {
        for (;;) {
          asked += 1;
          yield { value: 'x'.repeat(size) };
        }
      },
    },
  });
  const stream = open(await session('r'), `${ECHO}/CountUp`);
  stream.end(EMPTY);
  await until(() => asked > 0);
  // After two round trips of another caller, everything that can be written has been.
  const other = await session('b');
  for (let n = 0; n < 2; n += 1) await call(other, CHECK, EMPTY);
  // grpc-js buffers as many messages as any object stream of Node. One more is still in the service.
  const buffered = getDefaultHighWaterMark(true);
  t.true(asked <= buffered + 1, `${asked}`);
  let read = 0;
  stream.on('data', (bytes: Buffer) => {
    read += bytes.length;
  });
  await until(() => read > 2 * buffered * size);
  t.true(asked > 2 * buffered);
  stream.destroy();
});
