// How long this host has been up, and the ID of its current boot. Several processes of a host use them to agree on
// moments.
import { openSync, readFileSync, readSync } from 'node:fs';
import type { Duration } from '../base/time.ts';

/** The uptime counts in steps of this length, and is rounded down. */
export const UPTIME_STEP: Duration = 10;

/** /proc/uptime stays open, because a daemon reads it each time it wakes up. */
let file: number | undefined;
const text = Buffer.alloc(32);

/** How long this host has been up, suspended time included. */
export function uptime(): Duration {
  file ??= openSync('/proc/uptime', 'r');
  const length = readSync(file, text, 0, text.length, 0);
  return Number.parseFloat(text.toString('latin1', 0, length)) * 1_000;
}

/** The kernel's ID of the current boot. */
export function readBootId(): string {
  return readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim();
}
