// The accidents that strike the hosts of the agent `files`, and what each may cost.
import { existsSync, renameSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import type { AccidentTrial } from './accident-trial.ts';
import type { Name } from './application.ts';
import type { Cost } from './ledger.ts';

export interface Round {
  readonly trial: AccidentTrial;
  /** It makes the names of the round's files unique. */
  readonly number: number;
  readonly master: string;
  readonly standby: string;
  /** A random number from 0 to 1. */
  readonly chance: number;
}

export interface Accident {
  readonly cost: Cost;
  /** Whether another host may be master afterwards. */
  readonly movesMaster?: true;
  /** The hosts that it stops are started afterwards. */
  strike(round: Round): unknown;
}

const MB = 2 ** 20;

/** Long enough for the writer to change files that a standby has. */
const OUTAGE: Duration = 1_000;

/** Long enough for an election, and for the old lease to end. */
const HEAD_START: Duration = 4_000;

const hostOf = ({ trial }: Round, name: string) => trial.files.cluster.host(name);

function untilReplaced({ trial, master }: Round): Promise<unknown> {
  const { cluster } = trial.files;
  return cluster.until(`${master} is replaced`, (view) => ![master, ''].includes(view.master));
}

async function killAll({ trial: { files } }: Round, host: string, command: RegExp): Promise<void> {
  await files.cluster.untilTrue(`${command} runs on ${host}`, () => {
    const ids = files.processesOf(host, command).join(' ');
    return ids !== '' && files.type(host, `if kill -KILL ${ids}; then echo killed; fi`) !== '';
  });
}

/** In most rounds the disks have the names of unsynced files, and in the others not even those. */
function cutPower({ trial, master, chance }: Round, ...hosts: readonly string[]): void {
  trial.cutPower(hosts, master, chance < 0.75);
}

/** Writes a folder of uploads on the master, and waits until the standbys have them. */
async function spread(round: Round, folder: string, count: number, size: number) {
  const { trial, master } = round;
  const { cluster } = trial.files;
  const names = Array.from({ length: count }, (_, index): Name => `${folder}/${index}`);
  for (const name of names) trial.applicationOn(master).write(name, size);
  const hasAll = (host: string) =>
    names.every((name) => existsSync(trial.diskOf(host).pathOf(`${trial.live}/${name}`)));
  await cluster.untilTrue(`the standbys have ${folder}`, () =>
    cluster.others(master).every(hasAll),
  );
  return {
    delete(): void {
      for (const name of names) trial.applicationOn(master).delete(name);
      rmSync(trial.diskOf(master).pathOf(`${trial.live}/${folder}`), { recursive: true });
    },
  };
}

/** A retention job. The names of uploads begin with their time. */
function deleteOldest({ trial, master, chance }: Round): void {
  const names = trial
    .stockOf(master)
    .served.map(({ name }) => name)
    .filter((name) => name.startsWith('uploads/'))
    .sort();
  const oldest = names.slice(0, Math.max(10, names.length * (0.2 + 0.7 * chance)));
  for (const name of oldest) trial.applicationOn(master).delete(name);
}

const spreadThousands = (round: Round) => spread(round, `cache-${round.number}`, 2_000, 100);

/** Returns the folder's old path. */
async function moveFolder(round: Round): Promise<string> {
  const { trial, master, number } = round;
  const folder = `year-${number}`;
  await spread(round, folder, 100, 1_000);
  trial.seeSpread(folder, master);
  const disk = trial.diskOf(master);
  renameSync(disk.pathOf(`${trial.live}/${folder}`), disk.pathOf(`${trial.archive}/${folder}`));
  return `${trial.live}/${folder}`;
}

/** The standby gets no help: what has filled its disk stays until the round has been judged. */
async function fillStandby(round: Round): Promise<void> {
  const { trial, master, standby, number, chance } = round;
  const videos = await spread(round, `videos-${number}`, 16, MB);
  const disk = trial.diskOf(standby);
  // At most 3 MB stay free, which is less than koi leaves, and less than the next upload needs.
  const fill = () => disk.fillUpTo(0.005 + 0.015 * chance);
  fill();
  const upload = `uploads/0/video-${number}`;
  trial.applicationOn(master).write(upload, 4 * MB);
  // koi may free what it has merely kept.
  for (let look = 0; look < 25; look += 1) await sleep(100).then(fill);
  videos.delete();
}

export const ACCIDENTS: Readonly<Record<string, Accident>> = {
  'a switchover': {
    cost: 'nothing',
    movesMaster: true,
    strike: ({ trial, standby }) => trial.files.switchTo(standby),
  },
  "the master's shutdown": {
    cost: 'nothing',
    movesMaster: true,
    async strike(round) {
      await hostOf(round, round.master).stop('runner');
      await untilReplaced(round);
    },
  },
  "a standby's shutdown": {
    cost: 'nothing',
    async strike(round) {
      await hostOf(round, round.standby).stop('runner');
      await sleep(OUTAGE);
    },
  },
  "a standby's power cut": {
    cost: 'nothing',
    async strike(round) {
      cutPower(round, round.standby);
      await sleep(OUTAGE);
    },
  },
  "the death of the master's agent": {
    cost: 'nothing',
    strike: (round) => killAll(round, round.master, /koi-agent/),
  },
  "the death of a standby's agent": {
    cost: 'nothing',
    strike: (round) => killAll(round, round.standby, /koi-agent/),
  },
  "the death of a standby's rsync": {
    cost: 'nothing',
    strike: (round) => killAll(round, round.standby, /^rsync/),
  },
  // This one and the next end in a first copy, which sets aside what the application deletes meanwhile.
  'an emptied standby': {
    cost: 'a warning',
    strike: ({ trial, standby }) => trial.files.type(standby, `rm -rf '${trial.live}'/* || :`),
  },
  'a replaced directory on a standby': {
    cost: 'a warning',
    strike({ trial: { files, live }, standby }) {
      files.type(standby, `mv '${live}' "$(mktemp -d '${live}.XXXX')"; mkdir -p '${live}'`);
    },
  },
  'a cleanup of the oldest uploads': { cost: 'nothing', strike: deleteOldest },
  'a cleanup of thousands of files': {
    cost: 'nothing',
    strike: async (round) => (await spreadThousands(round)).delete(),
  },
  'a cleanup of thousands of files while a standby is down': {
    cost: 'nothing',
    async strike(round) {
      const cache = await spreadThousands(round);
      cutPower(round, round.standby);
      cache.delete();
      deleteOldest(round);
      await sleep(OUTAGE);
    },
  },
  "a standby's full disk, and a cleanup on the master": { cost: 'nothing', strike: fillStandby },
  'a folder that moves to the other directory': { cost: 'nothing', strike: moveFolder },
  "a folder that moves, and the master's power cut": {
    cost: 'the last files',
    movesMaster: true,
    async strike(round) {
      const { trial, master } = round;
      const { cluster } = trial.files;
      const old = await moveFolder(round);
      await cluster.untilTrue('a standby has dropped the old name', () =>
        cluster.others(master).some((host) => !existsSync(trial.diskOf(host).pathOf(old))),
      );
      cutPower(round, master);
      await untilReplaced(round);
    },
  },
  "the master's cut cable": {
    cost: 'the last files',
    movesMaster: true,
    async strike(round) {
      const { network, cluster } = round.trial.files;
      for (const other of cluster.others(round.master)) network.dropBetween(round.master, other);
      await untilReplaced(round);
      network.passAll();
    },
  },
  "the death of the master's processes": {
    cost: 'the last files',
    movesMaster: true,
    strike(round) {
      round.trial.kill([round.master], round.master);
      return untilReplaced(round);
    },
  },
  "the death of all hosts' processes": {
    cost: 'the last files',
    movesMaster: true,
    strike: ({ trial, master }) => trial.kill(trial.files.holders, master),
  },
  "the master's power cut": {
    cost: 'the last files',
    movesMaster: true,
    strike(round) {
      cutPower(round, round.master);
      return untilReplaced(round);
    },
  },
  'a power cut of all hosts': {
    cost: 'the last files',
    movesMaster: true,
    strike: (round) => cutPower(round, ...round.trial.files.holders),
  },
  // No host is ahead of it, so the old master continues, with whatever its disk has.
  'a power cut of all hosts in a quiet moment, after which the master is back first': {
    cost: 'the last files',
    movesMaster: true,
    async strike(round) {
      await round.trial.letCatchUp();
      const { holders } = round.trial.files;
      cutPower(round, ...holders);
      for (const host of holders) hostOf(round, host).start(host === round.master);
      await sleep(HEAD_START);
    },
  },
};
