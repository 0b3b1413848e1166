// Tests which logs a run leaves.
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { leaveLogsOfFailures } from './failure-logs.ts';

const leaves = test.macro((t, failed: readonly string[], left: readonly string[]) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-logs-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  const files = ['a', 'b'].map((file) => ({ file, duration: 1 }));
  for (const { file } of files) mkdirSync(join(directory, file));
  const results = failed.map((file) => ({ file, title: 'a test', outcome: 'failed' as const }));
  leaveLogsOfFailures({ results, files }, directory);
  t.deepEqual(existsSync(directory) ? readdirSync(directory) : [], [...left]);
});

test('a run that passes leaves no logs', leaves, [], []);
test('a failure leaves the logs of its file', leaves, ['b'], ['b', 'failures.txt']);
test('a failure without a file leaves all logs', leaves, [''], ['a', 'b', 'failures.txt']);
