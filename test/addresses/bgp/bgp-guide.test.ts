// Tests docs/guides/bgp.md with three hosts and a router: the route follows the master through a switchover, broken
// sessions, a pause and a power cut, and a fault of the router moves no master.

import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { TestCluster } from '../../daemons/cluster/test-cluster.ts';
import { ADDRESSES, GUIDE, missingBird, ROUTER, RoutedSite } from './routed-site.ts';

const test = skipIfMissing(anyTest.serial, missingBird());

const HOSTS = ['a', 'b', 'c'] as const;
/** Longer than a master waits before it gives up its role. */
const PAST_GRACE = 12_000;

let site: RoutedSite;
let cluster: TestCluster;

/** The service that the guide's command adds. */
function serviceText(host: string): string {
  const words = GUIDE.line('add').split(/\s+/);
  const valuesOf = (key: string) =>
    words.filter((word) => word.startsWith(`${key}=`)).map((word) => word.slice(key.length + 1));
  return JSON.stringify({
    agent: 'virtual-ip',
    interface: valuesOf('interface')[0],
    addresses: valuesOf('address'),
    'bgp-sessions': valuesOf('bgp-sessions'),
    'bird-socket': site.socketOf(host),
    status: { every: '1s' },
  });
}

anyTest.before('start', async () => {
  site = await RoutedSite.open(HOSTS);
  cluster = await TestCluster.start({
    network: site.network,
    web: false,
    patience: 40_000,
    addServices: (host, services) => {
      mkdirSync(join(services, '60-address'));
      writeFileSync(join(services, '60-address', 'koi-service.yaml'), serviceText(host));
    },
  });
});

anyTest.after.always('remove', async () => {
  await cluster?.close();
  site?.close();
  for (const file of readdirSync('/run')) {
    if (cluster !== undefined && file.startsWith(`koi-${cluster.name}-`))
      rmSync(join('/run', file));
  }
});

function untilBlocked(reason: RegExp) {
  return cluster.until(`${reason}`, ({ blocked }) => reason.test(blocked.join('\n')));
}

/** Waits until the sessions of all hosts work, and the routes lead to the master. */
async function settle() {
  await cluster.untilSettled();
  const settled = await cluster.until(
    'READY, and all checks pass',
    ({ blocked, runners }) =>
      blocked.length === 0 &&
      runners.every(({ services }) =>
        services.every(({ checks }) => checks.every(({ text }) => text === '')),
      ),
  );
  await site.untilRoutedTo(settled.master);
  return settled;
}

function switchSessions(order: 'enable' | 'disable', host: string): void {
  for (const family of [4, 6]) site.birdc(ROUTER, `${order} ${host}${family}`);
}

test('the routes follow a switchover, and stay while BIRD reloads', async (t) => {
  const { master } = await settle();
  const target = master === 'b' ? 'c' : 'b';
  await cluster.admin.of(target).promoteRunner({ runner: target });
  await site.untilRoutedTo(target);
  for (const host of HOSTS) site.configure(host);
  t.deepEqual(site.nextHops(), [target, target]);
});

test('koi is not READY if the standbys have no session, and refuses a switchover', async (t) => {
  const { master } = await settle();
  const [one = '', other = ''] = cluster.others(master);
  for (const host of [one, other]) switchSessions('disable', host);
  await untilBlocked(/198\.51\.100\.10\/32 cannot be announced: uplink4 is down/);
  await t.throwsAsync(cluster.admin.of(master).promoteRunner({ runner: one }), {
    message: /cannot be announced/,
  });
  for (const host of [one, other]) switchSessions('enable', host);
});

test('the master stays while the router is down for all hosts', async (t) => {
  const { master, epoch } = await settle();
  await site.killBird(ROUTER);
  await untilBlocked(/uplink4 is down/);
  await sleep(PAST_GRACE);
  site.startBird(ROUTER);
  t.like(await settle(), { master, epoch });
});

test('a master without a session hands over to the standby that has one', async (t) => {
  const { master } = await settle();
  const broken = cluster.others('a');
  t.not(master, 'a');
  for (const host of broken) switchSessions('disable', host);
  await untilBlocked(/uplink4 is down/);
  await site.untilRoutedTo('a');
  t.deepEqual(cluster.faults(), []);
  for (const host of broken) switchSessions('enable', host);
  await cluster.admin.of('a').recoverRunner({});
});

test('a paused master does not get the routes back, even if BIRD wakes before koi', async (t) => {
  // Of two new routes the router would prefer that of a, whose router id is the lowest.
  t.like(await settle(), { master: 'a' });
  const signalAll = (signal: NodeJS.Signals) => {
    for (const id of site.network.processesOf('a')) {
      try {
        process.kill(id, signal);
      } catch (error) {
        // A script may have ended meanwhile.
        t.like(error, { code: 'ESRCH' });
      }
    }
  };
  t.teardown(() => signalAll('SIGCONT'));
  signalAll('SIGSTOP');
  site.network.unplug('a');
  const next = await site.untilRoutedTo('b', 'c');
  site.network.plug('a');
  site.signalBird('a', 'SIGCONT');
  const offersOfA = () =>
    ADDRESSES.filter((address) => /\[a[46] /.test(site.birdc(ROUTER, `show route ${address}`)));
  await site.until('a announces the addresses again', () => offersOfA().length === 2);
  t.deepEqual(site.nextHops(), [next, next]);
  signalAll('SIGCONT');
  await site.until('a withdraws the addresses', () => offersOfA().length === 0);
  t.deepEqual(site.nextHops(), [next, next]);
});

test('after a power cut BFD takes the routes from the dead master', async (t) => {
  await cluster.admin.of('b').recoverRunner({});
  const { master } = await settle();
  site.network.unplug(master);
  cluster.host(master).kill();
  await site.killBird(master);
  t.not(await site.untilRoutedTo(...cluster.others(master)), master);
});
