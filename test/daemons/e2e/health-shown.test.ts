// Tests with real daemons that the checks, lag, progress and times of a scripted service reach the API and the
// metrics, and that a promote script can ask for its lease.
import { readFileSync } from 'node:fs';
import { durationMs } from '@bufbuild/protobuf/wkt';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import test from 'ava';
import { REMEDY, ReportingCluster } from '../cluster/reporting-cluster.ts';
import type { TestCluster } from '../cluster/test-cluster.ts';

let reporting: ReportingCluster;
let cluster: TestCluster;

test.before('start', async () => {
  reporting = await ReportingCluster.start();
  cluster = reporting.cluster;
});
test.after.always('remove', () => cluster.close());

test.serial('a promote script learns whether its lease holds', async (t) => {
  const { master } = await cluster.untilSettled();
  await cluster.until('it is promoted', ({ runners }) =>
    runners.some(({ services }) => services.every(({ state }) => state === ServiceState.PROMOTED)),
  );
  t.is(readFileSync(reporting.fileOf(master, 'lease'), 'utf8'), '0\n1\n');
});

test.serial('a failed check blocks the verdict, and the metrics have all reports', async (t) => {
  const { master, standby, seen } = await reporting.makeTrouble();
  t.deepEqual(seen.blocked, [`base on ${master} fails the check disk: ${REMEDY}`]);
  const metrics = await reporting.metricsOf(master);
  t.regex(metrics, /^koi_failover_possible\{.*\} 0$/m);
  t.regex(metrics, /^koi_check_result\{.*service="base",check="disk",result="failed"\} 1$/m);
  t.regex(metrics, /^koi_check_result\{.*check="login",result="failed"\} 0$/m);
  t.true(Number(/^koi_check_age_seconds\{.*check="disk"\} (.*)$/m.exec(metrics)?.[1]) >= 1.5);
  t.regex(metrics, /^koi_status_age_seconds\{.*service="base"\} \d/m);
  t.regex(metrics, new RegExp(`^koi_standby_lag_bytes\\{.*standby="${standby}"\\} 1048576$`, 'm'));
  t.regex(metrics, /^koi_standby_replay_lag_bytes\{.*\} 3145728$/m);
  t.regex(metrics, /^koi_progress_active\{.*\} 0$/m);
  t.deepEqual((await reporting.metricsOf(standby)).match(/(?<=^koi_progress_\w+\{.*\} )\d+$/gm), [
    '1',
    '1024',
    '4096',
  ]);
  t.regex(cluster.host(master).tail(), /base: check disk has failed/);
});

test.serial('READY has the time that the standbys report, up to the limit', async (t) => {
  const { master } = await cluster.untilSettled();
  const tell = (backlog: number) => {
    for (const host of cluster.others(master))
      reporting.setReports(host, `koi_tell_takeover ${backlog} 500 replays`, 'koi_tell_rule lags');
  };
  reporting.setReports(master);
  tell(9_000);
  const { runners, successor, takeover } = await cluster.until(
    'the time is known',
    (seen) => seen.takeover !== undefined && durationMs(seen.takeover) >= 9_500,
  );
  // The promotion of the other service adds its measured time.
  t.true(takeover !== undefined && durationMs(takeover) < 12_000);
  const { services = [] } = runners.find(({ name }) => name === successor) ?? {};
  t.like(services.find(({ name }) => name === 'base')?.rules, [{ rule: 'lags' }]);
  t.regex(await reporting.metricsOf(master), /^koi_takeover_seconds\{.*\} [\d.]+$/m);
  tell(600_000);
  const { blocked } = await cluster.until('it is too slow', (seen) => seen.blocked.length > 0);
  t.regex(blocked.join(), /a takeover would take about 10 min, .* is base: replays/);
  for (const host of cluster.others(master)) reporting.setReports(host);
  await cluster.until('all have taken it back', (seen) =>
    seen.runners.every(({ services }) => services.every((one) => one.takeover === undefined)),
  );
});

test.serial('nothing is left of reports that are taken back, or of a dead host', async (t) => {
  const { master, standby } = await reporting.makeTrouble();
  reporting.setReports(master);
  await cluster.until('it is READY', ({ blocked }) => blocked.length === 0);
  t.notRegex(await reporting.metricsOf(master), /koi_check|koi_standby/);
  cluster.host(standby).kill();
  const { runners } = await cluster.until('the standby is not heard', (seen) =>
    seen.runners.some(({ state }) => state === RunnerState.DISCONNECTED),
  );
  t.deepEqual(
    runners.flatMap(({ services }) => services.filter(({ progress }) => progress)),
    [],
  );
});
