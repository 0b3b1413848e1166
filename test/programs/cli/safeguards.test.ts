// Tests what `koi-admin why` shows of watchdogs, and of the protection against a lack of memory.
import { WatchdogState } from '@koi/gen/koi/cluster/v1/runner_pb';
import anyTest, { type ExecutionContext } from 'ava';
import { startFake } from './fake-elector.ts';
import { koiAdmin } from './koi-admin.ts';

// koi-admin waits only a second for an elector, and all tests here share one event loop with theirs.
const test = anyTest.serial;

async function why(
  t: ExecutionContext,
  safeguards: readonly object[],
  ...words: readonly string[]
) {
  const { address } = await startFake(t, {
    explanation: { master: 'a', safeguards: [...safeguards] },
  });
  const { out } = await koiAdmin(['why', ...words, '--elector', address]);
  return out.split('\n').filter((text) => /^(watchdog|memory)/.test(text));
}

const UNSET = { host: 'd', fenceHook: false };

test('why shows the watchdog of each host that reports one, or that it has none', async (t) => {
  const having = (host: string, state: WatchdogState, device = 'softdog') => ({
    host,
    fenceHook: false,
    watchdog: { device, state },
  });
  const hosts = [
    having('a', WatchdogState.ARMED, '/dev/watchdog0'),
    having('b', WatchdogState.IDLE),
    having('c', WatchdogState.FAILED),
  ];
  t.deepEqual(await why(t, [...hosts, UNSET, { host: 'w' }]), [
    'watchdog: armed on a (/dev/watchdog0), idle on b (softdog), failed on c (softdog), not set on d',
  ]);
  const watchdog = { device: '/dev/watchdog0', state: WatchdogState.IDLE, lastingName: 'softdog' };
  t.deepEqual(await why(t, [{ ...UNSET, watchdog }]), [
    'watchdog: idle on d (/dev/watchdog0, which is softdog)',
  ]);
  t.deepEqual(await why(t, [UNSET]), []);
  t.deepEqual(await why(t, [UNSET], 'd'), ['watchdog: not set on d']);
  t.deepEqual(await why(t, [], 'd'), []);
});

test('why names each memory problem once, with the daemons that have it', async (t) => {
  const hosts = [
    { host: 'a', runnerMemoryProblem: 'no cgroup', electorMemoryProblem: 'no cgroup' },
    { host: 'b', runnerMemoryProblem: 'no cgroup' },
    { host: 'w', electorMemoryProblem: 'no right' },
  ];
  t.deepEqual(await why(t, hosts), [
    'memory protection was refused for koi-runner on a, b and koi-elector on a: no cgroup',
    'memory protection was refused for koi-elector on w: no right',
  ]);
});

test('why explains the master and the runners before it names a memory problem', async (t) => {
  const { address } = await startFake(t, {
    explanation: {
      master: 'a',
      text: 'a is master',
      candidates: [{ runner: 'a', master: true }],
      safeguards: [{ host: 'a', runnerMemoryProblem: 'no cgroup' }],
    },
  });
  const { out } = await koiAdmin(['why', '--elector', address]);
  t.regex(out, /^a is master\nrunners now\n.*\nmemory protection was refused/);
});
