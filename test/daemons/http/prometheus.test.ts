// Tests the metrics, alert rules and dashboard with Debian's Prometheus and promtool, on a real cluster.

import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keepOutput } from '@koi/lib/base/kept-logs.fixture';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import { METRICS } from '@koi/lib/protocol/metric-list';
import anyTest, { type ExecutionContext } from 'ava';
import { freePorts } from '../cluster/free-port.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

const PROGRAM = '/usr/bin/prometheus';
const PROMTOOL = '/usr/bin/promtool';
const test = skipIfMissing(
  anyTest.serial,
  missingProgram(PROGRAM, 'prometheus'),
  missingProgram(PROMTOOL, 'prometheus'),
);

const example = (name: string) => new URL(`../../../examples/monitoring/${name}`, import.meta.url);

/** Metrics that this cluster never produces, such as two masters, one of which was down too late. */
const ACCIDENT = `koi_master{cluster="accident",host="a"} 1
koi_master{cluster="accident",host="b"} 1
koi_lost_lease_margin_seconds{cluster="accident",host="a"} -0.04
koi_certificate_expiry_timestamp_seconds{cluster="accident",host="a"} ${Date.now() / 1_000 + 86_400}
koi_check_result{cluster="accident",host="a",service="store",check="disk",result="failed"} 1
koi_standby_replay_lag_bytes{cluster="accident",host="a",service="store",standby="b"} 2e9
koi_notifications_failed_total{cluster="accident",host="a"} FAILED
`;

let cluster: TestCluster | undefined;
anyTest.before('start', async () => {
  cluster = await TestCluster.start({ http: true, web: false, times: { preset: 'patient' } });
});
anyTest.after.always('remove', () => cluster?.close());

/** The part of Prometheus's answers that this test uses. */
interface Told {
  readonly result?: readonly { readonly value: readonly [number, string] }[];
  readonly alerts?: readonly {
    readonly state: string;
    readonly labels: { readonly alertname: string; readonly cluster: string };
  }[];
}

async function textOf(address: string): Promise<string> {
  return await (await fetch(`http://${address}/metrics`)).text();
}

/** Starts Prometheus for some addresses, and returns a function that queries it. */
async function startPrometheus(t: ExecutionContext, targets: readonly string[]) {
  const [port] = await freePorts(1);
  const folder = mkdtempSync(join(tmpdir(), 'koi-prometheus-'));
  // The alerts would otherwise fire after minutes.
  const rules = readFileSync(example('koi-alerts.yml'), 'utf8').replaceAll(/for: \w+/g, 'for: 1s');
  writeFileSync(join(folder, 'koi-alerts.yml'), rules);
  const file = join(folder, 'prometheus.yml');
  const job = { job_name: 'koi', static_configs: [{ targets }] };
  const times = { scrape_interval: '1s', evaluation_interval: '1s' };
  writeFileSync(
    file,
    JSON.stringify({ global: times, rule_files: ['koi-alerts.yml'], scrape_configs: [job] }),
  );
  const flags = [
    `--config.file=${file}`,
    `--storage.tsdb.path=${folder}/data`,
    `--web.listen-address=127.0.0.1:${port}`,
  ];
  const child = spawn(PROGRAM, flags);
  keepOutput('prometheus', child);
  t.teardown(() => {
    child.kill('SIGKILL');
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  });
  return async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${port}/api/v1/${path}`).catch(() => undefined);
    // While it starts, it answers without JSON.
    if (response?.ok !== true) return undefined;
    return ((await response.json()) as { data?: Told }).data;
  };
}

test('promtool accepts the metrics, the rules and the dashboard', async (t) => {
  const { master = '' } = (await cluster?.untilSettled()) ?? {};
  const address = cluster?.httpAddress(master) ?? '';
  // Metrics of scripts are updated every ten seconds.
  const withScripts = async () => {
    const text = await textOf(address);
    return text.includes('action="promote"') && text;
  };
  const input = await until(withScripts, { every: 100 });
  const { status, stdout, stderr } = spawnSync(PROMTOOL, ['check', 'metrics'], {
    input,
    encoding: 'utf8',
  });
  t.deepEqual([status, stdout, stderr], [0, '', '']);
  t.regex(input, /koi_script_duration_seconds_count\{.*service="store",action="promote"\} 1\n/);
  const { pathname } = example('koi-alerts.yml');
  t.is(spawnSync(PROMTOOL, ['check', 'rules', '--lint=all', '--lint-fatal', pathname]).status, 0);
  // This cluster has no database, so it lacks some of the metrics.
  const listed = Object.keys(METRICS).map((name) => `koi_${name}`);
  const names = new Set([...listed, ...(input.match(/^koi_\w+/gm) ?? [])]);
  const files = ['koi-dashboard.json', 'koi-alerts.yml'].map((name) =>
    readFileSync(example(name), 'utf8'),
  );
  const used = files.join().match(/koi_\w+/g) ?? [];
  t.true(used.length > 10);
  t.deepEqual(
    used.filter((name) => !names.has(name)),
    [],
  );
});

test('the alerts fire in their stories, and not before', (t) => {
  const { pathname } = new URL('./alert-stories.yml', import.meta.url);
  const { status, stdout, stderr } = spawnSync(PROMTOOL, ['test', 'rules', pathname], {
    encoding: 'utf8',
  });
  t.is(status, 0, stdout + stderr);
});

test('Prometheus reads all hosts, and alerts fire when they should', async (t) => {
  if (cluster === undefined) throw new Error('nothing has started');
  await cluster.untilSettled();
  let failed = 0;
  const accident = createServer((_request, response) => {
    failed += 1;
    response.end(ACCIDENT.replace('FAILED', String(failed)));
  }).listen(0, '127.0.0.1');
  t.teardown(() => void accident.close());
  await new Promise((resolve) => accident.once('listening', resolve));
  const place = accident.address();
  const own = typeof place === 'object' ? `127.0.0.1:${place?.port}` : '';
  const { name } = cluster;
  const hosts = ['a', 'b', 'c'].map((host) => cluster?.httpAddress(host) ?? '');
  const ask = await startPrometheus(t, [...hosts, own]);
  await cluster.untilTrue('one host of three is master', async () => {
    const query = encodeURIComponent(
      `count(koi_master{cluster="${name}"}) * 10 + sum(koi_master{cluster="${name}"})`,
    );
    return (await ask(`query?query=${query}`))?.result?.[0]?.value?.[1] === '31';
  });
  const { panels } = JSON.parse(readFileSync(example('koi-dashboard.json'), 'utf8'));
  for (const { title, targets } of panels) {
    for (const { expr } of targets) {
      const query = encodeURIComponent(expr.replaceAll('$cluster', name));
      t.truthy(await ask(`query?query=${query}`), `Prometheus understands the panel "${title}"`);
    }
  }
  const firing = async () => {
    const alerts = (await ask('alerts'))?.alerts ?? [];
    const fired = alerts.filter(({ state }) => state === 'firing');
    return new Set(fired.map(({ labels }) => `${labels.alertname} ${labels.cluster}`));
  };
  const accidents = [
    'KoiTwoMasters',
    'KoiMarginSmall',
    'KoiCertificateEnds',
    'KoiNotifyFails',
    'KoiCheckFails',
    'KoiStandbyLags',
  ];
  await cluster.untilTrue('the accident is noticed', async () => {
    const fired = await firing();
    return accidents.every((alert) => fired.has(`${alert} accident`));
  });
  t.deepEqual(
    [...(await firing())].filter((alert) => alert.endsWith(name)),
    [],
    'all is well',
  );
  const { leader } = await cluster.untilSettled();
  await cluster.admin.of(leader).demoteMaster({});
  await cluster.untilTrue('a cluster without a master is noticed', async () => {
    const fired = await firing();
    return fired.has(`KoiNoMaster ${name}`) && fired.has(`KoiFailoverNotPossible ${name}`);
  });
});
