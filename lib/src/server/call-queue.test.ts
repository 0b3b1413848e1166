// Tests when the calls of one caller start, with a clock that the test moves.
import test from 'ava';
import { FakeClock } from '../loop/fake-clock.fixture.ts';
import * as limits from '../rpc/limits.ts';
import { CallQueue } from './call-queue.ts';

const { burst, rate } = limits.CALLS_PER_CALLER;

function begin() {
  const clock = new FakeClock();
  const queue = new CallQueue(clock);
  const started: number[] = [];
  const make = (length: number, isStream = true) =>
    Array.from({ length }, (_, number) => ({ isStream, start: () => void started.push(number) }));
  return { clock, queue, started, make };
}

test('calls beyond the burst start later, in their order and at the allowed rate', (t) => {
  const { clock, queue, started, make } = begin();
  for (const call of make(burst + 2 * rate)) t.true(queue.add(call));
  t.is(started.length, burst);
  clock.pass(1_001);
  t.deepEqual(started, [...Array(burst + rate).keys()]);
});

test('a call that is not a stream waits until one of the running ones ends', (t) => {
  const { clock, queue, started, make } = begin();
  const calls = make(limits.CALLS_RUNNING_MAX + 2, false);
  for (const call of calls) queue.add(call);
  clock.pass(1_000);
  t.is(started.length, limits.CALLS_RUNNING_MAX);
  for (const call of calls.slice(0, 1)) queue.remove(call);
  t.is(started.length, limits.CALLS_RUNNING_MAX + 1);
});

test('a call that is cancelled while it waits never starts, and delays no other', (t) => {
  const { clock, queue, started, make } = begin();
  const calls = make(burst + rate + 1);
  for (const call of calls) queue.add(call);
  for (const call of calls.slice(burst, -1)) queue.remove(call);
  clock.pass(1_000 / rate + 1);
  t.deepEqual(started.slice(burst), [burst + rate]);
  t.false(queue.isFlooded);
});

test('calls without room to wait are refused, and too many of them are a flood for a moment', (t) => {
  const { clock, queue, make } = begin();
  for (const call of make(burst + limits.CALLS_WAITING_MAX)) t.true(queue.add(call));
  for (const call of make(limits.CALLS_WASTED.burst)) {
    t.false(queue.isFlooded);
    t.false(queue.add(call));
  }
  t.true(queue.isFlooded);
  clock.pass(100);
  t.false(queue.isFlooded);
});
