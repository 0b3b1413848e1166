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
umask 002
printf '[koi]\\na\\nb\\n[koi_witnesses]\\nc\\n' >hosts
mkdir -p group_vars services/50-job
echo 'koi_timing: { ${PATIENT_TIMES} }' >group_vars/all.yml
echo "koi_services: $PWD/services" >>group_vars/all.yml
printf 'agent: command\\ncommand: [/usr/bin/sleep, infinity]\\n' >services/50-job/koi-service.yaml`;

/** The hosts that a play reports as changed. */
const changedIn = (said: string) =>
  guestNames
    .filter((name) => new RegExp(`^${name} +: ok=\\d+ +changed=[1-9]`, 'm').test(said))
    .join('');

test.before('boot', async (t) => {
  t.timeout(600_000);
  desk = await Workstation.open(trialPackage(), guestNames, ['ansible-core']);
  await desk.guests.guest(DESK).type('apt-get install -y --no-install-recommends ansible-core');
});
test.after.always('remove', async () => await desk?.guests.close());

const play = new MarkedPage('guides/cluster-in-git.md').line('ansible');

here('the Ansible role makes a cluster, and changes nothing the second time', async (t) => {
  t.timeout(600_000);
  await desk.type(INVENTORY);
  t.is(changedIn(await desk.type(`${play} --check`)), 'abc');
  t.is(await desk.host('a').type('ls /etc/koi 2>/dev/null || true'), '');
  t.is(changedIn(await desk.type(`${play} --become`)), 'abc');
  await desk.untilReady();
  t.like(await desk.guests.membership(), { electors: 'abc', runners: 'ab' });
  t.regex(await desk.type('koi-setup status'), /job +promoted/);
  t.regex(await desk.host('c').type('cat /etc/koi/koi.yaml'), /^timing: patient/m);
  t.is(changedIn(await desk.type(play)), '');
});

here(
  'the role shows and repairs drift, and leaves the other settings and the CA alone',
  async (t) => {
    t.timeout(600_000);
    const master = await desk.untilReady();
    await desk.host('a').type(`rm -r /etc/koi/pki && echo 'preempt: no' >>/etc/koi/koi.yaml`);
    await desk.host('b').type(`echo '# by hand' >>/etc/koi/services/50-job/koi-service.yaml`);
    const checked = await desk.type(`${play} --check --diff`);
    t.is(changedIn(checked), 'b');
    t.regex(checked, /-# by hand/);
    t.is(changedIn(await desk.type(play)), 'b');
    t.is(changedIn(await desk.type(play)), '');
    t.is(
      await desk.host('a').type('grep ^preempt /etc/koi/koi.yaml; test ! -e /etc/koi/pki'),
      'preempt: no\n',
    );
    t.is(await desk.untilReady(), master);
  },
);
