// Tries ports on loopback.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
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
    message: /^a does not reach port \d+ of b at 127.0.62.3: /,
  });
  t.like(failure, { hints: ['open that port between the hosts in their firewalls'] });
});
