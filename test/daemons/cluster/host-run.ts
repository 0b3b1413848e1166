// Creates the /run directories of test hosts. They are in memory, as on real hosts; on a disk, each renewal of
// a lease would wait for other writes.
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { removeHostCgroups } from './host-cgroups.ts';

const memory = '/dev/shm';

/**
 * The directory that contains a `run` directory for each host of a cluster. `directory` has the cluster's other
 * files.
 */
export function runOf(directory: string): string {
  return existsSync(memory) ? join(memory, `${basename(directory)}-run`) : join(directory, 'run');
}

/** Removes it, with the cgroups that are named there. */
export function removeRun(directory: string): void {
  const run = runOf(directory);
  for (const host of existsSync(run) ? readdirSync(run) : []) removeHostCgroups(join(run, host));
  rmSync(run, { recursive: true, force: true });
}
