// Reads the lease in the state directory of a host's runner, which shows until when the runner may keep
// services promoted. The file uses the time since boot, from /proc/uptime.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Duration, Instant } from '@koi/lib/base/time';
import { uptime } from '@koi/lib/loop/uptime';

/** The stored lease. */
export interface KeptLease {
  /** 0 if the runner never had a lease. */
  readonly epoch: number;
  /** By the wall clock. It is up to 12 ms earlier than the runner's own value, never later. */
  readonly end: Instant;
}

/** Reads the lease from a runner's state directory. */
export function readKeptLease(stateDirectory: string): KeptLease {
  let text = '';
  try {
    text = readFileSync(join(stateDirectory, 'deadman', 'lease'), 'utf8');
  } catch {
    // The runner never had a lease.
  }
  const [epoch, end] = text.split(' ').map(Number);
  return { epoch: epoch ?? 0, end: wallOfBoot() + (end ?? 0) };
}

/** The required precision for the wall clock at a step of /proc/uptime, and how many steps are tried for that. */
const BRACKET: Duration = 1;
const stepsMax = 20;

/** The wall clock at the time of the boot, rounded down. */
function wallOfBoot(): Instant {
  let best = { width: Number.POSITIVE_INFINITY, boot: 0 };
  for (let step = 0; step < stepsMax && best.width > BRACKET; step += 1) {
    const before = uptime();
    let now = before;
    let [wallBefore, wallOfLook] = [0, Date.now()];
    // The step happened between the last reading of the old value and the first reading of the new one.
    while (now === before) {
      wallBefore = wallOfLook;
      wallOfLook = Date.now();
      now = uptime();
    }
    const width = Date.now() - wallBefore;
    if (width < best.width) best = { width, boot: wallBefore - now };
  }
  return best.boot;
}
