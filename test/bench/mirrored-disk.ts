// Measures what koi costs a DRBD volume, and how long its failures take, on the hosts of the part `drbd`.
import { setTimeout as sleep } from 'node:timers/promises';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import type { Duration } from '@koi/lib/base/time';
import type { DiskMachine } from '../drbd/disk-machine.ts';
import { DEVICE, DrbdCluster } from '../drbd/drbd-cluster.ts';
import { type Figure, median, type Result } from './figure.ts';

/** Overwrites a block and syncs it for some seconds. Returns the writes a second, and the longest one's duration. */
async function write(host: DiskMachine, seconds: number) {
  const said = await host.type(`perl -MFcntl -e '
    sub now { open my $clock, "<", "/proc/uptime"; (split " ", <$clock>)[0] }
    sysopen my $file, "/srv/volume/block", O_WRONLY | O_CREAT | O_SYNC or die $!;
    my ($first, $count, $longest) = (now, 0, 0);
    for (my $last = $first; $last < $first + ${seconds}; $count++) {
      sysseek $file, 0, 0;
      syswrite $file, "x" x 4096 or die $!;
      my $now = now;
      $longest = $now - $last if $now - $last > $longest;
      $last = $now;
    }
    print $count / (now() - $first), " ", 1000 * $longest'`);
  const [rate = 0, longest = 0] = said.split(' ').map(Number);
  return { rate, longest };
}

/** Returns the time from an action until the standby has promoted all services. */
async function timeToTakeOver(
  cluster: DrbdCluster,
  action: (master: string, standby: string) => unknown,
): Promise<Duration> {
  const { master, standby } = await cluster.untilReady();
  const start = performance.now();
  await action(master.name, standby.name);
  await cluster.until(`${standby.name} serves`, ({ runners }) =>
    runners.some(({ name, state }) => name === standby.name && state === RunnerState.MASTER),
  );
  const time = performance.now() - start;
  cluster.network.plug(master.name);
  return time;
}

/** In maintenance, DRBD goes on while all of koi's processes stand still. */
async function rateWithoutKoi(cluster: DrbdCluster, master: DiskMachine): Promise<number> {
  const onBoth = (verb: string) =>
    Promise.all(cluster.pair.map((host) => host.type(`systemctl ${verb} koi-runner koi-elector`)));
  await cluster.c.type('koi-admin maintenance on --wait');
  await onBoth('freeze');
  const { rate } = await write(master, 5);
  await onBoth('thaw');
  await cluster.c.untilSucceeds('koi-admin maintenance off --wait', 1_000);
  return rate;
}

async function playRound(cluster: DrbdCluster) {
  const { master, standby } = await cluster.untilReady();
  const { rate } = await write(master, 5);
  const bare = await rateWithoutKoi(cluster, master);
  await cluster.untilReady();
  const writing = write(master, 6);
  await sleep(2_000);
  cluster.network.unplug(standby.name);
  const { longest: pause } = await writing;
  cluster.network.plug(standby.name);
  const switchover = await timeToTakeOver(cluster, (_, to) =>
    cluster.c.type(`koi-admin promote ${to}`),
  );
  const failover = await timeToTakeOver(cluster, (from) => cluster.network.unplug(from));
  return { rate, bare, pause, switchover, failover };
}

async function measure(cluster: DrbdCluster, rounds: number, note: (text: string) => void) {
  const withoutData: Duration[] = [];
  for (let round = 0; round < rounds; round += 1)
    withoutData.push(await timeToTakeOver(cluster, (from) => cluster.network.unplug(from)));
  await cluster.untilReady();
  await cluster.c.type(`koi-setup add-service drbd device=${DEVICE} directory=/srv/volume --yes`);
  const all: Awaited<ReturnType<typeof playRound>>[] = [];
  for (let round = 0; round < rounds; round += 1) {
    all.push(await playRound(cluster));
    note(JSON.stringify(all.at(-1), (_, one) => (typeof one === 'number' ? Math.round(one) : one)));
  }
  const of = (key: keyof (typeof all)[number]) => median(all.map((one) => one[key]));
  return [
    {
      what: 'synced writes that koi costs',
      value: 100 * (1 - of('rate') / of('bare')),
      unit: '%',
      bound: 5,
      remark: `${Math.round(of('rate'))} a second against ${Math.round(of('bare'))}`,
    },
    {
      what: 'a failover takes longer than without data by',
      value: of('failover') - median(withoutData),
      bound: 2_000,
      remark: `without data: ${Math.round(median(withoutData))}`,
    },
    {
      what: 'the pause in writes when the standby dies',
      value: of('pause'),
      bound: 5_000,
      remark: '',
    },
    { what: 'a switchover', value: of('switchover'), bound: 2_000, remark: '' },
  ] satisfies Result[];
}

export const mirroredDiskFigure: Figure = {
  name: 'drbd',
  rounds: 3,
  async measure(rounds, note) {
    const cluster = await DrbdCluster.open({ hasDefaultTimes: true });
    return await measure(cluster, rounds, note).finally(() => cluster.close());
  },
};
