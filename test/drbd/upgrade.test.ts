// Upgrades a cluster of the last release under writers, one host at a time.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { VERSION } from '@koi/lib/base/version';
import test from 'ava';
import { packRelease } from '../booted/other-version.ts';
import { LAST_RELEASE, LAST_VERSION, missingRelease } from '../booted/released-programs.ts';
import { PRESENT } from './drbd-cluster.ts';
import { volumeTrials } from './volume-trials.ts';

const place = mkdtempSync(join(tmpdir(), 'koi-release-'));
test.after.always('remove the package', () => rmSync(place, { recursive: true }));

const trial = volumeTrials(
  { makePackage: () => packRelease(LAST_RELEASE, join(place, 'last'), '--deb') },
  missingRelease(LAST_RELEASE),
);

trial('the upgrade touches no volume, and restarts no service', async (t, scene) => {
  const { volume, master, standby } = scene;
  const application = () => master.type('systemctl show -P MainPID dovecot');
  const [before, process] = [master.log.length, await application()];
  t.is(await master.type('koi-admin --version'), `${LAST_VERSION}\n`);
  for (const host of [standby, volume.cluster.c, master]) {
    await host.type(`dpkg -i ${PRESENT} && sync`);
    t.is((await volume.check()).master, master);
  }
  await volume.cluster.until('both runners are new', ({ runners }) =>
    runners.every(({ build }) => build?.version === VERSION),
  );
  t.is(await application(), process);
  t.notRegex(master.log.slice(before), /role\( |conn\( /);
});

trial("the changelog's file gets a running standby a new copy", async (_, { volume, standby }) => {
  const before = standby.log.length;
  await standby.type('touch $(echo /var/lib/koi-drbd/*-*)/stale');
  await volume.cluster.untilTrue('it is copied', () =>
    /SyncTarget/.test(standby.log.slice(before)),
  );
});

trial('the upgraded standby takes over after a power cut', async (_, scene) => {
  await scene.master.cutPower();
  await scene.volume.untilWrites(scene.standby);
});
