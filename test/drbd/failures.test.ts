// Tests a mirrored volume under writers when several things go wrong at once, or a disk is not what it was.
import { setTimeout as sleep } from 'node:timers/promises';
import { cutPower, PORT, snapshot } from './accidents.ts';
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
