// Tests that each report of a script is read once, and that unreadable ones are ignored.
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { REPORT_BYTES_MAX, ScriptReportFiles } from './script-report-files.ts';

test('a value that cannot be read is ignored, so that it does not replace the value in the cluster', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-reports-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const reportFiles = new ScriptReportFiles(directory);
  const file = join(reportFiles.directoryOf('web'), 'value');
  writeFileSync(file, 'all');
  t.deepEqual(reportFiles.take('web').report, { value: 'all' });
  t.false(existsSync(file));
  // Even root cannot read a directory as a file.
  mkdirSync(file);
  t.deepEqual(reportFiles.take('web').report, {});
});

test('what needs a restart is read once', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-reports-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const reportFiles = new ScriptReportFiles(directory);
  const file = join(reportFiles.directoryOf('web'), 'pending');
  writeFileSync(file, 'max_connections');
  t.deepEqual(reportFiles.take('web').report, { pendingRestart: 'max_connections' });
  t.true(existsSync(file));
  t.deepEqual(reportFiles.take('web').report, {});
});

test('the time until the next status is a number of milliseconds', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-reports-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const reportFiles = new ScriptReportFiles(directory);
  const file = join(reportFiles.directoryOf('web'), 'rest');
  writeFileSync(file, '10000');
  t.deepEqual(reportFiles.take('web').report, { rest: 10_000 });
  t.deepEqual(reportFiles.take('web').report, {});
});

test('a file beyond the limit is not read, and that is reported', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-reports-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const reportFiles = new ScriptReportFiles(directory);
  writeFileSync(join(reportFiles.directoryOf('web'), 'health'), 'x'.repeat(REPORT_BYTES_MAX + 1));
  t.is(
    reportFiles.take('web').problem,
    'its report is ignored, because it is larger than 64 KiB: health',
  );
  t.falsy(reportFiles.take('web').problem);
});
