// Tests the echo over loopback sockets, behind a relay that stops at a large message as a wrong MTU does.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer as createTcpServer } from 'node:net';
import { LinkService } from '@koi/gen/koi/link/v1/link_service_pb';
import { echoService, LinkEcho } from '@koi/lib/protocol/link-echo';
import { createServer, listen } from '@koi/lib/server/server';
import test, { type ExecutionContext } from 'ava';

/** The number of bytes that pass in each direction of a connection. */
interface Room {
  readonly up?: number;
  readonly down?: number;
}

const ALL = Number.POSITIVE_INFINITY;

/** Less than one jumbo frame. */
const SMALL = 8_900;

async function echoThrough(t: ExecutionContext, room: Room, within: number, knowsEcho = true) {
  const server = createServer();
  if (knowsEcho) server.add(LinkService, echoService);
  const listener = await listen(server, '127.0.0.1:0');
  t.teardown(() => listener.destroy());
  const relay = createTcpServer((near) => {
    const far = connect(listener.port, '127.0.0.1');
    for (const [from, to, limit = ALL] of [
      [near, far, room.up],
      [far, near, room.down],
    ] as const) {
      from.on('data', (bytes) => from.bytesRead <= limit && to.write(bytes));
      from.on('error', () => to.destroy()).on('close', () => to.destroy());
    }
  }).listen(0, '127.0.0.1');
  await once(relay, 'listening');
  const address = `127.0.0.1:${(relay.address() as AddressInfo).port}`;
  const echo = new LinkEcho({ address, tls: undefined, within });
  t.teardown(() => {
    echo.close();
    relay.close();
  });
  return echo;
}

test('an echo passes a good link, and says nothing about a server that refuses it', async (t) => {
  const echo = await echoThrough(t, {}, 20_000);
  t.deepEqual([await echo.send(), await echo.send()], ['passed', 'passed']);
  t.is(await (await echoThrough(t, {}, 20_000, false)).send(), 'unknown');
});

for (const direction of ['up', 'down'] as const) {
  test(`an echo gets stuck if only small messages pass ${direction}`, async (t) => {
    const echo = await echoThrough(t, { [direction]: SMALL }, 3_000);
    t.is(await echo.send(), 'stuck-after-greeting');
  });
}

test('a connection that is accepted and then silent is stuck', async (t) => {
  t.is(await (await echoThrough(t, { down: 0 }, 3_000)).send(), 'stuck');
});
