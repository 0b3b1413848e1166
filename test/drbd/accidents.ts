// The accidents of a cluster with a mirrored disk. Each one begins while koi is READY, and leaves all hosts running.
import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { MarkedPage } from '../static/man/marked-page.ts';
import { DISK_BYTES, type DiskMachine } from './disk-machine.ts';
import { DEVICE } from './drbd-cluster.ts';
import type { WrittenVolume } from './written-volume.ts';

export const PORT = 7_788;

export interface Scene {
  readonly volume: WrittenVolume;
  readonly master: DiskMachine;
  readonly standby: DiskMachine;
}

/** Takes a snapshot of a host's data disk. Returns a function that sets the disk back while the host is off. */
export function snapshot(host: DiskMachine): () => void {
  // cp skips the holes, so the pause is too short for DRBD to notice.
  const copy = (from: string, to: string) => void execFileSync('cp', [from, to]);
  const resume = host.pause();
  copy(host.dataDisk, `${host.dataDisk}.old`);
  resume();
  return () => copy(`${host.dataDisk}.old`, host.dataDisk);
}

export async function cutPower(...hosts: readonly DiskMachine[]): Promise<void> {
  await Promise.all(hosts.map((host) => host.cutPower()));
}

async function losePower({ volume }: Scene, lost: DiskMachine, survivor: DiskMachine) {
  await lost.cutPower();
  await volume.untilWrites(survivor);
  await lost.boot();
}

async function loseDisk({ volume }: Scene, lost: DiskMachine, survivor: DiskMachine) {
  await lost.mapDisk('error');
  await volume.untilAlone(survivor);
  await volume.untilWrites(survivor);
  await volume.untilVerdict(/cannot be read .*repair the disk/);
  await lost.mapDisk();
}

async function hangDisk({ volume }: Scene, hung: DiskMachine, survivor: DiskMachine) {
  await hung.hangDisk();
  try {
    await volume.untilAlone(survivor);
    await volume.untilWrites(survivor);
  } finally {
    await hung.mapDisk();
  }
}

/** The second disk fails as soon as its host has noticed the first failure. Follows koi's advice, if it has any. */
async function loseBothDisks({ volume, master }: Scene, first: DiskMachine, second: DiskMachine) {
  // Dovecot confirms a mail even if the sync of its index has failed, and then gives its UID to the next one too.
  await master.type('touch /run/no-mail && sleep 2');
  const failing = second.type(`dmsetup load data --table "0 $(cat /etc/data-sectors) error"
    for n in $(seq 600); do grep -q 'ds:UpToDate/UpToDate' /proc/drbd || break; sleep 0.05; done
    sleep 0.2; dmsetup resume --noudevsync --nolockfs data`);
  try {
    await Promise.all([first.mapDisk('error'), failing]);
    await sleep(8_000);
  } finally {
    await master.type('rm /run/no-mail');
    await Promise.all([first.mapDisk(), second.mapDisk()]);
  }
  const newer = `The copy on ${second.name} is the newest`;
  const said = await volume.untilVerdict(new RegExp(`READY|${newer}`));
  if (said.includes(newer))
    await volume.cluster.c.type('koi-admin promote --accept-loss --yes --wait');
}

/** Even a read-only mount replays the journal. */
export const LOOK_AT_DEVICE = `mount -t ext4 -o ro ${DEVICE} /mnt && umount /mnt`;

/** Types the guide's commands, in which a is the master. The exit code 1 says that e2fsck has corrected something. */
export async function checkFileSystem({ volume, master, standby }: Scene): Promise<void> {
  const { c } = volume.cluster;
  for (const { host, line } of new MarkedPage('guides/drbd.md').lines('check')) {
    if (host === 'a') await master.type(`${line.replace('/dev/vg0/app', DEVICE)} -y || [ $? = 1 ]`);
    else
      await c.type(
        line.replace(/ [ab] /, (name) => ` ${(name === ' a ' ? master : standby).name} `),
      );
  }
  await c.type(`koi-admin start ${standby.name} --no-wait`);
}

/** Keeps koi-runner from starting with the next boot, so that the test can use the device first. */
async function crashAndTouch({ volume }: Scene, lost: DiskMachine, survivor: DiskMachine) {
  await lost.type('systemctl disable --no-reload koi-runner && sync');
  await lost.cutPower();
  await volume.untilWrites(survivor);
  await lost.boot();
  await lost.type(`${LOOK_AT_DEVICE} && systemctl enable --now koi-runner`);
}

export const ACCIDENTS = {
  'a switchover': async ({ volume, standby }) => {
    await volume.cluster.c.type(`koi-admin promote ${standby.name} --wait`);
  },
  'a power cut of the master': (scene) => losePower(scene, scene.master, scene.standby),
  'a power cut of the standby': (scene) => losePower(scene, scene.standby, scene.master),
  'a power cut of both hosts': async ({ master, standby }) => {
    await cutPower(master, standby);
    await Promise.all([master.boot(), standby.boot()]);
  },
  "a cut in the master's cable": async ({ volume, master, standby }) => {
    volume.cluster.network.unplug(master.name);
    await volume.untilWrites(standby);
    volume.cluster.network.plug(master.name);
  },
  'a pause of the master': async ({ volume, master, standby }) => {
    const resume = master.pause();
    await volume.untilWrites(standby);
    resume();
  },
  'an outage of the switch': async ({ volume }) => {
    const end = volume.cluster.network.stopSwitch();
    await sleep(10_000);
    end();
  },
  "a firewall that blocks DRBD's port": async ({ volume, master }) => {
    volume.cluster.network.dropPort(PORT);
    await volume.untilAlone(master);
    await volume.untilWrites(master);
    volume.cluster.network.passAll();
  },
  "a failure of the standby's disk": (scene) => loseDisk(scene, scene.standby, scene.master),
  "a failure of the master's disk": (scene) => loseDisk(scene, scene.master, scene.standby),
  "a failure of the standby's disk, and then of the master's": (scene) =>
    loseBothDisks(scene, scene.standby, scene.master),
  "a failure of the master's disk, and then of the standby's": (scene) =>
    loseBothDisks(scene, scene.master, scene.standby),
  'a hung disk on the master': (scene) => hangDisk(scene, scene.master, scene.standby),
  'a hung disk on the standby': (scene) => hangDisk(scene, scene.standby, scene.master),
  'a power cut while nobody is master': async ({ volume, master, standby }) => {
    await volume.cluster.c.type('koi-admin demote --wait');
    await cutPower(master, standby);
    await Promise.all([master.boot(), standby.boot()]);
    await volume.cluster.c.type('koi-admin elect --no-wait');
  },
  'disks that grow while their hosts are off': async ({ volume, master, standby }) => {
    await Promise.all([master.enlargeDisk(DISK_BYTES / 4), standby.enlargeDisk(DISK_BYTES / 4)]);
    await standby.shutDown();
    await volume.untilWrites(master);
    await master.shutDown();
    await Promise.all([master.boot(), standby.boot()]);
    await volume.untilGrown();
  },
  "a mount of the stopped standby's device": async ({ volume, standby }) => {
    await volume.cluster.c.type(`koi-admin stop ${standby.name} --wait`);
    await standby.type(LOOK_AT_DEVICE);
    await volume.cluster.c.type(`koi-admin start ${standby.name} --no-wait`);
  },
  "a mount of the crashed standby's device": (scene) =>
    crashAndTouch(scene, scene.standby, scene.master),
  "a check of the stopped master's file system": checkFileSystem,
  "a new host name, and a firewall that blocks DRBD's port": async ({
    volume,
    master,
    standby,
  }) => {
    const { c, network } = volume.cluster;
    await Promise.all(
      [master, standby].map((host) => host.type(`hostname ${host.name}.$RANDOM.example.org`)),
    );
    // In maintenance, only the handler can end the pause.
    await c.type('koi-admin maintenance on --wait');
    network.dropPort(PORT);
    await volume.untilAlone(master);
    await volume.untilWrites(master);
    network.passAll();
    await c.type('koi-admin maintenance off');
  },
} satisfies Record<string, (scene: Scene) => Promise<void>>;
