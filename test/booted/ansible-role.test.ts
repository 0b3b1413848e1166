// Tests that the package's Ansible role makes a cluster of two hosts and a witness, with times and a service.

import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { MarkedPage } from '../static/man/marked-page.ts';
import { missingForGuests } from './guest-base.ts';
import { guestNames, PATIENT_TIMES } from './guest-cluster.ts';
import { trialPackage } from './trial-package.ts';
import { DESK, Workstation } from './workstation.ts';

const here = skipIfMissing(test.serial, missingForGuests());
let desk: Workstation;

const INVENTORY = `set -e
printf '[koi]\\na\\nb\\n[koi_witnesses]\\nc\\n' >hosts
mkdir -p group_vars services/50-job
echo 'koi_timing: { ${PATIENT_TIMES} }' >group_vars/all.yml
echo "koi_services: $PWD/services" >>group_vars/all.yml
printf 'agent: command\\ncommand: [/usr/bin/sleep, infinity]\\n' >services/50-job/koi-service.yaml`;

test.before('boot', async (t) => {
  t.timeout(600_000);
  desk = await Workstation.open(trialPackage(), guestNames, ['ansible-core']);
  await desk.guests.typeEverywhere(({ name }) => {
    return `apt-get install -y --no-install-recommends ${name === DESK ? 'ansible-core' : 'python3'}`;
  });
});
test.after.always('remove', async () => await desk?.guests.close());

here('the Ansible role makes a cluster, and changes nothing the second time', async (t) => {
  t.timeout(600_000);
  const play = new MarkedPage('guides/install.md').line('ansible');
  await desk.type(INVENTORY);
  t.regex(await desk.type(`${play} --check`), /^a +: ok=\d+ +changed=1 /m);
  await desk.type(play);
  const master = await desk.untilReady();
  t.like(await desk.guests.membership(), { electors: 'abc', runners: 'ab' });
  t.regex(await desk.type('koi-setup status --via a --user ops'), /job +promoted/);
  t.regex(await desk.host('c').type('cat /etc/koi/koi.yaml'), /^timing: .*preset.*patient/m);
  const again = await desk.type(play);
  for (const name of guestNames) t.regex(again, new RegExp(`^${name} +: ok=\\d+ +changed=0 `, 'm'));
  await desk.guests.guest('b').type('rm /var/cache/koi.deb');
  t.regex(await desk.type(`${play} --check`), /^b +: ok=\d+ +changed=1 /m);
  t.is(await desk.untilReady(), master);
});
