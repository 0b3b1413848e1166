// `npm run pictures`: runs the demo, kills its master's host, and writes what happens into docs/pictures: a recording
// of the terminal, and a screenshot of the web page.
import { execFile, spawn } from 'node:child_process';
import { on, once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { ROOT } from '../../packaging/bundles.ts';
import { launchChromium } from '../http/browser.ts';
import { type RecordedLine, recordingSvg } from './terminal-recording.ts';

const PICTURES = join(ROOT, 'docs/pictures');
const HOSTS = ['a', 'b', 'c'];

const demo = spawn(process.execPath, ['examples/demo/main.ts'], {
  cwd: ROOT,
  stdio: ['ignore', 'pipe', 'inherit'],
});
const output = on(createInterface({ input: demo.stdout }), 'line', {
  signal: AbortSignal.timeout(60_000),
});

const recording: RecordedLine[] = [];
let start = 0;

function record(text: string): void {
  start ||= performance.now();
  recording.push({ at: performance.now() - start, text });
}

/** Reads the demo's lines up to one with a pattern, and returns that. */
async function readUntil(pattern: RegExp, each = (_: string) => {}): Promise<string> {
  for (;;) {
    const [line = ''] = (await output.next()).value ?? [];
    each(line);
    if (pattern.test(line)) return line;
  }
}

/** Runs a command. The recording has it without the demo's temporary paths. */
async function type(shown: string, program: string, ...words: string[]): Promise<string> {
  record(`$ ${shown}`);
  const { stdout } = await promisify(execFile)(program, words, { cwd: ROOT });
  for (const line of stdout.trimEnd().split('\n')) record(line);
  return stdout;
}

async function photograph(address: string): Promise<void> {
  const browser = await launchChromium();
  try {
    const page = await browser.newPage({ viewport: { width: 960, height: 400 } });
    await page.goto(address);
    await page.getByText('promoted').first().waitFor();
    await page.screenshot({ path: join(PICTURES, 'web-page.png'), fullPage: true });
  } finally {
    await browser.close();
  }
}

try {
  const pages = (await readUntil(/in a browser/)).match(/http:\S+/g) ?? [];
  const [, directory = ''] = /--config (\S+)\/koi\.yaml/.exec(await readUntil(/--config/)) ?? [];
  const admin = (...words: string[]) => {
    const program = 'services/admin-cli/bin/koi-admin';
    const config = `--config=${directory}/koi.yaml`;
    return type(`koi-admin ${words.join(' ')}`, program, config, ...words);
  };
  await readUntil(/answers: /);
  // The standbys need a status before they are ready.
  await sleep(3_000);
  const [, master = ''] =
    /^READY: (\w) is master/.exec(await admin('get-cluster', '--check')) ?? [];
  await sleep(1_500);
  await type(`kill-host ${master}`, 'sh', 'examples/demo/kill-host', directory, master);
  // Lines from before the kill may still wait to be read.
  record(await readUntil(/is silent/));
  await readUntil(/answers: /, record);
  await sleep(1_500);
  await admin('why');
  writeFileSync(join(PICTURES, 'failover.svg'), recordingSvg(recording));
  await photograph(pages[HOSTS.findIndex((host) => host !== master)] ?? '');
  console.log('written docs/pictures/failover.svg and web-page.png');
} finally {
  if (demo.kill()) await once(demo, 'exit');
}
