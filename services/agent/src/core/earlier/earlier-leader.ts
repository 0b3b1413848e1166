// Recognises a leader of ef68232 or older, which keeps no in-sync set. Nothing in its messages tells it from a later
// one. But a later one makes a set as soon as there is a master, and asks to seal while there is none.
import type { Duration, Instant } from '@koi/lib/base/time';
import type { Invocation } from '../facts/invocation.ts';

/**
 * How long a leader may keep no in-sync set before it counts as an earlier release. A later one needs a few statuses.
 */
const SET_WAIT_MAX: Duration = 30_000;

interface SetWait {
  readonly memory: { readonly withoutSetSince: Instant | undefined };
  readonly now: Instant;
}

/**
 * Returns since when the leader has kept no in-sync set, to be remembered for the next decision. Undefined if it has a
 * set, asks this host to seal, or there has been no master yet: no leader has a set before the first master.
 */
export function withoutSetSince(
  { inSync, isSealing, value }: Invocation,
  { memory, now }: SetWait,
): Instant | undefined {
  if (inSync !== undefined || isSealing || value === '') return undefined;
  return memory.withoutSetSince ?? now;
}

/**
 * Returns advice to upgrade all hosts if the leader has kept no in-sync set for 30 s, and otherwise undefined. The text
 * only explains: no guarantee depends on it.
 */
export function earlierLeaderText({ memory, now }: SetWait): string | undefined {
  if (now - (memory.withoutSetSince ?? now) < SET_WAIT_MAX) return undefined;
  return (
    'the leading koi-elector or the master runs koi ef68232 or older, which does not track the hosts in sync. ' +
    'Run koi-admin maintenance on, upgrade all hosts, and then run koi-admin maintenance off'
  );
}

/**
 * Returns the message with which a host declines a promotion if there is no in-sync set to show that it has every
 * commit.
 */
export function whyNoSet(situation: SetWait): string {
  return earlierLeaderText(situation) ?? 'koi does not know yet which hosts are in sync';
}
