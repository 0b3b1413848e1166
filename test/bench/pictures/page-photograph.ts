// Photographs the web page after a switchover, while the standby of a real database lags and a check has failed.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Browser, Page } from 'playwright-core';
import { launchChromium } from '../../daemons/http/browser.ts';
import { DatabaseCluster } from '../../databases/common/database-cluster.ts';
import { POSTGRESQL } from '../../databases/common/postgresql.ts';

const WITNESS = 'c';

/** The browser is outside of the hosts' network, so curl fetches for it. The cluster gets a plain name. */
async function openPage(browser: Browser, { network, koi }: DatabaseCluster): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 900, height: 300 } });
  page.setDefaultTimeout(120_000);
  const [program = '', ...words] = [...network.enter(WITNESS), 'curl', '-sS'];
  await page.route('**/*', async (route) => {
    const { stdout } = await promisify(execFile)(program, [...words, route.request().url()]);
    await route.fulfill({ body: stdout.replaceAll(koi.name, 'shop'), contentType: 'text/html' });
  });
  await page.goto(`http://${koi.httpAddress(WITNESS)}/ui`);
  return page;
}

/** Needs root, for the hosts' network. */
export async function photographPage(path: string): Promise<void> {
  const browser = await launchChromium();
  const cluster = new DatabaseCluster(POSTGRESQL, {
    witnesses: [WITNESS],
    http: true,
    store: false,
    times: { masterLease: 5_000 },
    // The hosts share a file system, so their paths differ.
    runnerFile: (text) => text.replace('"runner": {', '$& "differs": ["postgresql"],'),
  });
  try {
    await cluster.start();
    const page = await openPage(browser, cluster);
    const untilReady = (master: string) => page.getByText(`READY: if ${master} fails`).waitFor();
    await untilReady('a');
    await cluster.promote('b');
    await untilReady('b');
    cluster.servers.ask('a', 'select pg_wal_replay_pause()');
    cluster.servers.ask('b', 'create table orders as select generate_series(1, 300000) as number');
    await page.getByText(/MiB in replay/).waitFor();
    await page
      .getByText(/✗ check/)
      .first()
      .waitFor();
    await page.screenshot({ path, fullPage: true });
  } finally {
    await browser.close();
    await cluster.close();
  }
}
