// Waits for the end of processes that are not our children: killed ones, and those of an earlier koi-runner.
// Nobody reports their end, so it must be checked.
import type { Duration } from '@koi/lib/base/time';

/** The next check comes after this share of the time that has passed, within these limits. */
const POLL_SHARE = 0.1;
const POLL_INTERVAL_MIN: Duration = 5;
const POLL_INTERVAL_MAX: Duration = 500;

/**
 * A process that has survived SIGKILL for this long hangs in the kernel. That is reported, and the wait
 * continues.
 */
const GONE_WAIT_MAX: Duration = 2_000;

export interface WhenGoneOptions {
  readonly isGone: () => boolean;
  /** Never called before `whenGone` has returned. */
  readonly onGone: () => void;
  /** Called if processes are left after `GONE_WAIT_MAX`. Absent if a long wait is normal. */
  readonly onLate?: () => void;
}

/**
 * Polls `isGone` at growing intervals, and calls `onGone` once the processes are gone. Returns a function that cancels
 * the wait.
 */
export function whenGone({ isGone, onGone, onLate }: WhenGoneOptions): () => void {
  const since = performance.now();
  let isLate = false;
  let timer = setTimeout(poll, 0);
  function poll(): void {
    if (isGone()) {
      onGone();
      return;
    }
    const passed = performance.now() - since;
    timer = setTimeout(
      poll,
      Math.min(Math.max(POLL_SHARE * passed, POLL_INTERVAL_MIN), POLL_INTERVAL_MAX),
    );
    if (isLate || passed < GONE_WAIT_MAX) return;
    isLate = true;
    onLate?.();
  }
  return () => clearTimeout(timer);
}
