// The warning that a lost lease would reset a host, which `koi-admin get-cluster` and `koi-setup watchdog` share.
import { type Duration, describeDuration } from '../base/time.ts';
import type { SlowTakedown } from './report.ts';

/** Says which service is too slow on a host, and what follows. The caller adds the remedy. */
export function describeSlowTakedown(
  host: string,
  { service, demotion }: Omit<SlowTakedown, 'neededGrace'>,
  demoteGrace: Duration,
): string {
  const took = describeDuration(demotion);
  const cause = `by the last times of the scripts, ${service} would be demoted only after ${took}`;
  const limit = `which is too late for a timing.demoteGrace of ${describeDuration(demoteGrace)}`;
  return `a lost lease would reset ${host}, as after a short network outage: ${cause}, ${limit}`;
}
