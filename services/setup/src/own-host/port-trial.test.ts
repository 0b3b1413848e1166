// Tries ports on loopback.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import test from 'ava';
import { tryPort } from './port-trial.ts';

test('a port is reached if a server or the trial listens, and is named otherwise', async (t) => {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.62.1');
  t.teardown(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const trial = (own: number, peer: number) => ({
    name: 'a',
    listener: { address: `127.0.62.${own}`, port, callers: ['127.0.0.1'] },
    peers: [{ name: 'b', address: `127.0.62.${peer}`, port }],
  });
  await tryPort(trial(1, 1));
  await tryPort(trial(2, 2));
  const failure = await t.throwsAsync(tryPort({ ...trial(1, 3), limit: 300 }), {
    message: /^a cannot reach port \d+ on b at 127.0.62.3: /,
  });
  t.like(failure, {
    hints: ['allow connections to that port between the hosts in their firewalls'],
  });
});

test("the listener does not take a host's daemon or client for its trial", async (t) => {
  const reserved = createServer().listen(0, '127.0.62.4');
  t.teardown(() => void reserved.close());
  await once(reserved, 'listening');
  const place = { address: '127.0.62.5', port: (reserved.address() as AddressInfo).port };
  const listener = { ...place, callers: ['127.0.0.1'] };
  const listening = tryPort({ name: 'a', listener, peers: [] });
  // MySQL's clients wait for the server to speak.
  const client = connect(place.port, place.address);
  t.teardown(() => void client.destroy());
  await once(connect(place.port, place.address).end('hello').resume(), 'close');
  await t.notThrowsAsync(tryPort({ name: 'b', peers: [{ name: 'a', ...place }], limit: 5_000 }));
  await listening;
});
