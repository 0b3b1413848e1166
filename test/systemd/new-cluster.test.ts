// Tests that `koi-admin init` and the Ansible role each make a cluster of three hosts that only have Debian, an
// ssh server and each other's names.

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

here('koi-admin init prints its lines, then does them, and does nothing twice', async (t) => {
  t.timeout(300_000);
  const guest = cluster.guest('a');
  // As on a machine with a copy of the repository.
  const admin = `${process.execPath} ${join(ROOT, 'services/admin-cli/dist/koi-admin.js')}`;
  const init = `${admin} init a b c --package /root/${basename(deb)}`;
  const lines = await guest.type(`${init} --dry-run`);
  t.regex(lines, /^# installs koi_\S+ on a\nssh root@a '.*apt-get install -y .*' <\/root\/koi_/m);
  t.is(await guest.type('ls /usr/lib/koi 2>/dev/null || true'), '', 'nothing was done');
  const said = await guest.type(init);
  for (const name of guestNames) t.regex(said, new RegExp(`^starts koi on ${name}$`, 'm'));
  t.regex(said, /\ncluster koi, revision \d+, as a sees it\nleader: a /);
  await cluster.addServices();
  const before = await cluster.untilSettled();
  await guest.type(init);
  const after = await cluster.untilSettled();
  t.deepEqual([after.master, after.epoch, after.term], [before.master, before.epoch, before.term]);
  const { code, err } = await guest.attempt(`${admin} init a b nowhere`);
  t.is(code, 1);
  t.regex(
    err,
    /this step has failed: checks that koi is installed on nowhere\n.*the command was: ssh root@nowhere /,
  );
});

here('the Ansible role does the same', async (t) => {
  t.timeout(600_000);
  for (const { name } of cluster.others()) {
    await cluster.guest(name).type('apt-get purge -y koi');
  }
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
