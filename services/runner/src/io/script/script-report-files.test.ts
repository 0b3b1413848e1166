// Tests that each report of a script is read once, and that unreadable ones are ignored.
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { replicationIn, ScriptReportFiles } from './script-report-files.ts';

test('a value that cannot be read is ignored, so that it does not replace the value in the cluster', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-reports-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const reportFiles = new ScriptReportFiles(directory);
  const file = join(reportFiles.directoryOf('web'), 'value');
  writeFileSync(file, 'all');
  t.deepEqual(reportFiles.take('web'), { value: 'all' });
  t.false(existsSync(file));
  // Even root cannot read a directory as a file.
  mkdirSync(file);
  t.deepEqual(reportFiles.take('web'), {});
});

test('what needs a restart is read once', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-reports-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const reportFiles = new ScriptReportFiles(directory);
  const file = join(reportFiles.directoryOf('web'), 'pending');
  writeFileSync(file, 'max_connections');
  t.deepEqual(reportFiles.take('web'), { pendingRestart: 'max_connections' });
  t.true(existsSync(file));
  t.deepEqual(reportFiles.take('web'), {});
});

test('the time until the next status is a number of milliseconds', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-reports-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const reportFiles = new ScriptReportFiles(directory);
  const file = join(reportFiles.directoryOf('web'), 'rest');
  writeFileSync(file, '10000');
  t.deepEqual(reportFiles.take('web'), { rest: 10_000 });
  writeFileSync(file, 'soon');
  t.deepEqual(reportFiles.take('web'), {});
});

test('a durable position is read beside a sealed one, and only if it is a position', (t) => {
  t.deepEqual(replicationIn('durable 3.7\nposition 3.9\n'), { durable: '3.7', position: '3.9' });
  t.deepEqual(replicationIn('durable 0/16B3748\n'), {});
});
