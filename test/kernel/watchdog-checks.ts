// Checks that the watchdog of the host with its own kernel is armed, and causes no needless reset.
import type { ExecutionContext } from 'ava';
import type { KernelCluster } from './kernel-cluster.ts';
import { sinceBoot } from './sightings.ts';

/** Waits until the kernel reports that the watchdog's timer runs, or that it does not. */
export async function untilWatchdogIs(cluster: KernelCluster, state: 'active' | 'inactive') {
  await cluster.untilTrue(`the watchdog is ${state}`, async () => {
    return (await cluster.a.type('cat /sys/class/watchdog/watchdog0/state')).trim() === state;
  });
}

/** Plays a story on the armed master, and checks that it is neither reset nor fenced. Returns the hosts' turns. */
export async function assertNoReset(
  t: ExecutionContext,
  cluster: KernelCluster,
  story: () => Promise<unknown>,
): Promise<string> {
  const { a } = cluster;
  await a.untilBooted();
  await cluster.returnToMachine();
  await untilWatchdogIs(cluster, 'active');
  const [since, resets, calls] = [sinceBoot(), a.resets.length, await cluster.fenceCalls()];
  try {
    await story();
    // A timer that the story has left running ends in this time.
    await cluster.outlastLease();
  } finally {
    t.is(a.resets.length, resets, `a was reset\n${a.tell()}`);
  }
  t.is(await cluster.fenceCalls(), calls, a.tell());
  await cluster.untilSettled();
  const turns = cluster.turnsSince(since);
  t.log(`active: ${turns}`);
  t.regex(turns, /^a( b)?$/, a.tell());
  return turns;
}
