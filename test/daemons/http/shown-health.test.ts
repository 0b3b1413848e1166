// Tests that Prometheus accepts the checks, lag and progress of a service, and that the web page shows them.
import { spawnSync } from 'node:child_process';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { REMEDY, ReportingCluster } from '../cluster/reporting-cluster.ts';
import type { TestCluster } from '../cluster/test-cluster.ts';
import { launchChromium } from './browser.ts';

const PROMTOOL = '/usr/bin/promtool';

let reporting: ReportingCluster;
let cluster: TestCluster;

test.before('start', async () => {
  reporting = await ReportingCluster.start();
  cluster = reporting.cluster;
});
test.after.always('remove', () => cluster.close());

const withPromtool = skipIfMissing(test.serial, missingProgram(PROMTOOL, 'prometheus'));

withPromtool('promtool accepts their metrics', async (t) => {
  const { master, standby } = await reporting.makeTrouble();
  for (const host of [master, standby]) {
    const input = await reporting.metricsOf(host);
    t.like(spawnSync(PROMTOOL, ['check', 'metrics'], { input, encoding: 'utf8' }), { status: 0 });
  }
});

const withBrowser = skipIfMissing(test.serial, missingProgram('chromium'));

withBrowser(
  'the page shows them as text, and a check stays selected while its age changes',
  async (t) => {
    t.timeout(90_000);
    const { master, standby, other } = await reporting.makeTrouble();
    const browser = await launchChromium();
    t.teardown(() => browser.close());
    const page = await browser.newPage();
    await page.goto(`http://${cluster.httpAddress(other)}/ui`);
    await page.getByText(`lag of ${standby}: 1.0 MiB on disk, 3.0 MiB in replay`).waitFor();
    await page.getByText(`copies the data of ${master}: 1.0 KiB of 4.0 KiB`).waitFor();
    t.is(await page.locator('progress').getAttribute('value'), '1024');
    t.is(
      await page.innerText('#failover'),
      '! BLOCKED: koi would attempt a failover, but its success is in doubt.',
    );
    t.true((await page.innerText('#reasons')).includes(`fails the check disk: ${REMEDY}`));
    t.regex(
      await page.innerText('#hosts p.bad'),
      /^✗ check disk has failed \(tried \d+\.\d s ago\): see above$/,
    );
    t.is(await page.locator('img').count(), 0);
    await page.evaluate("getSelection().selectAllChildren(document.querySelector('#hosts p.bad'))");
    reporting.setReports(master, `koi_tell_check disk failed 600000 '${REMEDY}'`);
    await page.getByText('(tried 10 min ago)').waitFor();
    t.is(
      await page.evaluate('getSelection().toString().trim()'),
      '✗ check disk has failed (tried 10 min ago): see above',
    );
    reporting.setReports(master, 'koi_tell_check keeps-running failed 10 crashes');
    await page.getByText('✗ DOWN: base is failing.').waitFor();
    t.is((await page.innerText('body')).match(/crashes/g)?.length, 1, 'the error is shown once');
    t.regex(await page.innerText('#reasons'), /^Cause: base on .* crashes.*\nRemedy: fix that on /);
  },
);
