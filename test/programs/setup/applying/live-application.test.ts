// `apply` moves no application when it adds an address or a unit.
import { create } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import test from 'ava';
import { requireUnitsOnMasters } from '../../../../services/setup/src/applying/live-units.ts';
import type { Request, Requester } from '../../../../services/setup/src/hosts/host-request.ts';
import { overSsh } from '../../../../services/setup/src/hosts/shell-host.ts';
import { printed } from '../memory/executor-basics.ts';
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

test('a copied unit that runs only on a standby is refused', async (t) => {
  const hosts = ['a', 'b'].map((name) => overSsh(name, name, 'root'));
  const cluster = create(ClusterSchema, { master: 'a', runners: [{ name: 'a' }, { name: 'b' }] });
  const web = { name: 'web', group: '', agent: 'systemd-unit', written: { unit: 'web' } };
  const check = (live: string) => {
    const request = async ({ host }: Request) =>
      printed({
        passwords: {},
        unfinished: [],
        remembered: [],
        ports: [],
        unit: { isActive: live.includes(host.name), isEnabled: true },
      });
    return requireUnitsOnMasters({ request } as Requester, [web], hosts, cluster);
  };
  await t.throwsAsync(check('b'), { message: 'web runs on b, but a is the master' });
  for (const live of ['', 'a', 'ab']) await t.notThrowsAsync(check(live));
});
