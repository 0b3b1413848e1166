// P10, M4: tests that an elector or a runner that stood still first handles everything that has expired, then
// reports the pause, which get-cluster shows for a while. Also tests that the margin of a lost lease is shown.
import { setTimeout as sleep } from 'node:timers/promises';
import { durationMs, type Duration as WireDuration } from '@bufbuild/protobuf/wkt';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { renderPage } from '@koi/lib/terminal/page';
import test from 'ava';
import { clusterPage } from '../../../services/admin-cli/src/render/cluster-page.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

/** How long a process is stopped, in milliseconds. Longer than the leader's lease. */
const STOPPED = 2_000;

let cluster: TestCluster;

test.before('start', async () => {
  cluster = await TestCluster.start({ web: false });
});
test.after.always('remove', () => cluster.close());
test.afterEach.always('one master at a time', (t) => {
  t.deepEqual(cluster.faults(), []);
});

/**
 * Whether a reported pause is as long as the real one. It may be a little shorter, because it counts from the
 * next due timer.
 */
function tellsStop(away: WireDuration | undefined): boolean {
  return away !== undefined && durationMs(away) >= STOPPED - 250;
}

/** The output of get-cluster. */
function shown(seen: Cluster): string {
  return renderPage(clusterPage(seen, 'a', false), false);
}

/** The output for an elector and a runner with the same name, in that order, each with its details. */
function partsOf(name: string, seen: Cluster): readonly string[] {
  const parts = shown(seen).split(/^(?=electors\b|runners$|[├└]─ )/m);
  return parts.filter((part) => new RegExp(`^[├└]─ ${name} `).test(part));
}

async function standStill(host: string, daemon: 'elector' | 'runner', time: number) {
  cluster.host(host).signal(daemon, 'SIGSTOP');
  await sleep(time);
  cluster.host(host).signal(daemon, 'SIGCONT');
}

test.serial('an elector that was paused for 3 s reports 2 s at least, even a leader', async (t) => {
  const before = await cluster.untilSettled();
  const follower = cluster.others(before.leader).at(-1) ?? '';
  for (const host of [follower, before.leader]) {
    // If it only follows, its next timer may be due half a second later.
    await standStill(host, 'elector', STOPPED + 1_000);
    const after = await cluster.until(`the elector of ${host} reports its pause`, (seen) =>
      seen.electors.some(({ name, longestAway }) => name === host && tellsStop(longestAway)),
    );
    const [part] = partsOf(host, after);
    t.regex(part ?? '', / stalled for (1\.[789]|[2-9]\.\d) s, \d+(\.\d s| ms) ago$/m);
    t.is(after.master, before.master);
    // The log names the lease that the pause could have cost.
    t.regex(cluster.host(host).tail(), /delayed by \d\.\d s,.* timing\.leaderLease \(800 ms\)/);
  }
  t.not((await cluster.untilSettled()).leader, '');
});

test.serial(
  'a runner that was paused for 3 s reports 2 s at least, and the master is not affected',
  async (t) => {
    const before = await cluster.untilSettled();
    const [host = ''] = cluster.others(before.master);
    // While it is a standby, its next timer may be due a second later (P11).
    await standStill(host, 'runner', STOPPED + 1_000);
    const after = await cluster.until(`the runner of ${host} reports its pause`, (seen) =>
      seen.runners.some(({ name, longestAway }) => name === host && tellsStop(longestAway)),
    );
    t.regex(
      partsOf(host, after).at(-1) ?? '',
      / stalled for (1\.[789]|[2-9]\.\d) s, \d+(\.\d s| ms) ago$/m,
    );
    t.is(after.master, before.master);
    t.regex(cluster.host(host).tail(), /delayed by \d\.\d s,.* timing\.masterLease \(1\.6 s\)/);
    await cluster.untilSettled(before.master);
  },
);

test.serial(
  'a master whose runner hangs past its lease reports how early it was down',
  async (t) => {
    const before = await cluster.untilSettled();
    const host = before.master;
    cluster.host(host).signal('runner', 'SIGSTOP');
    await cluster.until('another host is master', ({ master }) => master !== '' && master !== host);
    cluster.host(host).signal('runner', 'SIGCONT');
    const after = await cluster.until('the lost lease is reported', (seen) =>
      seen.runners.some(
        ({ name, failures }) => name === host && failures.some(({ action }) => action === 'lease'),
      ),
    );
    const runner = after.runners.find(({ name }) => name === host);
    const lost = runner?.failures.find(({ action }) => action === 'lease');
    t.is(lost?.service, '');
    t.regex(
      lost?.text ?? '',
      new RegExp(
        `^epoch ${before.epoch}: down \\d+ ms after the lease ended, \\d+ ms before anybody else could be promoted$`,
      ),
    );
    t.true(shown(after).includes('lost its lease at 20'));
    // A pause is not a failure, so the runner can become master again at once.
    t.is(runner?.sinceFailure, undefined);
    await cluster.untilSettled(after.master);
  },
);

test.serial('a runner that was dead past its lease reports that after its restart', async (t) => {
  const before = await cluster.untilSettled();
  const host = before.master;
  cluster.host(host).signal('runner', 'SIGKILL');
  await cluster.until('another host is master', ({ master }) => master !== '' && master !== host);
  cluster.host(host).startDaemon('runner');
  const after = await cluster.until('the lost lease is reported', (seen) =>
    seen.runners.some(
      ({ name, failures }) =>
        name === host &&
        failures.some(({ text }) => text.startsWith(`epoch ${before.epoch}: down `)),
    ),
  );
  t.is(after.runners.find(({ name }) => name === host)?.sinceFailure, undefined);
});
