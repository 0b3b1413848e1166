// Tests the ordinary days of a mirrored volume: its creation, maintenance, a reboot, a larger volume, a new disk,
// and an accepted loss.
import { truncateSync } from 'node:fs';
import { checkFileSystem, PORT } from './accidents.ts';
import { DISK_BYTES, DISK_FILE_BYTES } from './disk-machine.ts';
import { DEVICE } from './drbd-cluster.ts';
import { volumeTrials } from './volume-trials.ts';
import { DIRECTORY } from './written-volume.ts';

const trial = volumeTrials();

trial(
  'V9: the original stays, and nobody can write into the empty mount point',
  async (t, scene) => {
    const { master, standby } = scene;
    await master.type(`test -s ${DIRECTORY}.before-koi/rows.db`);
    t.regex((await standby.attempt(`touch ${DIRECTORY}/new`)).err, /Operation not permitted/);
  },
);

trial('V11: a standby on which the owner has another number is not ready', async (t, scene) => {
  const { volume, standby } = scene;
  await standby.type('usermod -u 808 mail');
  const said = await volume.untilVerdict(/BLOCKED.*the user mail has the ID 8\b/s);
  t.log(said);
  await standby.type(/`(usermod [^`]+)`/.exec(said)?.[1] ?? 'false');
});

trial('V11: a host with another number still says so when it is master', async (t, scene) => {
  const { volume, standby } = scene;
  const { c } = volume.cluster;
  await standby.type(`useradd --system --uid 909 spare`);
  await scene.master.type(
    `useradd --system --uid 908 spare && install -o spare /dev/null ${DIRECTORY}/spare`,
  );
  await volume.untilVerdict(/BLOCKED.*the user spare has the ID 908/s);
  await c.type(`koi-admin promote ${standby.name} --force --wait`);
  const said = await volume.untilVerdict(/the application cannot use its files/);
  t.notRegex(said, /usermod -u 909/);
  await standby.type('usermod -u 908 spare');
});

trial(
  "an error in the file system is reported, and the guide's steps repair it",
  async (t, scene) => {
    const { volume, master } = scene;
    await master.type('echo test >/sys/fs/ext4/drbd0/trigger_fs_error');
    await volume.untilVerdict(/Check the file system/);
    const { master: serving, standby } = await volume.cluster.untilReady();
    await volume.untilVerdict(/ext4 has found errors/);
    await checkFileSystem({ volume, master: serving, standby });
    await volume.check();
    t.notRegex(await volume.cluster.c.type('koi-admin get-cluster'), /ext4 has found errors/);
  },
);

trial("a volume is still handed over after koi's files in /run were removed", async (_, scene) => {
  const { volume, master, standby } = scene;
  for (const host of [standby, master]) {
    await host.type('rm -rf /run/koi-drbd /run/koi/* /run/koi-*-drbd*');
    await volume.cluster.untilTrue('the notes are back', async () => {
      return (await host.attempt('test -s /run/koi-drbd/0/resource.conf')).code === 0;
    });
    await volume.check();
  }
  await volume.cluster.c.type(`koi-admin promote ${standby.name} --wait`);
  await master.type(`! mountpoint -q ${DIRECTORY}`);
});

trial('a new port needs no restart, and counts from the next connection', async (t, scene) => {
  const { volume, master, standby } = scene;
  const { c, network } = volume.cluster;
  const change = `sed -i 's/^port:.*/port: 7790/' /etc/koi/services/*drbd/koi-service.yaml && sync`;
  await Promise.all([master, standby].map((host) => host.type(change)));
  await c.type('koi-admin reconfigure');
  network.dropPort(PORT);
  await volume.untilAlone(master);
  await volume.check();
  t.notRegex(await c.type('koi-admin get-cluster'), /restart/);
});

trial('D16: writes go on if the standby dies in maintenance', async (t, scene) => {
  const { volume, master, standby } = scene;
  const { c, network } = volume.cluster;
  await c.type('koi-admin maintenance on');
  network.unplug(standby.name);
  try {
    await volume.untilAlone(master);
    await volume.untilWrites(master);
    t.regex(await c.type('koi-admin events'), /drbd: no standby is in sync/);
  } finally {
    network.plug(standby.name);
    await c.type('koi-admin maintenance off');
  }
});

trial(
  'a reboot of the standby copies only what has changed, and compares nothing',
  async (t, scene) => {
    const { volume, master, standby } = scene;
    await standby.shutDown();
    await volume.untilWrites(master);
    const before = standby.log.length;
    await standby.boot();
    await volume.check();
    const log = standby.log.slice(before);
    t.true(1_024 * Number(/will sync (\d+) KB/.exec(log)?.[1]) < DISK_BYTES / 10, log);
    t.notRegex(log, /Online Verify/i);
  },
);

trial('V7: a backup that has frozen the volume holds up no switchover', async (_, scene) => {
  await scene.master.type(`fsfreeze -f ${DIRECTORY}`);
  await scene.volume.cluster.c.type(`koi-admin promote ${scene.standby.name} --wait`);
});

trial('a reboot of the master hands the volume over', async (_, { volume, master, standby }) => {
  await master.shutDown();
  await volume.untilWrites(standby);
  await master.boot();
});

trial(
  'an upgrade of koi and the death of its agent touch no volume',
  async (t, { volume, master }) => {
    const before = master.log.length;
    await master.type('dpkg -i koi.deb');
    await volume.check();
    await master.type('kill -KILL $(cut -d" " -f1 /run/koi/tell/drbd/agent/process)');
    await volume.untilWrites(master);
    t.is((await volume.check()).master, master);
    t.notRegex(master.log.slice(before), /role\( |conn\( /);
  },
);

trial(
  'the volume grows with its devices, also if one grows while its host is off',
  async (t, scene) => {
    const { volume, master, standby } = scene;
    const size = async () =>
      Number(await master.type(`df -B1 --output=size ${DIRECTORY} | tail -1`));
    const before = await size();
    await Promise.all([master, standby].map((host) => host.enlargeDisk()));
    // New blocks seldom have the same contents on both hosts.
    await standby.type(
      `echo old | dd of=/dev/ubdb bs=1M seek=${(1.5 * DISK_BYTES) / 2 ** 20} conv=fsync`,
    );
    await standby.shutDown();
    await master.mapDisk();
    await standby.boot();
    await volume.cluster.untilTrue(
      'the file system has grown',
      async () => (await size()) > 1.3 * before,
    );
    t.true((await size()) > DISK_BYTES);
  },
);

trial('V8: a new disk is left alone until the same command labels it', async (t, scene) => {
  const { volume, standby } = scene;
  await standby.cutPower();
  for (const bytes of [0, DISK_FILE_BYTES]) truncateSync(standby.dataDisk, bytes);
  await standby.boot();
  await volume.untilVerdict(/has no usable DRBD metadata/);
  await standby.type(`cmp -n ${DISK_BYTES} ${DEVICE} /dev/zero`);
  t.log(await volume.add());
});

trial(
  'D7: a stale standby waits, and after an accepted loss the old master follows',
  async (t, scene) => {
    const { volume, master, standby } = scene;
    const before = volume.confirmedBy(master).length;
    await standby.cutPower();
    await volume.untilAlone(master);
    await volume.untilWrites(master);
    await master.cutPower();
    await standby.boot();
    await volume.untilVerdict(new RegExp(`drbd is waiting for ${master.name}`));
    await volume.untilVerdict(new RegExp(`${standby.name}  standby`));
    await volume.cluster.c.type(`koi-admin promote ${standby.name} --accept-loss --yes --wait`);
    volume.giveUp(volume.confirmedBy(master).slice(before));
    await volume.untilWrites(standby);
    await master.boot();
    await volume.check();
    t.regex(
      master.log,
      /it has writes that the master does not have, and these are now being discarded/,
    );
  },
);
