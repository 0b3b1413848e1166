// Lets one test file make something that takes long, while another one that needs it too waits.
import { spawnSync } from 'node:child_process';
import { closeSync, mkdirSync, openSync } from 'node:fs';
import { join } from 'node:path';

/** Runs a function while no other process, nor this one, runs such a function for the same directory. */
export function alone<T>(folder: string, make: () => T): T {
  mkdirSync(folder, { recursive: true });
  const lock = openSync(join(folder, 'lock'), 'a');
  try {
    // The lock belongs to the open file, so it remains when `flock` has ended. The kernel releases it if this
    // process dies.
    const { status } = spawnSync('flock', ['3'], { stdio: ['ignore', 'ignore', 'inherit', lock] });
    if (status !== 0) throw new Error(`cannot lock ${folder}`);
    return make();
  } finally {
    closeSync(lock);
  }
}
