// Takes a real cluster through all verdicts, and compares the API, koi-admin, koi-setup, the metrics, the messages,
// and the web page on a phone's screen.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { missingProgram, missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { openReceiver } from '../../../services/elector/src/io/notify/receiver.fixture.ts';
import { startKoiAdmin } from '../../programs/cli/koi-admin.ts';
import { ReportingCluster } from '../cluster/reporting-cluster.ts';
import { launchChromium } from './browser.ts';
import { readVerdicts, verdictsIn } from './verdict-readers.ts';

const test = skipIfMissing(anyTest, missingProgram('chromium'), missingRoot());

const EXIT_CODES = { READY: 0, BLOCKED: 1, DOWN: 1, UNKNOWN: 3 };
const PHONE = { width: 340, height: 600 };
const FULL_DISK = 'koi_tell_check disk failed 0 "it is full" serving';

/** What a person believes after these notifications. */
function verdictAfter(kinds: readonly string[]): keyof typeof EXIT_CODES {
  const lasts = (bad: string, good: string) => kinds.lastIndexOf(bad) > kinds.lastIndexOf(good);
  if (lasts('no-leader', 'protected')) return 'UNKNOWN';
  if (lasts('down', 'up')) return 'DOWN';
  return lasts('unprotected', 'protected') ? 'BLOCKED' : 'READY';
}

/** Starts the cluster, and looks at it through an elector that does not lead. */
async function start(t: ExecutionContext) {
  const browser = await launchChromium();
  t.teardown(() => browser.close());
  const people = await openReceiver();
  t.teardown(people.close);
  const reporting = await ReportingCluster.start({ times: { preset: 'patient' } });
  const { cluster } = reporting;
  t.teardown(() => cluster.close());
  const { master, leader } = await cluster.untilSettled();
  for (const host of cluster.others()) {
    const file = reporting.fileOf(host, 'elector.yaml');
    const notify = { people: people.url, after: '2s' };
    writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), notify }));
    cluster.host(host).signal('elector', 'SIGHUP');
  }
  await cluster.untilTrue('the cluster counts as protected', async () => {
    const { events } = await cluster.admin.of(leader).listEvents({});
    return events.some(({ rule }) => rule === 'protected');
  });
  const [asked = ''] = cluster.others(leader);
  const page = await browser.newPage({ viewport: PHONE });
  await page.goto(`http://${cluster.httpAddress(asked)}/ui`);
  const watch = startKoiAdmin(['watch', '--elector', `unix:${cluster.socket(asked, 'elector')}`]);
  t.teardown(watch.interrupt);
  const watched = () => watch.printed.out.split('\n').findLast(verdictsIn) ?? '';

  async function allShow(verdict: keyof typeof EXIT_CODES, reason = ''): Promise<void> {
    await people.until(() => verdictAfter(people.notices.map(({ kind }) => kind)) === verdict);
    await page.locator('#failover', { hasText: verdict }).waitFor();
    const { texts, exits } = await readVerdicts(cluster, asked, page);
    for (const [place, text] of Object.entries({ ...texts, watch: watched() })) {
      t.is(verdictsIn(text), verdict, `${place}: ${text}`);
      if (place !== 'api' && place !== 'metrics')
        t.true(text.includes(reason), `${place}: ${text}`);
    }
    t.deepEqual(exits, [EXIT_CODES[verdict], EXIT_CODES[verdict]]);
    t.is(await page.locator('#failover .good').count(), Number(verdict === 'READY'));
  }
  return { reporting, cluster, master, asked, page, watched, allShow, notices: people.notices };
}

test('all places show the same verdict in each state', async (t) => {
  t.timeout(450_000);
  const { reporting, cluster, master, asked, page, watched, allShow, notices } = await start(t);
  await allShow('READY');
  reporting.setReports(master, FULL_DISK);
  await allShow('DOWN', 'it is full');

  reporting.setReports(master);
  for (const host of cluster.others(master))
    reporting.setReports(host, 'koi_tell_check login failed 0 "no password"');
  await allShow('BLOCKED', 'no password');
  await allShow('BLOCKED', 'koi would attempt a failover');
  t.is(notices.findLast(({ kind }) => kind === 'unprotected')?.impact, 'risky-failover');
  const metrics = await (await fetch(`http://${cluster.httpAddress(asked)}/metrics`)).text();
  t.regex(String(metrics.match(/^koi_verdict_impact\{.*\} 1$/gm)), /^[^ ]+"risky-failover"\} 1$/);
  reporting.setReports(master, FULL_DISK);
  await allShow('DOWN', 'it is full');

  const noteHandBack = (service: string, stage: string, primary = master) => {
    const directory = reporting.fileOf(master, `handed-back/${service}`);
    mkdirSync(directory, { recursive: true });
    writeFileSync(`${directory}/note.json`, JSON.stringify({ stage, handover: { primary } }));
  };
  for (const host of cluster.others()) reporting.setReports(host);
  // koi still runs this service.
  noteHandBack('base', 'noted');
  // No client waits for a standby.
  noteHandBack('mail', 'noted', 'another-host');
  await allShow('READY');
  noteHandBack('shop', 'noted');
  await allShow('DOWN', `koi has released shop, but systemd has not taken over on ${master}`);
  noteHandBack('shop', 'released');
  await allShow('READY');

  // Like a host without power, a stopped process closes no connection.
  cluster.host(asked).signal('elector', 'SIGSTOP');
  const outdated = page.locator('#failover', { hasText: 'out of date' });
  const { y = PHONE.height, height = 1 } = (await outdated.boundingBox()) ?? {};
  t.true(y + height <= PHONE.height, 'it is seen without scrolling');
  t.is(verdictsIn(await page.innerText('body')), 'UNKNOWN');
  await until(() => watched().endsWith('UNKNOWN: this view is out of date'), { explain: watched });
  cluster.host(asked).signal('elector', 'SIGCONT');
  await until(() => watched().includes('READY'), { explain: watched });
  await allShow('READY');

  for (const host of cluster.others(asked)) cluster.host(host).kill();
  await allShow('UNKNOWN', 'nobody leads');
});
