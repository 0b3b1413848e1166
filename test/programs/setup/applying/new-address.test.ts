// `apply` switches over for a new address only if the description says that it is for the databases.
import test from 'ava';
import { SERVICES } from '../memory/memory-host.ts';
import { Checkout, DATABASE_FILES, describedCluster, HOSTS } from './checkout.ts';

const POSTGRESQL = 'agent: postgresql\nfirst-host: a\npassfile: /etc/koi/pass\n';
const ADDRESS = 'agent: virtual-ip\ninterface: eth0\naddresses: 192.0.2.10/32\n';

for (const [setting, kinds] of [
  ['', ['add-service']],
  ['for-databases: false', ['add-service']],
  ['for-databases: true', ['add-service', 'restart']],
] as const) {
  test(`a new address with ${setting || 'no setting'} takes ${kinds.join(' and ')}`, async (t) => {
    const world = describedCluster();
    for (const name of 'ab')
      world.host(name).disk.store(`${SERVICES}/shop.group/50-sql/koi-service.yaml`, POSTGRESQL);
    const checkout = new Checkout(t, HOSTS, {
      ...DATABASE_FILES,
      'services/shop.group/50-sql/koi-service.yaml': POSTGRESQL,
      'services/shop.group/60-address/koi-service.yaml': ADDRESS + setting,
    });
    const { changes } = await checkout.diff(world);
    t.deepEqual(
      changes.map(({ kind }) => kind),
      [...kinds],
    );
  });
}
