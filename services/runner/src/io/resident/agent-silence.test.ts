// Tests that an agent which hangs is silent, and one which gets no CPU is not.
import test from 'ava';
import { type ProcessWork, readWork } from '../process/living-process.ts';
import { AgentSilence } from './agent-silence.ts';

/** The silence after each of four seconds. */
function lengths(workAt: (second: number) => ProcessWork | undefined): readonly number[] {
  let second = 0;
  const silence = new AgentSilence(() => workAt(second++));
  return [1, 2, 3, 4].map(() => silence.add(1_000));
}

test('an agent that sleeps, is gone or computes without end is silent all the time', (t) => {
  const all = [1_000, 2_000, 3_000, 4_000];
  t.deepEqual(
    lengths(() => ({ isBusy: false, cpuTime: 70 })),
    all,
  );
  t.deepEqual(
    lengths(() => undefined),
    all,
  );
  // This process may have paused between its looks.
  t.deepEqual(
    lengths((second) => ({ isBusy: true, cpuTime: 5_000 * second })),
    all,
  );
});

test('an agent that waits for a CPU or its pages is silent only while it computes', (t) => {
  t.deepEqual(
    lengths((second) => ({ isBusy: true, cpuTime: 100 * second })),
    [1_000, 1_100, 1_200, 1_300],
  );
});

test('an answer ends the silence', (t) => {
  const silence = new AgentSilence(() => undefined);
  silence.add(1_000);
  silence.end();
  t.is(silence.add(1_000), 1_000);
});

test('the kernel reports the work of a process', (t) => {
  const { user, system } = process.cpuUsage();
  const work = readWork(process.pid);
  t.true(work?.isBusy);
  t.true(Math.abs((work?.cpuTime ?? 0) / ((user + system) / 1_000) - 1) < 0.5);
});
