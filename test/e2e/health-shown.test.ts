// Tests with real daemons that the checks, lag and progress of a scripted service reach the API, the metrics and the
// web page, and that a promote script can ask for its lease.
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { TestCluster } from '../cluster/test-cluster.ts';
import { launchChromium } from '../http/browser.ts';

const FUNCTIONS = fileURLToPath(new URL('../../packaging/koi-service.sh', import.meta.url));
const PROMTOOL = '/usr/bin/promtool';

/** A text that would run a script if the page used it as markup. */
const REMEDY = 'remove <img src=x onerror=alert(1)>';

let cluster: TestCluster;
const directories = new Map<string, string>();

function addService(host: string, services: string): void {
  const directory = join(services, '30-base');
  directories.set(host, directory);
  mkdirSync(directory);
  const script = (name: string, lines: string) =>
    writeFileSync(join(directory, name), `#!/bin/sh\n. '${FUNCTIONS}'\n${lines}\n`, {
      mode: 0o755,
    });
  const own = join(services, '..');
  writeFileSync(join(own, 'reports'), '');
  script('status', `. '${own}/reports'`);
  script('demote', 'exit 0');
  // Another epoch has no lease.
  const ask = 'koi_has_lease; echo $?; KOI_EPOCH=0; koi_has_lease; echo $?';
  script('promote', `{ ${ask}; } >'${own}/lease'`);
}

const fileOf = (host: string, name: string) => join(directories.get(host) ?? '', '../..', name);

/** From now on the status of a host runs these lines. */
function setReports(host: string, ...lines: readonly string[]): void {
  writeFileSync(fileOf(host, 'next'), `${lines.join('\n')}\n`);
  renameSync(fileOf(host, 'next'), fileOf(host, 'reports'));
}

/** The master has a failed check and a standby that lags, and that standby copies. */
async function makeTrouble() {
  const { master } = await cluster.untilSettled();
  const [standby = '', other = ''] = cluster.others(master);
  setReports(
    master,
    'koi_tell_check login passed 10',
    `koi_tell_check disk failed 1500 '${REMEDY}'`,
    `koi_tell_lag ${standby} 1048576 3145728`,
  );
  setReports(standby, `koi_tell_progress 'copies the data of ${master}' 1024 4096`);
  const seen = await cluster.until('the reports arrive', ({ runners }) => {
    const services = runners.flatMap((runner) => runner.services);
    return (
      services.some(({ lags }) => lags.length > 0) && services.some(({ progress }) => progress)
    );
  });
  return { master, standby, other, seen };
}

async function metricsOf(host: string): Promise<string> {
  return await (await fetch(`http://${cluster.httpAddress(host)}/metrics`)).text();
}

test.before('start', async () => {
  cluster = await TestCluster.start({ http: true, web: false, addServices: addService });
});
test.after.always('remove', () => cluster.close());

test.serial('a promote script learns whether its lease holds', async (t) => {
  const { master } = await cluster.untilSettled();
  await cluster.until('it is promoted', ({ runners }) =>
    runners.some(({ services }) => services.every(({ state }) => state === ServiceState.PROMOTED)),
  );
  t.is(readFileSync(fileOf(master, 'lease'), 'utf8'), '0\n1\n');
});

test.serial('a failed check blocks the verdict, and the metrics have all reports', async (t) => {
  const { master, standby, seen } = await makeTrouble();
  t.deepEqual(seen.blocked, [`the master ${master}: base: check disk has failed: ${REMEDY}`]);
  const metrics = await metricsOf(master);
  t.regex(metrics, /^koi_failover_possible\{.*\} 0$/m);
  t.regex(metrics, /^koi_check_result\{.*service="base",check="disk",result="failed"\} 1$/m);
  t.regex(metrics, /^koi_check_result\{.*check="login",result="failed"\} 0$/m);
  t.true(Number(/^koi_check_age_seconds\{.*check="disk"\} (.*)$/m.exec(metrics)?.[1]) >= 1.5);
  t.regex(metrics, /^koi_status_age_seconds\{.*service="base"\} \d/m);
  t.regex(metrics, new RegExp(`^koi_standby_lag_bytes\\{.*standby="${standby}"\\} 1048576$`, 'm'));
  t.regex(metrics, /^koi_standby_replay_lag_bytes\{.*\} 3145728$/m);
  t.regex(metrics, /^koi_progress_active\{.*\} 0$/m);
  t.deepEqual((await metricsOf(standby)).match(/(?<=^koi_progress_\w+\{.*\} )\d+$/gm), [
    '1',
    '1024',
    '4096',
  ]);
  t.regex(cluster.host(master).tail(), /base: check disk has failed/);
});

const withPromtool = skipIfMissing(test.serial, missingProgram(PROMTOOL, 'prometheus'));

withPromtool('promtool accepts these metrics', async (t) => {
  const { master, standby } = await makeTrouble();
  for (const host of [master, standby]) {
    const input = await metricsOf(host);
    t.like(spawnSync(PROMTOOL, ['check', 'metrics'], { input, encoding: 'utf8' }), { status: 0 });
  }
});

const withBrowser = skipIfMissing(test.serial, missingProgram('chromium'));

withBrowser(
  'the page shows them as text, and a remedy stays selected while its age changes',
  async (t) => {
    t.timeout(90_000);
    const { master, standby, other } = await makeTrouble();
    const browser = await launchChromium();
    t.teardown(() => browser.close());
    const page = await browser.newPage();
    await page.goto(`http://${cluster.httpAddress(other)}/ui`);
    await page.getByText(`lag of ${standby}: 1.0 MiB on disk, 3.0 MiB in replay`).waitFor();
    await page.getByText(`copies the data of ${master}: 1.0 KiB of 4.0 KiB`).waitFor();
    t.is(await page.locator('progress').getAttribute('value'), '1024');
    t.true((await page.innerText('#failover')).endsWith(`check disk has failed: ${REMEDY}`));
    t.regex(
      await page.innerText('#hosts p.bad'),
      /^✗ check disk has failed \(tried \d+\.\d s ago\): remove <img/,
    );
    t.is(await page.locator('img').count(), 0);
    await page.evaluate("getSelection().selectAllChildren(document.querySelector('#hosts p.bad'))");
    setReports(master, `koi_tell_check disk failed 600000 '${REMEDY}'`);
    await page.getByText('(tried 10 min ago)').waitFor();
    t.is(
      await page.evaluate('getSelection().toString().trim()'),
      `✗ check disk has failed (tried 10 min ago): ${REMEDY}`,
    );
  },
);

test.serial('nothing is left of reports that are taken back, or of a dead host', async (t) => {
  const { master, standby } = await makeTrouble();
  setReports(master);
  await cluster.until('it is READY', ({ blocked }) => blocked.length === 0);
  t.notRegex(await metricsOf(master), /koi_check|koi_standby/);
  cluster.host(standby).kill();
  const { runners } = await cluster.until('the standby is not heard', (seen) =>
    seen.runners.some(({ state }) => state === RunnerState.DISCONNECTED),
  );
  t.deepEqual(
    runners.flatMap(({ services }) => services.filter(({ progress }) => progress)),
    [],
  );
});
