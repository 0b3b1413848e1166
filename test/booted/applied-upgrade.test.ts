// Tests that `koi-setup apply --package` upgrades a cluster of the last release, without a directory. That cluster has
// a maildir under `files`, which only the new version checks.

import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { VERSION } from '@koi/lib/base/version';
import test from 'ava';
import { MarkedPage } from '../static/man/marked-page.ts';
import { missingForGuests } from './guest-base.ts';
import { guestNames } from './guest-cluster.ts';
import { packRelease } from './other-version.ts';
import { PostgresGuests } from './postgres-guests.ts';
import { LAST_RELEASE, missingRelease } from './released-programs.ts';
import { trialPackage } from './trial-package.ts';
import { DESK, PAIR, Workstation } from './workstation.ts';

const here = skipIfMissing(test.serial, missingForGuests() ?? missingRelease(LAST_RELEASE));
let desk: Workstation;

/** koi cannot mirror a maildir by `files` without a risk, and 0.3.0 did not say so. */
const MAILDIR =
  'mkdir -p /srv/mail/ann/cur /srv/mail/ann/new /srv/mail/ann/tmp && echo hello >/srv/mail/ann/cur/1';

test.after.always('remove', async () => await desk?.guests.close());

here(
  'all hosts are upgraded although the verdict gets worse, and no service restarts',
  async (t) => {
    t.timeout(1_500_000);
    desk = await Workstation.open(trialPackage(), guestNames, ['postgresql', 'rsync']);
    const last = await packRelease(LAST_RELEASE, join(desk.guests.shared, 'last'), '--deb');
    const installOnDesk = (deb: string) =>
      desk.guests.guest(DESK).type(`dpkg --purge koi && apt-get install -y ${deb}`);
    await installOnDesk(last);
    await desk.type(`koi-setup init a b --witness c --package ${last} --times virtual`);
    await desk.type(
      'koi-setup add-service postgresql && koi-setup add-service virtual-ip address=192.0.2.10/32',
    );
    const master = await desk.untilReady();
    await desk.host(master).type(MAILDIR);
    await desk.type('koi-setup add-service files directory=/srv/mail');
    await desk.untilReady();
    await installOnDesk('/home/ops/koi.deb');
    const database = new PostgresGuests(desk.guests);
    const state = async () => [
      await desk.guests.membership(),
      ...(await Promise.all(
        PAIR.map((host) => database.sql(host, 'select pg_postmaster_start_time()')),
      )),
    ];
    const before = await state();
    await desk.type('koi-setup export shop');
    t.log(await desk.type(`${new MarkedPage('operation/upgrading.md').line('upgrade')} --yes`));
    for (const host of guestNames)
      t.true((await desk.host(host).type('koi-admin local')).includes(VERSION));
    t.deepEqual(await state(), before);
    await desk.guests.until('the new check has failed', ({ verdict }) =>
      /maildir/.test(`${verdict?.reasons}`),
    );
    t.is(await desk.type('koi-setup diff shop --package koi.deb'), 'no differences\n');
  },
);
