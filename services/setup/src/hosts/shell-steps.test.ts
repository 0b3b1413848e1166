// Tests which failures of a step end a command.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Failure } from '@koi/lib/terminal/command-failure';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import test from 'ava';
import { takeShellSteps } from './shell-steps.ts';

const SESSION = { options: {}, terminal: { out() {}, err() {} } } as unknown as CommandRun;

test('a step is repeated while nobody leads, and not after another failure', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'koi-steps-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const failingOnce = (code: number) => {
    const file = join(folder, `${code}`);
    return { title: 'orders', line: `echo >>${file}; [ $(wc -l <${file}) = 2 ] || exit ${code}` };
  };
  await takeShellSteps(SESSION, [failingOnce(3)], {});
  await t.throwsAsync(takeShellSteps(SESSION, [failingOnce(1)], {}), {
    message: /has failed: orders/,
  });
  t.deepEqual(
    ['3', '1'].map((name) => readFileSync(join(folder, name), 'utf8')),
    ['\n\n', '\n'],
  );
});

test('a wait ends at its own limit, and says what it leaves', async (t) => {
  const step = {
    title: 'waits',
    awaited: async () => 'd has no charter',
    limit: 10,
    leaves: 'maintenance is on',
  };
  const failure = await t.throwsAsync<Failure>(takeShellSteps(SESSION, [step], {}));
  t.is(failure.message, 'after 10 ms: d has no charter');
  t.true(failure.hints.includes('maintenance is on'));
});
