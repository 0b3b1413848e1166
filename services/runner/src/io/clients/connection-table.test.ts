// Tests the list of clients with real connections.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import test from 'ava';
import { acceptedConnections, clientsOf } from './connection-table.ts';

test('only connections from other addresses to the wanted one are listed', async (t) => {
  const server = createServer().listen(0, '127.0.0.10');
  t.teardown(() => server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const before = acceptedConnections();
  const ports: (number | undefined)[] = [];
  for (const localAddress of ['127.0.0.11', '127.0.0.10']) {
    const socket = connect({ host: '127.0.0.10', port, localAddress });
    t.teardown(() => socket.destroy());
    await Promise.all([once(socket, 'connect'), once(server, 'connection')]);
    ports.push(socket.localPort);
  }
  t.deepEqual((await clientsOf(['127.0.0.10'])).clients, [
    {
      serverAddress: '127.0.0.10',
      serverPort: port,
      address: '127.0.0.11',
      ports: ports.slice(0, 1),
    },
  ]);
  t.deepEqual((await clientsOf(['127.0.0.12'])).clients, []);
  t.true(Number(acceptedConnections()) >= Number(before) + 2);
});
