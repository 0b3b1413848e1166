// Limits this process and all that it starts to a share of one processor, as a hypervisor throttles a guest. It uses
// the cpu controller of cgroup v2 or v1, and needs root.
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const PERIOD_MICROSECONDS = 100_000;

/** What differs between the two versions of cgroups. */
interface Controller {
  readonly root: string;
  /** Finds a process's cgroup in /proc/self/cgroup. */
  readonly own: RegExp;
  /** The files to write for a quota in microseconds, and for a weight far above the usual one. */
  limit(quota: number): Readonly<Record<string, string>>;
  readonly heavy: Readonly<Record<string, string>>;
}

const VERSION_1: Controller = {
  root: '/sys/fs/cgroup/cpu',
  own: /^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)$/m,
  limit: (quota) => ({
    'cpu.cfs_period_us': `${PERIOD_MICROSECONDS}`,
    'cpu.cfs_quota_us': `${quota}`,
  }),
  heavy: { 'cpu.shares': '102400' },
};

const VERSION_2: Controller = {
  root: '/sys/fs/cgroup',
  own: /^0::(.*)$/m,
  limit: (quota) => ({
    'cpu.max': `${quota} ${PERIOD_MICROSECONDS}`,
    'cgroup.subtree_control': '+cpu',
  }),
  heavy: { 'cpu.weight': '10000' },
};

/** The parts that share the quota. The observer goes first, so that the load does not stretch what it times. */
type Part = 'observer' | 'observed';

export class CpuQuota {
  readonly #directory: string;
  /** The cgroup from which this process came. */
  readonly #home: string;

  /** `share`: 1 is a whole processor. */
  constructor(share: number) {
    const isVersion1 = existsSync(join(VERSION_1.root, 'cpu.cfs_quota_us'));
    const { root, own, limit, heavy } = isVersion1 ? VERSION_1 : VERSION_2;
    this.#home = join(root, own.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '');
    this.#directory = join(root, `koi-bench-${process.pid}`);
    try {
      if (!isVersion1) writeFileSync(join(root, 'cgroup.subtree_control'), '+cpu');
      create(this.#directory, limit(Math.round(share * PERIOD_MICROSECONDS)));
      create(join(this.#directory, 'observer'), heavy);
      create(join(this.#directory, 'observed'), {});
    } catch (cause) {
      if (existsSync(this.#directory)) removeTree(this.#directory);
      throw new Error('no CPU quota here: it needs root and the cpu controller', { cause });
    }
  }

  /** Moves this process. What it starts from now on stays in that part. */
  enter(part: Part): void {
    moveTo(join(this.#directory, part));
  }

  /** Leaves the quota, and removes it when its other processes have ended. */
  async close(): Promise<void> {
    moveTo(this.#home);
    for (let attempts = 100; ; attempts -= 1) {
      try {
        return removeTree(this.#directory);
      } catch (error) {
        if (attempts === 0) throw error;
        await sleep(100);
      }
    }
  }
}

function create(directory: string, files: Readonly<Record<string, string>>): void {
  mkdirSync(directory);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
}

function moveTo(directory: string): void {
  writeFileSync(join(directory, 'cgroup.procs'), `${process.pid}`);
}

function removeTree(directory: string): void {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    if (entry.isDirectory()) removeTree(join(directory, entry.name));
  }
  rmdirSync(directory);
}
