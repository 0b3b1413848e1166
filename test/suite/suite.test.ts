// Tests with the real ava, on small projects of test files, which results and times a run gets.
import {
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { ROOT } from '../../packaging/bundles.ts';
import type { Command } from './lanes.ts';
import type { Result } from './results.ts';
import { type BatchRun, runSuite } from './suite.ts';

const PRELUDE = `
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
const fine = (t) => t.is(1, 1);
const wrong = (t) => t.is(1, 2);
`;

/** The code of test files, by their names. */
type Files = Readonly<Record<string, string>>;

function run(t: ExecutionContext, files: Files): Promise<BatchRun> {
  return runBatch(['ava', '--concurrency=2'], projectWith(t, files));
}

/** Creates a directory with these files and koi's configuration of ava. */
function projectWith(t: ExecutionContext, files: Files): string {
  const cwd = mkdtempSync(join(tmpdir(), 'koi-suite-'));
  t.teardown(() => rmSync(cwd, { recursive: true }));
  symlinkSync(join(ROOT, 'node_modules'), join(cwd, 'node_modules'));
  mkdirSync(join(cwd, 'test/suite'), { recursive: true });
  for (const name of [
    'ava.config.js',
    'test/suite/file-mask.ts',
    'test/suite/property-seed.ts',
    'test/suite/log-directory.ts',
  ]) {
    symlinkSync(join(ROOT, name), join(cwd, name));
  }
  writeFileSync(join(cwd, 'package.json'), '{ "type": "module" }');
  for (const [name, code] of Object.entries(files)) {
    writeFileSync(join(cwd, `${name}.test.ts`), PRELUDE + code);
  }
  return cwd;
}

async function runBatch(command: Command, cwd = ROOT): Promise<BatchRun> {
  const [one] = await runSuite([{ part: 'trial', command, files: [] }], { cwd, stdio: 'ignore' });
  if (one === undefined) throw new Error('the batch has not run');
  return one;
}

function lines(results: readonly Result[]): readonly string[] {
  return results.map(({ file, title, outcome }) => `${file}: ${title}: ${outcome}`).toSorted();
}

test.serial('a failed test, a failed hook and a crash each count as failed', async (t) => {
  const { results } = await run(t, {
    test: "test('a', wrong); test('b', fine);",
    hook: "test('c', fine); test.afterEach.always('one master', wrong);",
    crash: "test('d', () => process.exit(0));",
  });
  const failed = results.filter(({ outcome }) => outcome === 'failed').map(({ file }) => file);
  t.deepEqual([...new Set(failed)].toSorted(), ['crash.test.ts', 'hook.test.ts', 'test.test.ts']);
});

test.serial('a run ends although a killed test has left a process behind', async (t) => {
  // That process keeps ava's pipe open. It ends by itself if this test fails.
  const killed = `
    import { spawn } from 'node:child_process';
    import { writeFileSync } from 'node:fs';
    test('a', () => {
      writeFileSync('left', String(spawn('sleep', ['90'], { stdio: 'inherit' }).pid));
      process.kill(process.pid, 'SIGKILL');
    });`;
  const cwd = projectWith(t, { killed });
  const { results } = await runBatch(['ava'], cwd);
  const left = Number(readFileSync(join(cwd, 'left'), 'utf8'));
  t.regex(readFileSync(`/proc/${left}/cmdline`, 'utf8'), /^sleep/, 'it still runs');
  process.kill(left);
  t.like(results, [{ file: 'killed.test.ts', outcome: 'failed' }]);
});

test.serial('a test has its duration, and that of its file includes the hooks', async (t) => {
  const { results, files, duration } = await run(t, {
    slow: "test.before(() => sleep(400)); test('a', async (t) => { await sleep(200); fine(t); });",
  });
  const ofTest = results[0]?.duration ?? 0;
  const ofFile = files.find(({ file }) => file === 'slow.test.ts')?.duration ?? 0;
  // Timers may be a millisecond early.
  t.true(ofTest > 190, `${ofTest}`);
  t.true(ofFile > ofTest + 300, `${ofFile}`);
  t.true(duration > ofFile);
});

test.serial('a test that does not run counts as skipped, with its need', async (t) => {
  const { results } = await run(t, {
    needs: "skipIfMissing(test, undefined, 'root')('a', wrong); skipIfMissing(test)('b', fine);",
    only: "test('c', wrong); test.only('d', fine);",
  });
  t.deepEqual(lines(results), [
    'needs.test.ts: a: skipped',
    'needs.test.ts: b: passed',
    'only.test.ts: c: skipped',
    'only.test.ts: d: passed',
  ]);
  t.is(results.find(({ title }) => title === 'a')?.missing, 'root');
});

test.serial('a failure has its place and its cause', async (t) => {
  const { results } = await run(t, {
    values: "test('a', (t) => t.is(1, 0, 'the log'));",
    thrown: "test('b', async () => { throw new Error('no room\\nthe log'); });",
    hook: "test.before(() => { throw new Error('no start'); }); test('c', fine);",
    crash: "throw new Error('no module');",
  });
  const causeIn = (name: string) => results.find(({ file }) => file === `${name}.test.ts`)?.cause;
  t.is(
    causeIn('values'),
    'at values.test.ts:7\nDifference (- actual, + expected):\n- 1\n+ 0\nthe log',
  );
  t.is(causeIn('thrown'), 'at thrown.test.ts:7\nError: no room\nthe log');
  t.is(causeIn('hook'), 'at hook.test.ts:7\nError: no start');
  t.is(causeIn('crash'), 'at crash.test.ts:7\nError: no module');
});

test.serial('only a failed file leaves its logs, and a later run leaves them alone', async (t) => {
  const logging = (verdict: string) => `
    import { mkdirSync, writeFileSync } from 'node:fs';
    import { keepLogs } from '@koi/lib/base/kept-logs.fixture';
    mkdirSync('hosts/a', { recursive: true });
    for (const name of ['runner.log', 'data']) writeFileSync('hosts/a/' + name, '');
    test.after.always(() => keepLogs('hosts'));
    test('a', ${verdict});`;
  const cwd = projectWith(t, { good: logging('fine'), bad: logging('wrong') });
  await runBatch(['ava'], cwd);
  await runBatch(['ava', 'good.test.ts'], cwd);
  const kept = globSync('*/*/hosts/*/*', { cwd: join(cwd, 'dist/failures') });
  t.deepEqual(
    kept.map((path) => path.replace(/^[^/]+/, 'RUN')),
    ['RUN/bad.test.ts/hosts/a/runner.log'],
  );
});

for (const code of [0, 3]) {
  test.serial(`a command that ends with ${code} and leaves no results has failed`, async (t) => {
    const { results } = await runBatch(['sh', '-c', `exit ${code}`]);
    t.like(results, [{ file: '', outcome: 'failed' }]);
  });
}
