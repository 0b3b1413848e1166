// Tests that messages are complete however their bytes arrive.
import { PassThrough } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import test from 'ava';
import fc from 'fast-check';
import { MESSAGE_BYTES_MAX } from './limits.ts';
import { framed, MessageDecoder, readMessages } from './message-decoder.ts';

test('however a stream is cut, its messages are the same', (t) => {
  const message = fc.uint8Array({ maxLength: 5_000 });
  const cuts = fc.array(fc.nat(), { maxLength: 20 });
  fc.assert(
    fc.property(fc.array(message, { maxLength: 8 }), cuts, (messages, places) => {
      const stream = Buffer.concat(messages.map(framed));
      const at = [0, ...places.map((place) => place % (stream.length + 1)), stream.length];
      const sorted = at.toSorted((one, other) => one - other);
      const decoder = new MessageDecoder();
      const decoded = sorted.slice(1).flatMap((end, n) => {
        return decoder.write(stream.subarray(sorted[n], end));
      });
      t.deepEqual(
        decoded,
        messages.map((one) => Buffer.from(one)),
      );
    }),
  );
});

test('a message that is too large is refused by its length, and a compressed one', (t) => {
  const head = (first: number, size: number) => {
    const bytes = Buffer.from([first, 0, 0, 0, 0]);
    bytes.writeUInt32BE(size, 1);
    return bytes;
  };
  const decode = (bytes: Buffer) => new MessageDecoder().write(bytes);
  t.throws(() => decode(head(0, MESSAGE_BYTES_MAX + 1)), { message: 'it has 1048577 bytes' });
  t.deepEqual(decode(head(0, MESSAGE_BYTES_MAX)), []);
  t.throws(() => decode(head(1, 1)), { message: /compressed/ });
});

function openReader() {
  const stream = new PassThrough({ highWaterMark: 64 });
  const decoder = new MessageDecoder();
  const messages = readMessages(stream, (chunk) => decoder.write(chunk), String);
  return { stream, messages, send: (text: string) => stream.write(framed(Buffer.from(text))) };
}

test('messages wait at the sender while their consumer is busy, and all arrive before the end', async (t) => {
  const { stream, messages, send } = openReader();
  const sent = Array.from({ length: 100 }, (_, number) => `message ${number}`);
  for (const text of sent) send(text);
  stream.end();
  t.is((await messages.next()).value, sent[0]);
  await nextTurn();
  t.true(stream.writableLength > 1_000);
  const rest = [];
  for await (const message of messages) rest.push(message);
  t.deepEqual(rest, sent.slice(1));
});

test('a stream that breaks does not look like one that has ended', async (t) => {
  for (const error of [new Error('reset'), undefined]) {
    const { stream, messages } = openReader();
    const waiting = messages.next();
    stream.destroy(error);
    await t.throwsAsync(waiting, { message: error?.message ?? 'Premature close' });
  }
});
