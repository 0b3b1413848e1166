// Tests that the Ansible role makes a cluster of three hosts that only have Debian, an ssh server and each other's
// names.

import { cpSync } from 'node:fs';
import { basename, join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { ROOT } from '../../packaging/bundles.ts';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster, guestNames } from './guest-cluster.ts';
import { fetchPackages } from './guest-packages.ts';
import { trialPackage } from './trial-package.ts';

const here = skipIfMissing(test.serial, missingForGuests());
let cluster: GuestCluster;
let deb = '';

test.before('boot', async (t) => {
  t.timeout(600_000);
  deb = trialPackage();
  cluster = await GuestCluster.open(deb);
});
test.after.always('remove', async () => await cluster?.close());

here('the Ansible role makes a cluster, and changes nothing the second time', async (t) => {
  t.timeout(600_000);
  await fetchPackages(cluster, 'ansible-core');
  cpSync(join(ROOT, 'examples/ansible'), join(cluster.shared, 'ansible'), { recursive: true });
  const guest = cluster.guest('a');
  await guest.type('apt-get install -y --no-install-recommends ansible-core');
  for (const name of ['b', 'c']) {
    await cluster.guest(name).type('apt-get install -y --no-install-recommends python3');
  }
  await guest.type(`printf '[koi]\\na\\nb\\nc\\n' >/root/hosts`);
  const variable = `-e koi_package=/root/${basename(deb)}`;
  const play = `ansible-playbook -i /root/hosts ${variable} ${cluster.shared}/ansible/cluster.yml`;
  const said = await guest.type(play);
  t.regex(said, /a +: ok=\d+ .*failed=0/);
  await cluster.until('all are heard', ({ master, electors, runners }) => {
    return master !== '' && runners.length === 3 && electors.every(({ heard }) => heard);
  });
  const again = await guest.type(play);
  for (const name of guestNames) t.regex(again, new RegExp(`^${name} +: ok=\\d+ +changed=0 `, 'm'));
});
