// Tests that a client's bytes, and the end of its connection, wait for their turns.
import { duplexPair } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { CLIENT_BYTES_IN_ROW_MAX as PIECE } from '../rpc/limits.ts';
import { paceSocket } from './paced-socket.ts';

test('after the first piece, each further one and the end take a turn', async (t) => {
  const [client, socket] = duplexPair();
  let giveTurn = (_: unknown) => {};
  const paced = paceSocket(
    socket,
    () =>
      new Promise((resolve) => {
        giveTurn = resolve;
      }),
  );
  const read: Buffer[] = [];
  paced.on('data', (bytes: Buffer) => read.push(bytes));
  const sent = Buffer.alloc(3 * PIECE, 'seven b');
  client.write(sent);
  for (const pieces of [1, 2, 3]) {
    await setImmediate();
    t.deepEqual(Buffer.concat(read), sent.subarray(0, pieces * PIECE));
    giveTurn(true);
  }
  socket.destroy();
  await setImmediate();
  t.false(paced.destroyed);
  giveTurn(true);
  await setImmediate();
  t.true(paced.destroyed);
});

test('bytes that HTTP/2 does not take stay with their sender until it does', async (t) => {
  const [client, socket] = duplexPair();
  const paced = paceSocket(socket, async () => {});
  const { readableHighWaterMark: room } = paced;
  client.write(Buffer.alloc(3 * room));
  await setImmediate();
  t.is(paced.readableLength, room);
  const read: Buffer[] = [];
  paced.on('data', (bytes: Buffer) => read.push(bytes));
  await setImmediate();
  t.is(Buffer.concat(read).length, 3 * room);
});
