// Removes the cgroups that a test host's runner has created. If a test kills the whole host, no runner is left
// to do that.
import { readdirSync, readFileSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';

/** Removes the cgroups named in a runner's state directory when they have no processes. */
export function removeHostCgroups(stateDirectory: string): void {
  try {
    removeTree(readFileSync(join(stateDirectory, 'cgroup'), 'utf8').trim());
  } catch {
    // The runner has created none, or they are removed already.
  }
}

function removeTree(directory: string): void {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    if (entry.isDirectory()) removeTree(join(directory, entry.name));
  }
  rmdirSync(directory);
}
