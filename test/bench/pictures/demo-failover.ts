// Runs the demo, kills its master's host and starts it again, and records the commands and the main events.
import { execFile, spawn } from 'node:child_process';
import { on, once } from 'node:events';
import { basename } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { ROOT } from '../../../packaging/bundles.ts';
import type { RecordedLine } from './terminal-recording.ts';

/** The demo prints more than a picture can hold. */
const MAIN_EVENTS = /does not answer| leads | is master | answers: /;

function run(program: string, ...words: string[]) {
  return promisify(execFile)(program, words, { cwd: ROOT });
}

export async function recordFailover(): Promise<readonly RecordedLine[]> {
  const demo = spawn(process.execPath, ['examples/demo/main.ts'], {
    cwd: ROOT,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const output = on(createInterface({ input: demo.stdout }), 'line', {
    signal: AbortSignal.timeout(120_000),
  });
  const recording: RecordedLine[] = [];
  let start = 0;

  function record(...lines: readonly string[]): void {
    start ||= performance.now();
    for (const text of lines) recording.push({ at: performance.now() - start, text });
  }

  /** Reads the demo's lines up to one with a pattern, and returns that. */
  async function readUntil(pattern: RegExp, each = (_: string) => {}): Promise<string> {
    for (;;) {
      const [line = ''] = (await output.next()).value ?? [];
      each(line);
      if (pattern.test(line)) return line;
    }
  }

  /** The recording has the commands without the demo's temporary paths and name. */
  async function untilReady(directory: string): Promise<string> {
    const words = [`--config=${directory}/koi.yaml`, 'get-cluster', '--check'];
    for (let tries = 0; tries < 30; tries += 1) {
      await sleep(1_000);
      const answer = await run('services/admin-cli/bin/koi-admin', ...words).catch(() => undefined);
      if (answer === undefined) continue;
      const line = answer.stdout.trim().replace(basename(directory), 'demo');
      record('$ koi-admin get-cluster --check', line);
      return line;
    }
    throw new Error('the demo does not become READY');
  }

  try {
    const [, directory = ''] = /--config (\S+)\/koi\.yaml/.exec(await readUntil(/--config/)) ?? [];
    await readUntil(/answers: /);
    const [, master = ''] = /(\w) is master/.exec(await untilReady(directory)) ?? [];
    await sleep(1_500);
    record('', `$ kill-host ${master}`);
    await run('sh', 'examples/demo/kill-host', directory, master);
    // Lines from before the kill may still wait to be read.
    record(await readUntil(/does not answer/));
    await readUntil(/answers: /, (line) => MAIN_EVENTS.test(line) && record(line));
    await sleep(1_500);
    record('', `$ start-host ${master}`);
    await run('sh', 'examples/demo/start-host', directory, master);
    await untilReady(directory);
    return recording;
  } finally {
    if (demo.kill()) await once(demo, 'exit');
  }
}
