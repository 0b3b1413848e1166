// Tests the elector's web page in a real browser: in normal operation, during a failover, on a small screen, without a
// mouse, and with enough contrast.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import type { Browser, Page } from 'playwright-core';
import { TestCluster } from '../cluster/test-cluster.ts';
import { launchChromium } from './browser.ts';

const test = skipIfMissing(anyTest.serial, missingProgram('chromium'));

/** A service name that would run a script if the page used it as markup. */
const HOSTILE = '<img src=x onerror=alert(1)>';

let cluster: TestCluster | undefined;
let browser: Browser | undefined;

anyTest.before('start', async () => {
  cluster = await TestCluster.start({
    http: true,
    addServices: (_host, services) => {
      mkdirSync(join(services, `30-${HOSTILE}`));
    },
  });
  browser = await launchChromium();
});
anyTest.after.always('remove', async () => {
  await browser?.close();
  await cluster?.close();
});

/** Waits until one element of the page has this text, and returns the text of the whole page. */
async function untilSays(page: Page, what: RegExp): Promise<string> {
  await page.getByText(what).filter({ visible: true }).first().waitFor();
  return page.innerText('body');
}

async function visit(t: ExecutionContext) {
  if (cluster === undefined || browser === undefined) throw new Error('nothing has started');
  const { master } = await cluster.untilSettled();
  const [asked = ''] = cluster.others(master);
  const page = await browser.newPage({ viewport: { width: 1_000, height: 900 } });
  page.setDefaultTimeout(20_000);
  t.teardown(async () => {
    if (!t.passed) t.log(await page.innerText('body'));
    await page.close();
  });
  await page.goto(`http://${cluster.httpAddress(asked)}/ui`);
  return { cluster, page, master, asked };
}

test('it shows the master, and updates during a failover', async (t) => {
  const { cluster, page, master, asked } = await visit(t);
  const before = await untilSays(page, new RegExp(`^${master} is master$`));
  t.true(before.includes(`READY: if ${master} fails, another host takes over`));
  t.true(before.includes(`As ${asked} sees it`));
  t.true(before.includes(HOSTILE), 'names are text');
  t.is(await page.locator('img').count(), 0);
  cluster.host(master).kill();
  await untilSays(page, /No contact with \w, the last master/);
  const after = await untilSays(page, /Failover from \w to \w: nobody was master for at least \d/);
  const next = (await cluster.untilSettled()).master;
  t.true(after.includes(`${next} is master`));
  t.regex(
    await untilSays(page, /BLOCKED: no standby would take over/),
    new RegExp(`^Cause: only 1 of 3 electors would be left.*\nRemedy: start ${master}\\.`, 'm'),
  );
  t.is(await page.title(), `BLOCKED · ${next} is master · ${cluster.name}`);
  cluster.host(master).start();
  await untilSays(page, /another host takes over/);
});

/** The lowest contrast between a text and its background, by the formula of WCAG. */
const CONTRAST = `(() => {
  const numbers = (colour) => colour.match(/[\\d.]+/g).map(Number);
  const light = (colour) => {
    const [red, green, blue] = numbers(colour).map((part) => {
      const share = part / 255;
      return share <= 0.04045 ? share / 12.92 : ((share + 0.055) / 1.055) ** 2.4;
    });
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
  };
  const ground = (at) => {
    const colour = getComputedStyle(at).backgroundColor;
    return numbers(colour)[3] === 0 ? ground(at.parentElement) : colour;
  };
  const texts = [...document.body.querySelectorAll('*')].filter((one) =>
    [...one.childNodes].some((node) => node.nodeType === 3 && node.data.trim() !== '') && one.offsetParent);
  return Math.min(...texts.map((one) => {
    const [high, low] = [light(getComputedStyle(one).color), light(ground(one))].sort((a, b) => b - a);
    return (high + 0.05) / (low + 0.05);
  }));
})()`;

test('it is readable on a phone, in dark colours, by keyboard and by screen reader', async (t) => {
  const { page } = await visit(t);
  await untilSays(page, /is master/);
  await page.setViewportSize({ width: 340, height: 700 });
  for (const colours of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme: colours });
    t.true(Number(await page.evaluate(CONTRAST)) >= 4.5, colours);
    const width = await page.evaluate('document.documentElement.scrollWidth');
    t.true(Number(width) <= 340, 'no horizontal scrolling');
  }
  t.is(await page.locator('h1, h2').count(), 3);
  t.is(await page.locator('#headline').getAttribute('role'), 'status');
  await page.keyboard.press('Tab');
  t.is(await page.locator(':focus').innerText(), 'This data as JSON');
});
