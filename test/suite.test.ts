// Tests with the real ava, on small projects of test files, which results a run gets and which files run again.
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { ROOT } from '../packaging/bundles.ts';
import type { Result } from './results.ts';
import { runSuite, type SuiteResults } from './suite.ts';

/** `late` and `wrong` fail only in the first run of their file. */
const PRELUDE = `
import { existsSync, writeFileSync } from 'node:fs';
import test from 'ava';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { assertWithin } from '${ROOT}/test/deadline.ts';
const isFirst = !existsSync(import.meta.filename + '.ran');
writeFileSync(import.meta.filename + '.ran', '');
const fine = (t) => t.is(1, 1);
const late = async (t) => { fine(t); assertWithin('the failover', isFirst ? 2 : 1, 1); };
const wrong = (t) => t.false(isFirst);
`;

/** Runs test files, given by name and code, with koi's configuration of ava. */
function run(
  t: ExecutionContext,
  files: Readonly<Record<string, string>>,
  secondTries: readonly string[] = [],
): Promise<SuiteResults> {
  const cwd = mkdtempSync(join(tmpdir(), 'koi-suite-'));
  t.teardown(() => rmSync(cwd, { recursive: true }));
  symlinkSync(join(ROOT, 'node_modules'), join(cwd, 'node_modules'));
  mkdirSync(join(cwd, 'test'));
  for (const name of ['ava.config.js', 'test/file-mask.ts', 'test/property-seed.ts']) {
    symlinkSync(join(ROOT, name), join(cwd, name));
  }
  writeFileSync(join(cwd, 'package.json'), '{ "type": "module" }');
  for (const [name, code] of Object.entries(files)) {
    writeFileSync(join(cwd, `${name}.test.ts`), PRELUDE + code);
  }
  return runSuite([['ava', '--concurrency=2']], secondTries, { cwd, stdio: 'ignore' });
}

function lines(results: readonly Result[]): readonly string[] {
  return results.map(({ file, title, outcome }) => `${file}: ${title}: ${outcome}`).toSorted();
}

test.serial('only a missed deadline of a listed test gets a second try', async (t) => {
  const files = {
    listed: "test('late', late); test('fine', fine);",
    hook: "test.before('start', late); test('fine', fine);",
    unlisted: "test('late', late); test('other', fine);",
    wrong: "test('wrong', wrong);",
    always: "test('late', async () => assertWithin('the failover', 2, 1));",
  };
  const listed = [
    'listed.test.ts: late',
    'hook.test.ts',
    'unlisted.test.ts: other',
    'wrong.test.ts',
    'always.test.ts',
  ];
  const { results, retried } = await run(t, files, listed);
  t.deepEqual(lines(results), [
    'always.test.ts: late: missed-deadline',
    'hook.test.ts: fine: passed',
    'listed.test.ts: fine: passed',
    'listed.test.ts: late: passed',
    'unlisted.test.ts: late: missed-deadline',
    'unlisted.test.ts: other: passed',
    'wrong.test.ts: wrong: failed',
  ]);
  t.deepEqual(lines(retried), [
    'always.test.ts: late: missed-deadline',
    'hook.test.ts: start: missed-deadline',
    'listed.test.ts: late: missed-deadline',
  ]);
});

test.serial('any other failure in its file takes the second try away', async (t) => {
  const files = {
    test: "test('late', late); test('a commit is lost', wrong);",
    hook: "test('late', late); test.afterEach.always('one master', wrong);",
    crash: "test.serial('late', late); test('exit', () => process.exit(0));",
    assertion: "test('late', (t) => t.notThrowsAsync(late(t)));",
  };
  const listed = Object.keys(files).map((name) => `${name}.test.ts`);
  const { results, retried } = await run(t, files, listed);
  t.deepEqual(retried, []);
  const failed = results.filter(({ outcome }) => outcome === 'failed').map(({ file }) => file);
  t.deepEqual([...new Set(failed)].toSorted(), listed.toSorted());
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
    'at values.test.ts:11\nDifference (- actual, + expected):\n- 1\n+ 0\nthe log',
  );
  t.is(causeIn('thrown'), 'at thrown.test.ts:11\nError: no room\nthe log');
  t.is(causeIn('hook'), 'at hook.test.ts:11\nError: no start');
  t.is(causeIn('crash'), 'at crash.test.ts:11\nError: no module');
});

for (const code of [0, 3]) {
  test.serial(`a command that ends with ${code} and leaves no results has failed`, async (t) => {
    const { results } = await runSuite([['sh', '-c', `exit ${code}`]], [], { stdio: 'ignore' });
    t.like(results, [{ file: '', outcome: 'failed' }]);
  });
}
