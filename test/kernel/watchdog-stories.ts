// Declares the tests of one kind of watchdog: it resets a master that hangs, and no other.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { KernelCluster, LEASE, writing } from './kernel-cluster.ts';
import { missingForKernel } from './kernel-layer.ts';
import { sinceBoot } from './sightings.ts';
import { assertNoReset, untilWatchdogIs } from './watchdog-checks.ts';

const withKernel = skipIfMissing(test.serial, missingForKernel());

const RUNNER = '$(systemctl show --value -p MainPID koi-runner)';

let cluster: KernelCluster;

/** A kill costs the lease, since an emulated koi-runner starts slowly. */
const RESTARTS = {
  'a restart of koi-runner': 'systemctl restart koi-runner',
  'a killed koi-runner': `kill -KILL ${RUNNER}`,
  'a reinstallation of the package': 'dpkg -i koi.deb',
};

/** `drivers`: those that the host loads at its boot. `identity`: the name of the device that koi must choose. */
export function declareWatchdogTests(drivers: string, identity: string): void {
  test.before(async () => {
    cluster = await KernelCluster.open({
      prepare: (a) => a.type(writing('/etc/modules-load.d/hardware.conf', drivers)),
      // The command refuses a standby that is a container.
      beforeStandby: ({ c }) => c.type('koi-setup watchdog --yes'),
    });
  });

  test.after.always(() => cluster?.close());

  withKernel(`koi-setup has chosen "${identity}", and why shows it as armed`, async (t) => {
    await untilWatchdogIs(cluster, 'active');
    t.is(await cluster.a.type('cat /sys/class/watchdog/*/identity'), `${identity}\n`);
    t.regex(await cluster.c.type('koi-admin why a'), /watchdog.*\barmed\b/);
  });

  withKernel('no reset in maintenance, without a cable or koi-runner', async (t) => {
    const { a, c, network } = cluster;
    const turns = await assertNoReset(t, cluster, async () => {
      await c.type('koi-admin maintenance on --wait');
      await untilWatchdogIs(cluster, 'inactive');
      network.unplug('a');
      await cluster.outlastLease();
      network.plug('a');
      await a.type(`kill -STOP ${RUNNER}`);
      await cluster.outlastLease();
      await a.type(`kill -CONT ${RUNNER}; systemctl stop koi-runner`);
      await cluster.outlastLease();
      await a.type('systemctl start koi-runner');
      await c.type('koi-admin maintenance off --wait');
    });
    t.is(turns, 'a');
  });

  withKernel('no reset by a killed koi-watchdog', async (t) => {
    const kill = () => cluster.a.type('pkill -KILL -f "[/]koi-watchdog"');
    t.is(await assertNoReset(t, cluster, kill), 'a');
  });

  for (const [title, line] of Object.entries(RESTARTS)) {
    withKernel(`no reset by ${title}`, async (t) => {
      await assertNoReset(t, cluster, () => cluster.a.type(line));
    });
  }

  withKernel('no reset by a stop of koi-runner', async (t) => {
    const turns = await assertNoReset(t, cluster, async () => {
      await cluster.a.type('systemctl stop koi-runner');
      await cluster.outlastLease();
      await cluster.a.type('systemctl start koi-runner');
    });
    t.is(turns, 'a b');
  });

  withKernel('no reset by a switchover', async (t) => {
    const promote = () => cluster.c.type('koi-admin promote b --wait');
    t.is(await assertNoReset(t, cluster, promote), 'a b');
  });

  withKernel('no reset by a lost lease', async (t) => {
    const turns = await assertNoReset(t, cluster, async () => {
      cluster.network.unplug('a');
      await cluster.untilServes('b');
      cluster.network.plug('a');
    });
    t.is(turns, 'a b');
  });

  withKernel('a master whose koi hangs is reset before the standby is promoted', async (t) => {
    const { a } = cluster;
    await a.untilBooted();
    await cluster.returnToMachine();
    await untilWatchdogIs(cluster, 'active');
    const [since, resets] = [sinceBoot(), a.resets.length];
    await a.type(`kill -STOP ${RUNNER} $(cut -d ' ' -f 1 /run/koi/deadman/pid)`);
    await cluster.until('b is elected', ({ master }) => master === 'b');
    const elected = sinceBoot();
    await cluster.untilServes('b');
    const reset = a.resets[resets] ?? Number.POSITIVE_INFINITY;
    t.log(
      `reset after ${Math.round(reset - since)} ms, b elected after ${Math.round(elected - since)} ms`,
    );
    t.true(reset > since + LEASE && reset < elected, a.tell());
    t.is(cluster.turnsSince(since), 'a b');
  });
}
