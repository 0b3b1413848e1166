// Reads the lease that koi-runner stores for the other processes of its host. deadman-watch.ts writes it.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { UPTIME_STEP, uptime } from '@koi/lib/loop/uptime';
import type { LeaseUpdate } from '../../core/facts/effect.ts';
import { readText } from './text-file.ts';

/** Returns the directory with the lease file and koi-deadman's other files. Scripts get it as KOI_LEASE. */
export function leaseDirectoryOf(stateDirectory: string): string {
  return join(stateDirectory, 'deadman');
}

/** Reads the stored lease, with its end in milliseconds since boot. Its epoch is 0 if there is none. */
export function readLease(stateDirectory: string): Omit<LeaseUpdate, 'demoteGrace'> {
  return leaseIn(leaseDirectoryOf(stateDirectory));
}

/**
 * M4: whether the stored lease is of the epoch `wanted` and still holds: no demotion has begun, and time is left or
 * maintenance is on. koi_has_lease in koi-service.sh has the same rule.
 */
export function hasLease(leaseDirectory: string, wanted: number): boolean {
  const { epoch, end, maintenance } = leaseIn(leaseDirectory);
  if (epoch !== wanted || existsSync(join(leaseDirectory, `lock.${epoch}`))) return false;
  return maintenance || uptime() + UPTIME_STEP <= end;
}

function leaseIn(leaseDirectory: string): Omit<LeaseUpdate, 'demoteGrace'> {
  const text = readText(join(leaseDirectory, 'lease'));
  const [, epoch, end, maintenance] = /^(\d+) (\d+) ([01])$/m.exec(text) ?? [];
  return { epoch: Number(epoch ?? 0), end: Number(end ?? 0), maintenance: maintenance === '1' };
}
