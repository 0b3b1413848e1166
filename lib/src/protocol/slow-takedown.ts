// The warning that a lost lease would reset a host, which `koi-admin get-cluster` and `koi-setup watchdog` share.
import { type Duration, describeDuration } from '../base/time.ts';
import type { SlowTakedown } from './report.ts';

/** Warns that a lost lease would reset a host because a service is too slow. The caller adds the remedy. */
export function describeSlowTakedown(
  host: string,
  { service, demotion }: Omit<SlowTakedown, 'neededGrace'>,
  demoteGrace: Duration,
): string {
  const took = describeDuration(demotion);
  const cause = `judging by the last run of the scripts, it would take ${took} to demote ${service}`;
  const limit = `which is too long for a timing.demoteGrace of ${describeDuration(demoteGrace)}`;
  return `a lost lease would reset ${host}, even after a short network outage: ${cause}, ${limit}`;
}
