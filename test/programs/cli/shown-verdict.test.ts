// Tests that koi-admin shows the elector's verdict, judges if it gets none, and keeps a healthy cluster short.
import { VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CheckResult, Prevents, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import anyTest, { type ExecutionContext } from 'ava';
import { startFake } from './fake-elector.ts';
import { koiAdmin } from './koi-admin.ts';

// koi-admin waits only a second for an elector, and all tests here share one event loop with theirs.
const test = anyTest.serial;

async function getCluster(t: ExecutionContext, part: object, ...flags: readonly string[]) {
  const cluster = { name: 'shop', leader: 'a', master: 'a', ...part };
  const { address } = await startFake(t, { cluster: { cluster, elector: 'a' } });
  return await koiAdmin(['get-cluster', ...flags, '--elector', address]);
}

function masterFailing(check: object) {
  const services = [{ name: 'db', checks: [{ result: CheckResult.FAILED, ...check }] }];
  return { master: 'a', runners: [{ name: 'a', state: RunnerState.MASTER, services }] };
}

test('a verdict of a later release counts as UNKNOWN', async (t) => {
  const verdict = { state: VerdictState.UNKNOWN + 1, reason: 'news' };
  t.like(await getCluster(t, { verdict }, '--check'), { exit: 3, out: 'UNKNOWN: news\n' });
});

test('without a verdict, the checks of an earlier release decide, also in a group', async (t) => {
  for (const check of [
    { name: 'disk', prevents: Prevents.SERVING },
    { name: 'disk-takes-writes' },
  ]) {
    const groups = [{ name: 'web', ...masterFailing(check) }];
    const out = `DOWN: group web: db on a fails the check ${check.name}\n`;
    t.like(await getCluster(t, { groups }, '--check'), { exit: 1, out });
    t.true((await getCluster(t, { groups })).out.includes(`sees it\n${out}`));
    t.is((await getCluster(t, masterFailing({ ...check, untried: true }), '--check')).exit, 0);
  }
});

test('five healthy hosts with four services fit on one screen', async (t) => {
  const names = [...'abcde'];
  const busy = { longestAway: { nanos: 299_000_000 }, sinceAway: { seconds: 17n } };
  const electors = names.map((name) => ({ name, heard: true, charter: true, ...busy }));
  const well = { state: ServiceState.STARTED, promotable: true, action: 'status' };
  const services = ['postgresql', 'redis', 'address', 'shop'].map((name) => ({ name, ...well }));
  const runners = names.map((name) => ({ name, state: RunnerState.STANDBY, services, ...busy }));
  const { out } = await getCluster(t, { electors, runners });
  t.regex(out, /^(.{1,80}\n){1,23}$/);
  t.regex(out, /postgresql, redis, address, shop {2}started/);
  t.notRegex(out, /299 ms/);
  t.regex((await getCluster(t, { electors, runners }, '-o', 'wide')).out, /stalled for 299 ms/);
});
