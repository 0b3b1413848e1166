// Tests which list of clients a master gets, and that an elector keeps only what is bounded and well-formed.
import type { KeepClientsRequest } from '@koi/gen/koi/runner/v1/client_list_service_pb';
import { CLIENT_CONNECTIONS_MAX, CLIENTS_MAX } from '@koi/lib/protocol/client-list';
import test from 'ava';
import { createClientLists } from './client-lists.ts';

const CLIENT = { serverAddress: '192.0.2.10', serverPort: 5432, address: '192.0.2.4', ports: [1] };

function open() {
  const lists = createClientLists((group) => group === 'web');
  return {
    keep: (epoch: bigint, clients: readonly (typeof CLIENT)[], group = '') =>
      lists.keepClients({ group, epoch, clients: clients as KeepClientsRequest['clients'] }),
    list: async (epoch: bigint, group = '') => (await lists.listClients({ group, epoch })).clients,
  };
}

test("a master gets its predecessor's list, also after it has stored its own", async (t) => {
  const { keep, list } = open();
  await keep(4n, [CLIENT]);
  await keep(7n, []);
  await keep(3n, [{ ...CLIENT, ports: [2] }]);
  t.deepEqual(await list(7n), [CLIENT]);
  t.deepEqual(await list(8n), []);
});

test('each group of the charter has a list, and no other group', async (t) => {
  const { keep, list } = open();
  for (const group of ['web', 'other']) await keep(1n, [CLIENT], group);
  t.deepEqual([await list(2n, 'web'), await list(2n, 'other'), await list(2n)], [[CLIENT], [], []]);
});

test('a list is cut at its limits', async (t) => {
  const { keep, list } = open();
  const numbers = Array.from({ length: 10_000 }, (_, index) => index + 1);
  await keep(1n, [{ ...CLIENT, ports: numbers }]);
  t.is((await list(2n))[0]?.ports.length, CLIENT_CONNECTIONS_MAX);
  await keep(
    1n,
    numbers.map((serverPort) => ({ ...CLIENT, serverPort })),
  );
  t.is((await list(2n)).length, CLIENTS_MAX);
});

test('an entry that is no TCP connection is refused', async (t) => {
  const { keep } = open();
  for (const wrong of [
    { address: 'a b' },
    { address: '::1' },
    { serverPort: 0 },
    { ports: [65_536] },
  ])
    await t.throwsAsync(keep(1n, [{ ...CLIENT, ...wrong }]), { message: /not a TCP connection/ });
});
