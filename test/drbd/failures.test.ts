// Tests a mirrored volume under writers when several things go wrong at once, or a disk is not what it was.
import { setTimeout as sleep } from 'node:timers/promises';
import { cutPower, LOOK_AT_DEVICE, PORT, snapshot } from './accidents.ts';
import { volumeTrials } from './volume-trials.ts';
import { DIRECTORY } from './written-volume.ts';

const trial = volumeTrials();

trial('a switchover over a link that has just been cut is given up', async (t, scene) => {
  const { volume, master, standby } = scene;
  const { c, network } = volume.cluster;
  for (const force of ['', '--force']) {
    await volume.check();
    network.dropPort(PORT);
    const { code, out, err } = await c.attempt(`koi-admin promote ${standby.name} --wait ${force}`);
    t.not(code, 0, `${out}${err}`);
    await volume.untilAlone(master);
    await volume.untilWrites(master);
    network.passAll();
  }
});

trial('V7: a busy mount holds up no switchover', async (t, scene) => {
  const { volume, master, standby } = scene;
  const { cluster } = volume;
  await master.type(`cd ${DIRECTORY} && (setsid sleep 600 >/dev/null 2>&1 &) &&
    truncate -s 1M image && losetup /dev/loop0 image`);
  await cluster.c.type(`koi-admin promote ${standby.name} --wait`);
  await volume.untilWrites(standby);
  const late = await master.attempt('echo late | dd of=/dev/loop0 conv=fsync');
  t.not(late.code, 0, 'the user in the kernel can confirm nothing');
  await volume.untilVerdict(/something is still holding \/dev\/drbd0/);
  await master.type('losetup -d /dev/loop0');
});

trial('V7: a frozen volume is cut off without fuser, and confirms nothing', async (t, scene) => {
  const { volume, master, standby } = scene;
  const { network } = volume.cluster;
  const write = `dd if=/dev/zero of=${DIRECTORY}/direct bs=4k count=1 oflag=direct,dsync conv=notrunc`;
  // The real one hangs like this if a user of the volume is stuck in a page fault.
  await master.type(`echo 'exec sleep 30' | install /dev/stdin /usr/local/bin/fuser && ${write}`);
  network.unplug(master.name);
  t.not((await master.attempt(write)).code, 0);
  await volume.untilWrites(standby);
  await master.type('! grep " s[-a-z]*$" /proc/drbd && rm /usr/local/bin/fuser');
});

trial('V5: a disk that was set back to a snapshot is copied anew', async (t, scene) => {
  const { volume, master, standby } = scene;
  const setBack = snapshot(standby);
  await sleep(8_000);
  await standby.cutPower();
  setBack();
  await volume.untilWrites(master);
  const before = standby.log.length;
  await standby.boot();
  await volume.check();
  t.regex(standby.log.slice(before), /one of the disks was rolled back/);
});

trial('V6: a snapshot from the last moment is found before READY', async (t, scene) => {
  const { volume, master, standby } = scene;
  // Maintenance stops the stamp, so this snapshot has the last one.
  await volume.cluster.c.type('koi-admin maintenance on');
  const setBack = snapshot(standby);
  await master.type(`dd if=/dev/urandom of=${DIRECTORY}/late bs=1M count=1 conv=fsync`);
  await standby.cutPower();
  setBack();
  await volume.cluster.c.type('koi-admin maintenance off');
  const before = master.log.length;
  await standby.boot();
  await volume.check();
  t.regex(master.log.slice(before), /differs from this one, so it will be copied again/);
});

trial('V10: a disk that was set back does not take over', async (t, scene) => {
  const { volume, master, standby } = scene;
  const setBack = snapshot(standby);
  await sleep(8_000);
  await cutPower(master, standby);
  setBack();
  await standby.boot();
  t.regex(await volume.untilVerdict(/crashed while it was the standby/), /master: nobody/);
  await master.boot();
});

trial('V3: a standby whose disk has failed does not take over', async (t, scene) => {
  const { volume, master, standby } = scene;
  await standby.mapDisk('error');
  await standby.type(
    'for n in $(seq 200); do ! ls /var/lib/koi-drbd/*/stale || exit 0; sleep 0.05; done; false',
  );
  await standby.type('sync');
  await cutPower(master, standby);
  await standby.boot();
  t.truthy(await volume.untilVerdict(new RegExp(`drbd is waiting for ${master.name}`)));
  await master.boot();
});

trial('V10: after a power cut of both hosts, the master can continue alone', async (_, scene) => {
  const { volume, master, standby } = scene;
  await cutPower(master, standby);
  await master.boot();
  await volume.untilWrites(master);
  await standby.boot();
});

trial('V10: the standby waits for it, until a loss is accepted', async (t, scene) => {
  const { volume, master, standby } = scene;
  await cutPower(master, standby);
  await standby.boot();
  const accepting = `koi-admin promote ${standby.name} --accept-loss`;
  const said = await volume.untilVerdict(new RegExp(`drbd is waiting for ${master.name}:`));
  t.regex(said, new RegExp(`crashed while it was the standby.*${accepting}`));
  await volume.untilVerdict(new RegExp(`${standby.name}  standby`));
  await volume.cluster.c.type('koi-admin promote --accept-loss --yes --wait');
  await volume.untilWrites(standby);
  await master.boot();
});

trial(
  'V6: a standby that has crashed does not take over during the comparison',
  async (t, scene) => {
    const { volume, master, standby } = scene;
    await standby.type('systemctl disable --no-reload koi-runner && sync');
    await standby.cutPower();
    await volume.untilWrites(master);
    await standby.boot();
    // The comparison never begins, so the master is lost before it has ended.
    await standby.type(`${LOOK_AT_DEVICE}
    printf '#!/bin/sh\\n[ $1 != verify ] && exec /usr/sbin/drbdsetup "$@"' |
      install /dev/stdin /usr/local/sbin/drbdsetup
    systemctl enable --now koi-runner`);
    await volume.cluster.until('both hosts are in sync', ({ replicated }) =>
      replicated.some(({ inSync }) => inSync.length === 2),
    );
    await master.cutPower();
    t.regex(await volume.untilVerdict(/has not been compared with the master's/), /master: nobody/);
    await standby.type('rm /usr/local/sbin/drbdsetup');
    await master.boot();
  },
);

trial('V3: if both disks fail at once, an administrator chooses', async (t, scene) => {
  const { volume, master } = scene;
  const { pair, c } = volume.cluster;
  // Nothing is written between the two failures, so the accepted loss is none.
  await c.type('koi-admin maintenance on --wait');
  await master.type(`fsfreeze -f ${DIRECTORY}`);
  await Promise.all(pair.map((host) => host.mapDisk('error')));
  await master.attempt(`fsfreeze -u ${DIRECTORY}`);
  await c.type('koi-admin maintenance off');
  await sleep(8_000);
  await Promise.all(pair.map((host) => host.mapDisk()));
  t.regex(await volume.untilVerdict(/copies are equally new/), /its disk failed at .* UTC/);
  await c.type('koi-admin promote --accept-loss --yes --wait');
});

trial('V13: a standby that loses its master during growth can take over', async (t, scene) => {
  const { volume, master, standby } = scene;
  const before = volume.confirmedBy(master).length;
  await Promise.all([master, standby].map((host) => host.enlargeDisk()));
  await standby.type('drbdsetup disk-options 0 --c-min-rate=250k --c-max-rate=250k');
  await Promise.all([master, standby].map((host) => host.mapDisk()));
  await standby.type(
    'for n in $(seq 300); do ! grep -q SyncTarget /proc/drbd || exit 0; sleep 0.2; done; false',
  );
  await master.cutPower();
  t.regex(await volume.untilVerdict(/while the volume was growing/), /master: nobody/);
  await volume.cluster.c.type(`koi-admin promote ${standby.name} --accept-loss --yes --wait`);
  t.true(volume.confirmedBy(master).length > before);
  await standby.type('drbdsetup disk-options 0 --c-min-rate=10M --c-max-rate=1000M');
  await volume.untilWrites(standby);
  await master.boot();
});
