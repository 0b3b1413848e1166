// Tests how fast the server reads from a caller with a valid certificate, over real TLS on loopback.

import { setTimeout as delay } from 'node:timers/promises';
import { toBinary } from '@bufbuild/protobuf';
import { StringValueSchema } from '@bufbuild/protobuf/wkt';
import { until } from '@koi/lib/base/until.fixture';
import { FakeClock } from '@koi/lib/loop/fake-clock.fixture';
import { MESSAGES_PER_SECOND_MAX } from '@koi/lib/rpc/limits';
import test from 'ava';
import { Status } from 'nice-grpc';
import { grpcMessage } from '../../daemons/attacks/raw-frame.ts';
import { CHECK, call, ECHO, endOf, open, serveBounded } from './bounded-server.ts';

/** What a caller may send at once if all its messages are large. */
const BYTES_AT_ONCE = 4_096 * MESSAGES_PER_SECOND_MAX;

const EMPTY = grpcMessage(new Uint8Array());

function text(value: string): Buffer {
  const message = { $typeName: 'google.protobuf.StringValue', value } as const;
  return grpcMessage(toBinary(StringValueSchema, message));
}

test('messages that come too fast are read later, and none is lost', async (t) => {
  const clock = new FakeClock();
  const heard: string[] = [];
  const { session } = await serveBounded(t, {
    clock,
    echo: {
      async *converse(requests) {
        for await (const { value } of requests) heard.push(value ?? '');
        yield { value: 'end' };
      },
    },
  });
  const stream = open(await session('r'), `${ECHO}/Converse`);
  const end = endOf(stream);
  const sent = Array.from({ length: 3 * MESSAGES_PER_SECOND_MAX }, (_, n) => `${n}`);
  stream.end(Buffer.concat(sent.map((value) => text(value))));
  await until(() => heard.length >= MESSAGES_PER_SECOND_MAX);
  t.is((await call(await session('b'), CHECK, EMPTY)).status, Status.OK);
  t.is(heard.length, MESSAGES_PER_SECOND_MAX);
  for (let n = 0; heard.length < sent.length && n < 10_000; n += 1) {
    clock.pass(1_000 / MESSAGES_PER_SECOND_MAX);
    await delay(0);
    t.true(heard.length <= MESSAGES_PER_SECOND_MAX + n + 1);
  }
  t.deepEqual(heard, sent);
  clock.pass(1_000);
  t.is((await end).status, Status.OK);
});

test('large messages that come too fast only delay their sender', async (t) => {
  const clock = new FakeClock();
  let heard = 0;
  const { session } = await serveBounded(t, {
    clock,
    echo: {
      async *converse(requests) {
        for await (const { value } of requests) heard += value?.length ?? 0;
        yield { value: 'end' };
      },
    },
  });
  const one = await session('r');
  const stream = open(one, `${ECHO}/Converse`);
  const size = 100_000;
  const count = 50;
  stream.end(Buffer.concat(Array.from({ length: count }, () => text('x'.repeat(size)))));
  await until(() => heard >= BYTES_AT_ONCE - size);
  for (let n = 0; n < 5; n += 1) {
    t.is((await call(await session('b'), CHECK, EMPTY)).status, Status.OK);
  }
  t.true(heard <= BYTES_AT_ONCE + 2 * size, `${heard}`);
  // The unread messages wait at their sender.
  t.true(stream.writableLength > 0 || one.state.outboundQueueSize !== 0 || heard < count * size);
  for (let n = 0; heard < count * size && n < 10_000; n += 1) {
    clock.pass(100);
    await delay(1);
  }
  t.is(heard, count * size);
});
