// Tests which addresses of a group its databases listen on.
import test from 'ava';
import { clientAddressesOf, serverPortsOf, virtualAddressesOf } from './client-addresses.ts';
import type { FolderEntry } from './service-place.ts';

function service(
  agent: string,
  variables: Record<string, string> = {},
): Pick<FolderEntry, 'place'> {
  const settings = { agent: `/usr/share/koi/agents/${agent}`, variables, shared: [] };
  return { place: { kind: 'directory', directory: '/', settings } };
}

const DATABASE = service('mariadb', { KOI_SET_PORT: '3306' });
const NAME = service('dns', { KOI_SET_ADDRESSES: 'a=203.0.113.1\nb=203.0.113.2' });

test('the virtual addresses count, unless they are meant for a foreign listener', (t) => {
  const entries = [
    service('virtual-ip', { KOI_SET_ADDRESSES: '192.0.2.10/32\n2001:db8::10/128\nfe80::10/64' }),
    service('virtual-ip', { KOI_SET_ADDRESSES: '192.0.2.11/32', KOI_SET_FOREIGN_LISTENER: 'yes' }),
    service('ocf', {
      KOI_SET_RESOURCE_AGENT: '/ocf/heartbeat/IPaddr2',
      KOI_SET_PARAMETERS: 'nic=eth0\nip=192.0.2.12',
    }),
  ];
  t.deepEqual(clientAddressesOf(entries, 'a'), ['192.0.2.10', '2001:db8::10', '192.0.2.12']);
  const blocker = service('ocf', {
    KOI_SET_RESOURCE_AGENT: '/ocf/heartbeat/portblock',
    KOI_SET_PARAMETERS: 'ip=192.0.2.13',
  });
  t.deepEqual(virtualAddressesOf([...entries, blocker]), [
    '192.0.2.10',
    '2001:db8::10',
    '192.0.2.11',
    '192.0.2.12',
  ]);
});

/** The other service in a group with a database, `for-databases`, whether the database listens, and whether it must. */
const GROUPS = [
  ['redis', '', true, true],
  ['redis', 'no', false, false],
  ['pgbouncer', '', true, false],
  ['systemd-timer', '', true, false],
  ['systemd-unit', '', false, false],
  ['systemd-unit', 'yes', true, true],
  ['command', '', false, false],
  ['ocf', '', false, false],
  ['files', '', false, false],
  ['drbd', '', false, false],
  ['my-own-agent', '', false, false],
] as const;

for (const [agent, forDatabases, listens, must] of GROUPS) {
  const setting = `for-databases ${forDatabases || 'unset'}`;
  test(`next to ${agent}, with ${setting}, an address is ${listens ? '' : 'not '}the database's`, (t) => {
    const variables = { KOI_SET_ADDRESSES: '192.0.2.10/32', KOI_SET_FOR_DATABASES: forDatabases };
    const entries = [DATABASE, service('virtual-ip', variables), service(agent)];
    t.deepEqual(clientAddressesOf(entries, 'a'), listens ? ['192.0.2.10'] : []);
    t.is(serverPortsOf(entries, { agent: '', variables, shared: [] }).includes('3306'), must);
  });
}

test('a service that is a single executable counts as an application', (t) => {
  const address = service('virtual-ip', { KOI_SET_ADDRESSES: '192.0.2.10/32' });
  const web = { place: { kind: 'executable', file: '/web' } } as const;
  t.deepEqual(clientAddressesOf([DATABASE, address, web], 'a'), []);
});

test("a name's address for this host counts only if the name cannot be meant for an application", (t) => {
  t.deepEqual(clientAddressesOf([DATABASE, NAME], 'b'), ['203.0.113.2']);
  t.deepEqual(clientAddressesOf([DATABASE, NAME, service('systemd-unit')], 'b'), []);
});
