// Tests what the verdict and `why` say about fences, watchdogs, and the protection against a lack of memory.
import type { Report } from '@koi/lib/protocol/report';
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import { DRBD_CHECK, OUTLASTS_KILL_CHECK } from '@koi/lib/protocol/shared-storage';
import type { WatchdogState } from '@koi/lib/protocol/watchdog-state';
import test from 'ava';
import { RunningCluster } from '../mastership/running-cluster.fixture.ts';

const ARMED: WatchdogState = { device: 'softdog', state: 'armed', problem: '', shortest: 1_000 };
const FAILED: WatchdogState = { ...ARMED, state: 'failed', problem: 'it is busy' };
const UNFENCED = { fenceHook: false };

function explain({ driver, now }: RunningCluster, host?: string) {
  const found = driver.core.explain(host, 0, now);
  if (found.kind === 'refused') throw new Error(found.text);
  return found;
}

/** The view of the master r and the standby s, whose service `disk` reports this check. */
function viewWith(check: string, r: Partial<Report>, s: Partial<Report>) {
  const checks = [{ name: check, result: 'passed', text: '' } as const];
  const readings = [{ service: 'disk', statusAge: 0, checks, lags: [], progress: undefined }];
  const having = (state: 'promoted' | 'started') => ({
    services: [serviceReportOf('disk', { state })],
    readings,
  });
  return new RunningCluster({
    r: { ...having('promoted'), ...r },
    s: { ...having('started'), ...s },
  }).view;
}

function unfencedHosts(r: Partial<Report>, s: Partial<Report>, check = OUTLASTS_KILL_CHECK) {
  const { blocked } = viewWith(check, r, s);
  return /killing disk cannot release its storage, .* watchdog on (.*?): .*koi-setup watchdog/.exec(
    blocked.join(),
  )?.[1];
}

test('with storage that outlasts a kill, the verdict names each possible master that nothing would reset', (t) => {
  t.is(unfencedHosts(UNFENCED, UNFENCED), 'r, s');
  t.is(unfencedHosts({ fenceHook: true }, UNFENCED), 's');
  t.is(unfencedHosts({ ...UNFENCED, watchdog: FAILED }, { ...UNFENCED, mode: 'passive' }), 'r');
  const idle = { ...UNFENCED, watchdog: { ...ARMED, state: 'idle' } } as const;
  t.is(unfencedHosts({ ...UNFENCED, watchdog: ARMED }, idle), undefined);
  t.is(unfencedHosts(UNFENCED, UNFENCED, 'disk-takes-writes'), undefined);
  t.is(viewWith(OUTLASTS_KILL_CHECK, UNFENCED, UNFENCED).reasons[0]?.impact, 'risky-failover');
});

test('DRBD gets one warning, even with a fence', (t) => {
  const { warnings, blocked } = viewWith(DRBD_CHECK, { fenceHook: true }, { fenceHook: true });
  t.is(warnings?.length, 1);
  t.regex(`${warnings}`, /^koi does not protect the DRBD data of disk: /);
  t.deepEqual(blocked, []);
});

test('a failed watchdog is a warning while its host is heard, and a memory problem is none', (t) => {
  const r = { ...UNFENCED, watchdog: ARMED, memoryProblem: 'it may be killed first' };
  const cluster = new RunningCluster({ r, s: { ...UNFENCED, watchdog: FAILED } });
  const warnings = ['the watchdog of s has failed: it is busy'];
  t.like(cluster.view, { warnings, blocked: [] });
  t.like(explain(cluster), { warnings });
  t.like(explain(cluster, 'r').safeguards, [
    { host: 'r', watchdog: ARMED, runnerMemoryProblem: r.memoryProblem },
  ]);
  cluster.run(2_000, { r });
  t.deepEqual(cluster.view.warnings, []);
  t.deepEqual(explain(cluster, 's').safeguards, []);
});

test('why explains a witness, with the memory problem of its elector', (t) => {
  const cluster = new RunningCluster({ s: {} });
  const condition = {
    http: 'unset',
    httpProblem: '',
    diskProblem: '',
    memoryProblem: 'refused',
  } as const;
  const heartbeat = { kind: 'heartbeat', leading: false, term: 0, round: 1, condition } as const;
  cluster.driver.hear('b', heartbeat, cluster.now);
  const { text, safeguards, warnings } = explain(cluster, 'b');
  t.regex(text, /^b cannot be master: it votes/);
  t.like(safeguards, [{ host: 'b', fenceHook: undefined, electorMemoryProblem: 'refused' }]);
  t.deepEqual(warnings, []);
  t.is(explain(cluster).safeguards?.length, 1, 'these runners report no safeguards');
  cluster.now += 5_000;
  t.deepEqual(explain(cluster, 'b').safeguards, []);
});

test('a service that is too slow for demoteGrace is a warning on a host that would be reset', (t) => {
  const slowTakedown = { service: 'disk', demotion: 1_500, neededGrace: 3_000 };
  const viewOf = (s: Partial<Report>) => new RunningCluster({ s: { slowTakedown, ...s } }).view;
  const { warnings, blocked } = viewOf({ ...UNFENCED, watchdog: ARMED });
  t.regex(`${warnings}`, /^a lost lease would reset s, .* 1\.5 s .* disk, .* demoteGrace to 3 s/);
  t.deepEqual(blocked, []);
  t.deepEqual(viewOf({ fenceHook: true }).warnings, warnings);
  t.deepEqual(viewOf(UNFENCED).warnings, []);
  t.deepEqual(viewOf({ fenceHook: true, mode: 'passive' }).warnings, []);
});
