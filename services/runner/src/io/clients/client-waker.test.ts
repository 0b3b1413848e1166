// Tests with real connections how soon a master tells the electors of a new client.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { until } from '@koi/lib/base/until.fixture';
import { reportOf, serviceReportOf } from '@koi/lib/protocol/report.fixture';
import type { FolderEntry } from '@koi/lib/services/service-place';
import test from 'ava';
import type { Listing } from './client-keeper.ts';
import { ClientWaker } from './client-waker.ts';

const ADDRESS = '127.0.0.20';
const SERVICE: FolderEntry = {
  name: 'address',
  priority: undefined,
  disabled: false,
  fingerprint: '',
  place: {
    kind: 'directory',
    directory: 'address',
    settings: { agent: 'virtual-ip', shared: [], variables: { KOI_SET_ADDRESSES: `${ADDRESS}/8` } },
  },
};
const REPORT = reportOf(1, {
  epoch: 1,
  services: [serviceReportOf(SERVICE.name, { state: 'promoted' })],
});

test('a reading that a busy host has held up does not put off the next one', async (t) => {
  const server = createServer().listen(0, ADDRESS);
  t.teardown(() => server.close());
  await once(server, 'listening');
  const kept: Listing[] = [];
  const keeper = {
    keep: async (listing: Listing) => void kept.push(listing),
    listBefore: async () => [],
    close() {},
  };
  let now = 0;
  const waker = new ClientWaker([keeper], { now: () => now }, { info: t.log, warn: t.log });
  waker.place([SERVICE]);
  waker.onReport(REPORT);
  now += 60_000;
  await until(() => kept.length === 1, { what: 'the first list is sent' });

  const { port } = server.address() as AddressInfo;
  const socket = connect({ host: ADDRESS, port, localAddress: '127.0.0.21' });
  t.teardown(() => socket.destroy());
  await Promise.all([once(socket, 'connect'), once(server, 'connection')]);
  waker.onReport(REPORT);
  await until(() => kept.length === 2, { what: 'the second list is sent' });
  t.deepEqual(
    kept.map(({ clients }) => clients.flatMap(({ ports }) => ports)),
    [[], [socket.localPort]],
  );
});
