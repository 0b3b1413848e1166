// Measures the agent `files` next to lsyncd and plain rsync, which copy the same files between the same hosts by ssh.
// KOI_BENCH_FILES sets the number of files. They have 1 KB each, and lie in two levels of directories of 100.
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import type { Duration } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import { DIRECTORY, FilesCluster } from '../daemons/files/files-cluster.ts';
import { type Figure, median, type Result, worst } from './figure.ts';
import { cpuWithChildren, memoryOf } from './host-cost.ts';

const COUNT = Number(process.env['KOI_BENCH_FILES'] ?? 100_000);
const SCALE = Math.max(1, COUNT / 100_000);
const PATIENCE: Duration = 1_800_000;
const IDLE: Duration = 60_000;

const SSH =
  'ssh -F none -i /srv/key -o UserKnownHostsFile=/srv/known -o StrictHostKeyChecking=accept-new';
const SSHD =
  '-f /dev/null -h /srv/key -o AuthorizedKeysFile=/srv/admitted -o StrictModes=no -o PidFile=none';
const BY_SSH = '/srv/by-ssh';

async function timeOf(work: () => unknown): Promise<Duration> {
  const begun = performance.now();
  await work();
  return Math.round(performance.now() - begun);
}

function prepare(files: FilesCluster): void {
  for (let index = 0; index < COUNT; index += 1) {
    const folder = files.pathOn(
      'a',
      `${DIRECTORY}/${Math.floor(index / 10_000)}/${Math.floor(index / 100)}`,
    );
    if (index % 100 === 0) mkdirSync(folder, { recursive: true });
    writeFileSync(`${folder}/${index}`, `${index}`.padEnd(1_000));
  }
  for (const host of ['a', 'b']) files.type(host, 'ssh-keygen -q -t ed25519 -N "" -f /srv/key');
  files.type(
    'b',
    `cp ${files.pathOn('a', '/srv/key.pub')} /srv/admitted; mkdir -p /run/sshd; sync -f .`,
  );
  files.network.start('b', ...files.enter('b'), '/usr/sbin/sshd', '-D', ...SSHD.split(' '));
}

/** Returns how long new files need to appear in a directory of b. koi syncs each before it gives it its name. */
async function lagsTo(files: FilesCluster, target: string, rounds: number): Promise<Duration[]> {
  const lags = [];
  for (let round = 0; round < rounds; round += 1) {
    await sleep(1_000 + 130 * round);
    const name = `0/0/new-${Date.now()}`;
    writeFileSync(files.pathOn('a', `${DIRECTORY}/${name}`), name);
    const hasArrived = () => existsSync(files.pathOn('b', `${target}/${name}`));
    lags.push(await timeOf(() => until(hasArrived, { every: 10, limit: PATIENCE })));
  }
  return lags;
}

/** Returns the median time from the command until all services are promoted. a is master afterwards. */
async function switchovers(files: FilesCluster, settle: () => Promise<unknown>): Promise<Duration> {
  const times = [];
  for (let round = 0; ; round += 1) {
    await settle();
    const { leader, master } = await files.cluster.untilSettled();
    if (round >= 4 && master === 'a') return median(times);
    const runner = master === 'a' ? 'b' : 'a';
    writeFileSync(files.pathOn(master, `${DIRECTORY}/last`), `${round}`);
    const isPromoted = async () =>
      (await files.cluster.admin.cluster([leader]))?.runners
        .find(({ name }) => name === runner)
        ?.services.every(({ state }) => state === ServiceState.PROMOTED);
    const order = files.cluster.admin.of(leader).promoteRunner({ runner });
    times.push(
      await timeOf(() => order.then(() => until(isPromoted, { every: 20, limit: PATIENCE }))),
    );
  }
}

/** Waits until the standby has ended its comparisons. */
async function untilQuiet(files: FilesCluster): Promise<void> {
  await files.untilReady();
  let busyAt = performance.now();
  await files.cluster.untilTrue('no rsync runs', () => {
    if (files.processesOf('b', /^rsync/).length > 0) busyAt = performance.now();
    return performance.now() > busyAt + 4_000 + 500 * SCALE;
  });
}

async function idleCosts(ids: readonly number[]) {
  const before = ids.map(cpuWithChildren);
  await sleep(IDLE);
  return ids.map((id, index) => ({
    cpu: cpuWithChildren(id) - (before[index] ?? 0),
    memory: memoryOf(id),
  }));
}

async function compare(
  files: FilesCluster,
  rounds: number,
  note: (text: string) => void,
): Promise<Result[]> {
  prepare(files);
  const bare = await switchovers(files, () => sleep(500));
  const target = `${files.network.addressOf('b')}:${BY_SSH}`;
  const copy = () => files.type('a', `rsync -aHAX --delete -e '${SSH}' ./ ${target}; sync -f .`);
  const [plainCopy, plainPass] = [await timeOf(copy), await timeOf(copy)];
  const firstCopy = await timeOf(async () => {
    files.configure(`directory: ${DIRECTORY}`);
    for (const host of files.holders) files.cluster.host(host).signal('runner', 'SIGHUP');
    await files.cluster.until(
      'b is in sync',
      ({ replicated }) => replicated[0]?.inSync.length === 2,
    );
  });
  note(`first copy ${firstCopy} ms`);
  const switchover = await switchovers(files, () => untilQuiet(files));
  const lags = await lagsTo(files, DIRECTORY, rounds);
  const sync = `default.rsync, source = "${DIRECTORY}", target = "${target}", delay = 1, init = false,
    rsync = { archive = true, rsh = "${SSH}" }`;
  writeFileSync(files.pathOn('a', '/srv/lsyncd.lua'), `sync { ${sync} }`);
  const lsyncd = files.network.start(
    'a',
    ...files.enter('a'),
    'lsyncd',
    '-nodaemon',
    '-log',
    'scarce',
    '/srv/lsyncd.lua',
  );
  await untilQuiet(files);
  const agents = files.holders.flatMap((host) => files.processesOf(host, /koi-agent/));
  const [other, ...own] = await idleCosts([lsyncd.pid ?? Number.NaN, ...agents]);
  const otherLags = await lagsTo(files, BY_SSH, rounds);
  return [
    {
      what: 'a new file is on the standby, worst',
      value: worst(lags),
      bound: 2_000,
      remark: `median ${median(lags)}; lsyncd with delay 1: ${median(otherLags)}; a pass of rsync: ${plainPass}`,
    },
    {
      what: 'a switchover takes longer by',
      value: switchover - bare,
      bound: 1_000 * SCALE,
      remark: `${switchover} instead of ${bare}`,
    },
    {
      what: 'CPU time of the idle agent',
      value: worst(own.map(({ cpu }) => cpu)),
      unit: 's/min',
      bound: 0.5 * SCALE,
      remark: `lsyncd: ${other?.cpu.toFixed(2)}`,
    },
    {
      what: 'its memory',
      value: worst(own.map(({ memory }) => memory)),
      unit: 'MB',
      bound: 60 * SCALE,
      remark: `lsyncd: ${other?.memory.toFixed(0)}`,
    },
    {
      what: `the first copy of ${COUNT} files`,
      value: firstCopy / plainCopy,
      unit: 'times',
      bound: 1.3,
      remark: `${firstCopy} ms from the new service on; rsync over ssh: ${plainCopy}`,
    },
  ];
}

export const filesFigure: Figure = {
  name: 'files',
  rounds: 7,
  async measure(rounds, note) {
    const files = await FilesCluster.start({ addsLater: true, patience: PATIENCE });
    try {
      return await compare(files, rounds, note);
    } finally {
      await files.close();
    }
  },
};
