// Tests a master whose application fills the memory, on a slow disk. KOI_MEMORY_RUNS repeats each story.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { KernelCluster, writing } from './kernel-cluster.ts';
import { missingForKernel } from './kernel-layer.ts';
import { MEGABYTES } from './machine.ts';
import { longestOutage, sinceBoot } from './sightings.ts';

const withKernel = skipIfMissing(test.serial, missingForKernel());

const RUNS = Number(process.env['KOI_MEMORY_RUNS'] || 1);

/** Workers and the megabytes of each. The kernel kills the largest process, and a small worker is smaller than koi. */
const APPLICATIONS = {
  'one leaking process': `1 ${4 * MEGABYTES}`,
  'many small workers': `${MEGABYTES / 4} 8`,
};

/** A cheap virtual disk, slowed down like koi's times. */
const DISK = { iops: 600, bps: 25_000_000 };

const DAEMONS = `for unit in koi-elector koi-runner; do systemctl show --value -p MainPID $unit; done
  cut -d ' ' -f 1 /run/koi/deadman/pid`;

/** koi-runner looks for swap at its start. */
const ADD_SWAP = 'grep -q /swap /proc/swaps || { swapon /swap && systemctl restart koi-runner; }';

interface Story {
  readonly application: keyof typeof APPLICATIONS;
  readonly hasSwap: boolean;
  readonly cutsCable: boolean;
}

let cluster: KernelCluster;

test.before(async () => {
  const program = readFileSync(join(import.meta.dirname, 'application.pl'), 'utf8');
  cluster = await KernelCluster.open({
    allVote: true,
    prepare: (a) => a.type(writing('/root/application.pl', program)),
  });
  await cluster.a.type(`fallocate -l ${MEGABYTES / 2}M /swap && chmod 600 /swap && mkswap /swap`);
});

test.after.always(() => cluster?.close());

withKernel('services do not inherit the protection of the daemons', async (t) => {
  const scores = async (ids: string) =>
    (await cluster.a.type(`for id in $(${ids}); do cat /proc/$id/oom_score_adj; done`))
      .trim()
      .split('\n')
      .map(Number);
  t.deepEqual(await scores('pgrep -xf "/usr/bin/perl send.pl"'), [0]);
  t.deepEqual((await scores(DAEMONS)).map(Math.sign), [-1, -1, -1]);
});

const STORIES: readonly Story[] = [
  { application: 'one leaking process', hasSwap: false, cutsCable: false },
  { application: 'many small workers', hasSwap: false, cutsCable: false },
  { application: 'one leaking process', hasSwap: true, cutsCable: false },
  { application: 'many small workers', hasSwap: true, cutsCable: false },
  { application: 'many small workers', hasSwap: true, cutsCable: true },
];

for (const story of STORIES) {
  for (let run = 1; run <= RUNS; run += 1) {
    const swap = story.hasSwap ? 'with swap' : 'without swap';
    const cable = story.cutsCable ? ' and a cut cable' : '';
    const title = `one host serves through ${story.application}, ${swap}${cable} (run ${run})`;
    withKernel(title, (t) => play(t, story));
  }
}

async function play(t: ExecutionContext, story: Story): Promise<void> {
  const { a } = cluster;
  await a.type(story.hasSwap ? ADD_SWAP : 'swapoff --all');
  const ready = await cluster.returnToMachine();
  const [daemons, swappedBefore] = [await a.type(DAEMONS), await swappedPages()];
  const [since, logged] = [sinceBoot(), a.kernelLog.length];
  const victims = () =>
    a.kernelLog.slice(logged).match(/(?<=Killed process \d+ \().*(?=\))/g) ?? [];

  const end = await whileFilling(story, async () => {
    await cluster.untilTrue('the kernel kills a process', () => victims().length > 0);
    if (story.cutsCable) cluster.network.unplug('a');
    // An outage that begins now can exceed its limit.
    await sleep(2.2 * ready);
    return sinceBoot();
  });

  const outage = longestOutage(cluster.sightingsSince(since), since, end);
  await cluster.untilSettled();
  const turns = cluster.turnsSince(since);
  const seconds = (time: number) => `${(time / 1_000).toFixed(1)} s`;
  t.log(
    `active: ${turns}; outage ${seconds(outage)}, READY ${seconds(ready)}; ${victims().length} kills`,
  );
  const told = await cluster.tell();
  t.regex(turns, story.cutsCable ? /^a b$/ : /^a( b)?$/, told);
  t.true(outage <= 2 * ready, told);
  t.deepEqual([...new Set(victims())], ['application']);
  t.is(await a.type(DAEMONS), daemons, told);
  t.is((await swappedPages()) > swappedBefore, story.hasSwap);
  const inSwap = await a.type(`for id in $(${DAEMONS}); do grep VmSwap /proc/$id/status; done`);
  t.deepEqual(inSwap.match(/\d+/g), ['0', '0', '0']);
}

async function whileFilling<T>({ application }: Story, observe: () => Promise<T>): Promise<T> {
  const { a, network } = cluster;
  await a.throttleDisk(DISK.iops, DISK.bps);
  try {
    await a.type(`systemd-run --collect --unit=application --property=OOMPolicy=continue \\
      perl /root/application.pl ${APPLICATIONS[application]}`);
    return await observe();
  } finally {
    await a.throttleDisk(0, 0);
    await a.type('systemctl stop application');
    network.plug('a');
  }
}

async function swappedPages(): Promise<number> {
  return Number(await cluster.a.type("sed -n 's/^pswpout //p' /proc/vmstat"));
}
