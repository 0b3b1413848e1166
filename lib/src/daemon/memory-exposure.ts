// Finds out what a lack of memory could do to this process: the kernel may kill it, or move it to swap. systemd's units
// and the launchers prevent both, if the host allows it.
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Returns a file of the kernel, or '' if this kernel lacks it. */
export type KernelReader = (path: string) => string;

export const readKernelFile: KernelReader = (path) => {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
};

/** Returns a sentence with cause and remedy for each way in which this process is exposed. `unit` is its program. */
export function memoryExposures(unit: string, read = readKernelFile): readonly string[] {
  const mayBeKilled = Number(read('/proc/self/oom_score_adj')) >= 0;
  // The first line has the headings.
  const hasSwap = read('/proc/swaps').trim().includes('\n');
  return [
    ...(mayBeKilled
      ? [
          'the kernel may kill this daemon first: OOMScoreAdjust= is not in effect, and needs CAP_SYS_RESOURCE',
        ]
      : []),
    ...(hasSwap && !forbidsSwap(read)
      ? [
          'this daemon may be swapped out: ' +
            `restart ${unit} through systemd, on a host with the cgroup v2 memory controller`,
        ]
      : []),
  ];
}

/** Whether this process's cgroup, or one above it, may use no swap. */
function forbidsSwap(read: KernelReader): boolean {
  const own = /^0::(\/.*)$/m.exec(read('/proc/self/cgroup'))?.[1];
  for (
    let cgroup = own;
    cgroup !== undefined;
    cgroup = cgroup === '/' ? undefined : dirname(cgroup)
  ) {
    if (read(join('/sys/fs/cgroup', cgroup, 'memory.swap.max')).trim() === '0') return true;
  }
  return false;
}
