// Tests the way from the shell functions for checks, lag and progress to what koi-runner reads, in each shell that may
// be /bin/sh.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { COUNT_MAX } from '@koi/lib/rpc/wire-value';
import test, { type ExecutionContext } from 'ava';
import { parseReportTexts } from '../reports/report-texts.ts';
import { ScriptReportFiles } from './script-report-files.ts';

const FUNCTIONS = fileURLToPath(
  new URL('../../../../../packaging/koi-service.sh', import.meta.url),
);

function open(t: ExecutionContext, shell: string) {
  const directory = mkdtempSync(join(tmpdir(), 'koi-reports-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const files = new ScriptReportFiles(directory);
  // Without programs on the path, only builtins work.
  const env = { KOI_TELL: files.directoryOf('web'), PATH: directory };
  return {
    file: join(env.KOI_TELL, 'health'),
    take: () => files.take('web').report,
    run: (lines: string, ...values: readonly string[]) =>
      spawnSync(shell, ['-euc', `. '${FUNCTIONS}'\n${lines}`, 'script', ...values], {
        env,
        encoding: 'utf8',
        // With a socket as its input, bash would read its startup files.
        stdio: ['ignore', 'ignore', 'pipe'],
      }),
  };
}

for (const shell of ['/bin/dash', '/bin/bash']) {
  test(`${shell}: the reports of a script are read once, and only their owner can read them`, (t) => {
    const { run, take, file } = open(t, shell);
    const lines = [
      'umask 000',
      'koi_tell_check disk passed 5',
      'koi_tell_check 2nd-login warning 0 "it is slow"',
      'koi_tell_check disk failed 12 "it is full"',
      'koi_tell_check name failed - "wait" move',
      'koi_tell_lag b.example 0',
      'koi_tell_lag c 16 32',
      'koi_tell_progress "copies the data of a" 7',
      'koi_tell_durable 3.16',
    ];
    t.like(run(lines.join('\n')), { status: 0, stderr: '' });
    t.deepEqual(take(), {
      replication: { durable: '3.16' },
      health: {
        checks: [
          { name: 'disk', result: 'failed', age: 12, text: 'it is full' },
          { name: '2nd-login', result: 'warning', age: 0, text: 'it is slow' },
          { name: 'name', result: 'failed', age: 0, text: 'wait', untried: true, prevents: 'move' },
        ],
        lags: [
          { host: 'b.example', bytes: 0, replayBytes: undefined },
          { host: 'c', bytes: 16, replayBytes: 32 },
        ],
        progress: { text: 'copies the data of a', doneBytes: 7, totalBytes: undefined },
      },
    });
    t.deepEqual(take(), {});
    t.is(statSync(file).mode & 0o777, 0o600);
  });

  test(`${shell}: the time of a takeover and the last rule are read, and a huge time is cut`, (t) => {
    const { run, take } = open(t, shell);
    run('koi_tell_takeover 1200 80 "it replays"\nkoi_tell_rule one\nkoi_tell_rule follows');
    const takeover = { backlog: 1_200, promotion: 80, text: 'it replays' };
    t.like(take(), { rule: 'follows', health: { takeover } });
    run(`koi_tell_takeover ${'9'.repeat(40)} 0`);
    t.deepEqual(take().health?.takeover, { backlog: 604_800_000, promotion: 0, text: '' });
  });

  test(`${shell}: a text of several lines is one report`, (t) => {
    const { run, take } = open(t, shell);
    const text = 'no\ncheck disk passed 0\r\nlag b 0 0\t\\n %s $(id) *\n';
    run('koi_tell_check disk failed 0 "$1"\nkoi_tell_progress "$1"', text);
    const flat = 'no check disk passed 0 lag b 0 0 \\n %s $(id) *';
    t.deepEqual(take().health, {
      checks: [{ name: 'disk', result: 'failed', age: 0, text: flat }],
      lags: [],
      progress: { text: flat, doneBytes: undefined, totalBytes: undefined },
    });
  });

  test(`${shell}: wrong arguments are refused with the reason`, (t) => {
    const { run, take } = open(t, shell);
    const names = ['', 'Disk', '-a', 'a b', 'a\nb', 'a'.repeat(65)];
    const calls = [
      ...names.map((name) => ['koi_tell_check', name, 'failed', '0']),
      ['koi_tell_check', 'disk', 'ok', '0'],
      ['koi_tell_check', 'disk', 'failed'],
      ['koi_tell_check', 'disk', 'failed', '-1'],
      ['koi_tell_lag', 'b 0\nlag c', '0'],
      ['koi_tell_lag', 'b', '1.5'],
      ['koi_tell_lag', 'b', '1', '1\n'],
      ['koi_tell_progress', 'copies', '1 GB'],
      ['koi_tell_progress', 'copies', '1', '\t'],
      ['koi_tell_takeover', '1.5', '0'],
      ['koi_tell_takeover', '1'],
      ['koi_tell_rule', 'a\ntakeover 0 0'],
      ['koi_tell_durable', '1.2\naccept-loss'],
    ];
    for (const call of calls) {
      const { status, stderr } = run('"$@"', ...call);
      t.deepEqual([status, stderr.startsWith(`${call[0]} expects `)], [1, true], call.join(' '));
    }
    t.deepEqual(take(), {});
  });

  test(`${shell}: nothing piles up under a koi-runner that does not know the file`, (t) => {
    const { run, file } = open(t, shell);
    rmSync(file);
    t.like(run('koi_tell_check disk passed 0'), { status: 0, stderr: '' });
    t.false(existsSync(file));
  });
}

test('a file that was removed is there again for the next script', (t) => {
  const { take, file } = open(t, '/bin/sh');
  rmSync(file);
  take();
  t.true(existsSync(file));
});

test('texts and numbers that are too large for a report are cut, so the check still counts', (t) => {
  const health = `check disk failed ${'9'.repeat(400)} ${'😀'.repeat(5_000)}\n`;
  const [{ age, text = '' } = {}] = parseReportTexts({ health }).report.health?.checks ?? [];
  t.is(age, COUNT_MAX);
  t.true(text.length <= 700 && text.isWellFormed() && text.endsWith('…'));
});

test('a report that an elector would refuse is left out, and a check warns of it', (t) => {
  const health = [
    'check Disk failed 0',
    'check disk broken 0',
    'lag .b 0 0',
    'lag b -1',
    'progress',
    'chek',
  ];
  const replication = ['durable 0/16B3748', 'replicas some b', 'read-replica fast', 'in-force x'];
  for (const texts of [
    ...health.map((line) => ({ health: line })),
    ...replication.map((line) => ({ replication: line })),
    { rest: 'soon' },
    { data: '1..2' },
    { value: 'a\0b' },
    { value: 'x'.repeat(1_025) },
  ]) {
    const { report, problem } = parseReportTexts(texts);
    t.regex(problem ?? '', /^koi is ignoring /, JSON.stringify(texts));
    const checks = [{ name: 'valid-reports', result: 'warning', age: 0, text: problem }];
    t.deepEqual(report, { health: { checks, lags: [], progress: undefined } });
  }
  t.deepEqual(parseReportTexts({ replication: 'in-force \n' }), { report: {} });
});
