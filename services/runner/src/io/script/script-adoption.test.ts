// Tests that scripts survive the end of koi-runner, and that the next one takes them over with their exit code,
// time limit and output.
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { UPTIME_STEP, uptime } from '@koi/lib/loop/uptime';
import test from 'ava';
import { livingMembers } from '../process/living-process.ts';
import { RunDirectories } from './run-directory.ts';
import { isRunning, Stage } from './script-stage.fixture.ts';
import { EXIT_UNPLACED } from './script-wrapper.ts';

const SLOW = { run: 1, service: 'slow', action: 'start' } as const;
const HANGS = { run: 1, service: 'hangs', action: 'start' } as const;

test('a script continues without koi-runner, and the next one learns how it ended', async (t) => {
  const stage = await Stage.open(t, { copied: true });
  await stage.started(stage.run('slow', 'start'));
  await stage.line(/^it begins$/);
  stage.succeed([SLOW]);
  stage.release();
  t.deepEqual(await stage.ended(1), { kind: 'exited', code: 5 });
  await stage.line(/^it ends$/);
  t.is(stage.news.filter(({ kind }) => kind === 'script-started').length, 2);
});

test('the end of a script without a running koi-runner is not lost', async (t) => {
  const stage = await Stage.open(t, { copied: true });
  const id = await stage.started(stage.run('slow', 'start'));
  stage.scripts.detach();
  stage.release();
  await stage.until('its end', () => (isRunning(id) ? undefined : true));
  t.false(stage.news.some(({ kind }) => kind === 'script-ended'));
  stage.succeed([SLOW]);
  t.deepEqual(await stage.ended(1), { kind: 'exited', code: 5 });
});

test('a script continues if koi-runner is killed', async (t) => {
  const stage = await Stage.open(t, { copied: true });
  const { services, stateDirectory } = stage;
  const program = fileURLToPath(new URL('./script-process.fixture.ts', import.meta.url));
  const parameters = [program, stateDirectory, services, 'slow', 'start'];
  const other = spawn(process.execPath, parameters, { stdio: ['ignore', 'pipe', 'inherit'] });
  await new Promise((resolve) => other.stdout.once('data', resolve));
  other.kill('SIGKILL');
  await new Promise((resolve) => other.once('exit', resolve));
  // The wrappers that waited for later scripts end with koi-runner.
  const wrapper = join(stateDirectory, 'koi-script');
  await stage.until('the end of the rest', () =>
    processesOf(wrapper).length === 1 ? true : undefined,
  );
  stage.uses('slow');
  stage.succeed([SLOW]);
  stage.release();
  t.deepEqual(await stage.ended(1), { kind: 'exited', code: 5 });
  await stage.line(/^it ends$/);
});

/** Changes the time limit of the only running script. */
function changeDeadline({ stateDirectory }: Stage, deadline: number): void {
  const runs = join(stateDirectory, 'runs');
  const file = join(runs, readdirSync(runs)[0] ?? '', 'order');
  const order = JSON.parse(readFileSync(file, 'utf8'));
  writeFileSync(file, JSON.stringify({ ...order, deadline }));
}

/** The processes that have a word in their command line. */
function processesOf(word: string): readonly string[] {
  return readdirSync('/proc').filter((id) => {
    try {
      return readFileSync(`/proc/${id}/cmdline`, 'utf8').split('\0').includes(word);
    } catch {
      return false;
    }
  });
}

test('an adopted script can be ended early, and has a moment to finish', async (t) => {
  const stage = await Stage.open(t);
  stage.run('slow', 'promote');
  await stage.line(/^it begins$/);
  stage.succeed([{ run: 1, service: 'slow', action: 'promote' }]);
  stage.scripts.cutShort(1);
  t.deepEqual(await stage.ended(1), { kind: 'cut-short' });
  await stage.line(/^it was told to end$/);
});

test('an adopted script that ignores SIGTERM gets SIGKILL', async (t) => {
  const stage = await Stage.open(t);
  const group = await stage.started(stage.run('ignores-term', 'start'));
  await stage.left();
  stage.succeed([{ run: 1, service: 'ignores-term', action: 'start' }]);
  stage.scripts.cutShort(1);
  t.deepEqual(await stage.ended(1), { kind: 'cut-short' });
  t.deepEqual(livingMembers(group), []);
});

test('an adopted script dies with its service', async (t) => {
  const stage = await Stage.open(t);
  const group = await stage.started(stage.run('ignores-term', 'start'));
  const child = await stage.left();
  stage.succeed([{ run: 1, service: 'ignores-term', action: 'start' }]);
  await stage.killed('ignores-term');
  t.deepEqual(await stage.ended(1), { kind: 'signalled', signal: 'SIGKILL' });
  t.deepEqual([livingMembers(group), isRunning(child)], [[], false]);
});

test('an adopted script keeps its time limit', async (t) => {
  const stage = await Stage.open(t);
  await stage.started(stage.run('hangs', 'start', { timeout: 3_600_000 }));
  stage.scripts.detach();
  // As if the script had run for an hour.
  const deadline = uptime() + 300;
  changeDeadline(stage, deadline);
  stage.succeed([HANGS]);
  t.deepEqual(await stage.ended(1), { kind: 'timed-out', after: 3_600_000 });
  t.true(uptime() >= deadline - 2 * UPTIME_STEP);
});

test('a time limit also ends without a running koi-runner', async (t) => {
  const stage = await Stage.open(t);
  const id = await stage.started(stage.run('hangs', 'start', { timeout: 3_600_000 }));
  stage.scripts.detach();
  changeDeadline(stage, uptime() - 1_000);
  t.true(isRunning(id));
  stage.succeed([HANGS]);
  t.deepEqual(await stage.ended(1), { kind: 'timed-out', after: 3_600_000 });
});

test('if a wrapper was killed, the end of its script is unknown, and the script is killed', async (t) => {
  const stage = await Stage.open(t);
  const wrapper = await stage.started(stage.run('ignores-term', 'start'));
  const child = await stage.left();
  stage.scripts.detach();
  process.kill(wrapper, 'SIGKILL');
  await stage.until('its end', () => (isRunning(wrapper) ? undefined : true));
  t.true(isRunning(child));
  stage.succeed([{ run: 1, service: 'ignores-term', action: 'start' }]);
  t.deepEqual(await stage.ended(1), { kind: 'unknown', reason: 'its wrapper was killed' });
  await stage.until('its end', () => (isRunning(child) ? undefined : true));
});

test('the end of a script without any files is unknown', async (t) => {
  const stage = await Stage.open(t);
  stage.succeed([HANGS]);
  t.deepEqual(stage.news, []);
  const end = await stage.ended(1);
  t.is(end.kind, 'unknown');
});

test('an order that no wrapper has followed is cancelled', async (t) => {
  const stage = await Stage.open(t);
  const { stateDirectory } = stage;
  const runs = new RunDirectories(join(stateDirectory, 'runs'));
  const place = { directory: '/', file: '/bin/true', kind: 'directory' } as const;
  const left = runs.create(
    { ...HANGS, ...place, timeout: 1_000, deadline: uptime() + 1_000 },
    { ...place, parameters: [], output: join(stateDirectory, 'output', 'x'), environment: {} },
  );
  stage.succeed([HANGS]);
  t.deepEqual(await stage.ended(1), { kind: 'unknown', reason: 'it had not started' });
  // Its wrapper reads the order too late, and finds it cancelled.
  const late = spawn('/bin/sh', [join(stateDirectory, 'koi-script'), '', 'hangs'], {
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  late.stdin.end(`usual ${left.path}\n`);
  t.is(await new Promise((resolve) => late.once('exit', resolve)), EXIT_UNPLACED);
});

test('a script that is not in the record is ended, which is logged but not reported to the core', async (t) => {
  const stage = await Stage.open(t);
  const id = await stage.started(stage.run('hangs', 'start'));
  const before = stage.news.length;
  // The same run number, but another script.
  stage.succeed([{ run: 1, service: 'slow', action: 'start' }]);
  await stage.until('its end', () => (isRunning(id) ? undefined : true));
  await stage.line(/^koi-runner has no record of this script: stopping it$/);
  await sleep(50);
  t.deepEqual(
    stage.news.slice(before).map(({ kind }) => kind),
    ['script-ended'],
  );
  t.is((await stage.ended(1)).kind, 'unknown');
});

test('run numbers may repeat after a record was lost', async (t) => {
  const stage = await Stage.open(t);
  const id = await stage.started(stage.run('ignores-term', 'start'));
  await stage.left();
  stage.succeed([]);
  stage.run('fails', 'start', { run: 1 });
  // The old script is killed a second later, which on a busy machine may be before the new one has ended.
  t.true(isRunning(id));
  t.deepEqual(await stage.ended(1), { kind: 'exited', code: 3 });
  await stage.until('its end', () => (isRunning(id) ? undefined : true));
});

test('a daemon survives koi-runner, and its output reaches the next one', async (t) => {
  const stage = await Stage.open(t);
  await stage.ended(stage.run('says-more', 'start'));
  const daemon = await stage.left();
  await stage.line(/^line 2$/);
  stage.scripts.detach();
  await sleep(300);
  t.true(isRunning(daemon));
  stage.succeed([]);
  // The output of the meantime has waited in the FIFO.
  await stage.line(/^line 20$/);
  const numbers = stage.lines.flatMap(({ text }) => /^line (\d+)$/.exec(text)?.[1] ?? []);
  t.deepEqual(numbers.map(Number), [...numbers.keys()]);
});

test('files from an earlier boot are removed', async (t) => {
  const stage = await Stage.open(t, { copied: true });
  const { stateDirectory } = stage;
  const id = await stage.started(stage.run('slow', 'start'));
  writeFileSync(join(stateDirectory, 'boot'), 'another\n');
  // Files that koi-deadman left on the earlier boot.
  mkdirSync(join(stateDirectory, 'deadman'));
  for (const name of ['lease', 'watch', 'lock.7', 'result', 'pid']) {
    writeFileSync(join(stateDirectory, 'deadman', name), '7 1 0\n');
  }
  stage.succeed([SLOW]);
  t.is((await stage.ended(1)).kind, 'unknown');
  t.deepEqual(readdirSync(join(stateDirectory, 'runs')), []);
  t.false(existsSync(join(stateDirectory, 'deadman')));
  t.not(readFileSync(join(stateDirectory, 'boot'), 'utf8'), 'another\n');
  stage.release();
  await stage.until('its end', () => (isRunning(id) ? undefined : true));
});

test('orders are removed after their end, and incomplete ones at the next start', async (t) => {
  const stage = await Stage.open(t);
  const runs = join(stage.stateDirectory, 'runs');
  await stage.ended(stage.run('fails', 'start'));
  t.deepEqual(readdirSync(runs), []);
  stage.scripts.detach();
  mkdirSync(join(runs, `${randomUUID()}-1`));
  writeFileSync(join(runs, 'notes'), '');
  stage.succeed([]);
  t.deepEqual(readdirSync(runs), ['notes']);
});
