// Tests the order of reads, their rests and their limit.
import test from 'ava';
import { until } from '../base/until.fixture.ts';
import { READS_WAITING_MAX } from '../rpc/limits.ts';
import { ReadQueue } from './read-queue.ts';

test('callers take turns, and a cancelled read never starts', async (t) => {
  const queue = new ReadQueue();
  const started: string[] = [];
  const cancelled = () => started.push('x');
  for (const caller of 'aaaabb') queue.add(caller, () => started.push(caller));
  queue.add('x', cancelled);
  queue.remove('x', cancelled);
  await until(() => started.length >= 6);
  t.is(started.join(''), 'aababa');
});

test('reads rest for as long as they took', async (t) => {
  const queue = new ReadQueue();
  queue.add('a', () => {
    const before = process.cpuUsage();
    for (let used = 0; used < 80_000;) used = process.cpuUsage(before).user;
  });
  const endedAt = performance.now();
  await new Promise<void>((resolve) => queue.add('b', resolve));
  t.true(performance.now() - endedAt > 70);
});

test('a full queue refuses a read, unless it is the first of its caller', (t) => {
  const queue = new ReadQueue();
  const add = (caller: string) => queue.add(caller, () => {});
  for (let n = 0; n <= READS_WAITING_MAX; n += 1) t.true(add('a'));
  t.deepEqual(['a', 'b', 'b'].map(add), [false, true, false]);
});
