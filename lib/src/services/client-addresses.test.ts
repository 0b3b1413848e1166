// Tests which addresses of a group its databases listen on.
import test from 'ava';
import { clientAddressesOf } from './client-addresses.ts';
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
    service('ocf', {
      KOI_SET_RESOURCE_AGENT: '/ocf/heartbeat/portblock',
      KOI_SET_PARAMETERS: 'ip=192.0.2.13',
    }),
  ];
  t.deepEqual(clientAddressesOf(entries, 'a'), ['192.0.2.10', '2001:db8::10', '192.0.2.12']);
});

test("a name's address for this host counts only if the name cannot be meant for an application", (t) => {
  t.deepEqual(clientAddressesOf([DATABASE, NAME], 'b'), ['203.0.113.2']);
  t.deepEqual(clientAddressesOf([DATABASE, NAME, service('systemd-unit')], 'b'), []);
});
