// The accidents of a cluster with a mirrored disk. Each one begins while koi is READY, and leaves all hosts running.
import { copyFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { DiskMachine } from './disk-machine.ts';
import type { WrittenVolume } from './written-volume.ts';

export const PORT = 7_788;

export interface Scene {
  readonly volume: WrittenVolume;
  readonly master: DiskMachine;
  readonly standby: DiskMachine;
}

/** Takes a snapshot of a host's data disk. Returns a function that sets the disk back while the host is off. */
export function snapshot(host: DiskMachine): () => void {
  const resume = host.pause();
  copyFileSync(host.dataDisk, `${host.dataDisk}.old`);
  resume();
  return () => copyFileSync(`${host.dataDisk}.old`, host.dataDisk);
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
  await lost.mapDisk();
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
} satisfies Record<string, (scene: Scene) => Promise<void>>;
