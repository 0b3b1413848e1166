// Tests the limit of a wait for an answer.
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { NoAnswer, waitAtMost, within } from './waiting.ts';

test.serial('a pause of the host does not use up the limit', async (t) => {
  const answer = Promise.withResolvers<string>();
  const waiting = within(1_000, answer.promise);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100);
  await sleep(10);
  await sleep(10);
  answer.resolve('late');
  t.is(await waiting, 'late');
});

test.serial('without an answer the wait ends', async (t) => {
  await t.throwsAsync(within(300, new Promise(() => {})), { instanceOf: NoAnswer });
});

test('an error is thrown during a limited wait, and reported after it', async (t) => {
  const error = new Error('the disk has failed');
  const reported: unknown[] = [];
  const report = (late: unknown) => void reported.push(late);
  await t.throwsAsync(waitAtMost(1_000, Promise.reject(error), report), { is: error });
  const work = Promise.withResolvers<void>();
  await waitAtMost(1, work.promise, report);
  work.reject(error);
  await sleep(0);
  t.deepEqual(reported, [error]);
});
