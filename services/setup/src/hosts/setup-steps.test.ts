// Tests which failures of a step end a command.
import type { Failure } from '@koi/lib/terminal/command-failure';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import test from 'ava';
import { type Clock, retryWhileLeaderless, takeSteps, waitOutcome } from './setup-steps.ts';
import type { ShellResult } from './shell-host.ts';

const SESSION = {
  options: {},
  terminal: { out() {}, err() {}, onInterrupt() {} },
} as unknown as CommandRun;

function testClock(): Clock {
  let now = 0;
  return {
    now: () => now,
    async sleep(time) {
      now += time;
    },
  };
}

test('a command is repeated while nobody leads, and not after another failure', async (t) => {
  const lastCode = async (codes: number[]) => {
    const { code } = await retryWhileLeaderless(testClock(), async () => {
      const code = codes.shift() ?? 3;
      return { succeeded: code === 0, code, out: '', errors: '' };
    });
    return code;
  };
  t.is(await lastCode([3, 3, 0]), 0);
  t.is(await lastCode([1, 0]), 1);
  t.is(await lastCode([]), 3, 'it gives up in the end');
});

test('a command that counts each time is not repeated if it may have taken effect', async (t) => {
  const effects: ShellResult['effect'][] = [undefined, 'unknown', undefined];
  const command = async () => ({
    succeeded: false,
    code: 3,
    out: '',
    errors: '',
    effect: effects.shift(),
  });
  await retryWhileLeaderless(testClock(), command, false);
  t.is(effects.length, 1);
});

test('a wait ends at its own limit, and says what it leaves', async (t) => {
  const interpreter = {
    clock: testClock(),
    commandOf: () => undefined,
    attempt: async (_: { readonly kind: 'wait' }) => waitOutcome('d has no charter'),
  };
  const step = { kind: 'wait', title: 'waits', limit: 10, leaves: 'maintenance is on' } as const;
  const failure = await t.throwsAsync<Failure>(takeSteps(SESSION, interpreter, [step], {}));
  t.is(failure.message, 'timed out after 10 ms: d has no charter');
  t.true(failure.hints.includes('maintenance is on'));
});
