// Tests what a standby keeps of its comparisons with a primary (T5).
import { setImmediate as settled, setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import type { Difference } from '../core/rules/differences.ts';
import { PrimaryComparison, RepeatedComparison } from './primary-comparison.ts';

const PORT: Difference = { name: 'port', turnsAway: true, text: 'port differs', remedy: 'Set it' };

test('T5: differences outlast a failed attempt, and a failure ends with the next comparison', async (t) => {
  let isUp = true;
  const comparison = new RepeatedComparison('a', async () => {
    if (!isUp) throw new Error('no answer');
    return [PORT];
  });
  const compareWith = async (isPrimaryUp: boolean) => {
    isUp = isPrimaryUp;
    comparison.refresh(0);
    await settled();
    return comparison.result;
  };
  const first = await compareWith(true);
  t.deepEqual(first.differences, [PORT]);
  t.deepEqual(await compareWith(false), first);
  t.is(comparison.lastAttempt?.failure?.why, 'no answer');
  comparison.note({ failure: 'a table is locked' });
  t.is((await compareWith(true)).failure, undefined);
});

test('T5: the time without a comparison counts only with a primary, and until the next one', async (t) => {
  const comparison = new PrimaryComparison('a');
  const timeAfterLook = async (hasPrimary: boolean) => {
    await sleep(2);
    comparison.countObservation(hasPrimary);
    return comparison.result.uncomparedFor;
  };
  await timeAfterLook(true);
  const time = await timeAfterLook(true);
  t.true(time > 0);
  t.is(await timeAfterLook(false), time);
  comparison.note({ madeAt: 1 });
  t.is(await timeAfterLook(true), 0);
});
