// Limits this process and its children to a share of one processor, as a hypervisor throttles a guest. It uses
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

type Files = Readonly<Record<string, string>>;

/** What differs between the two versions of cgroups. */
interface Controller {
  readonly root: string;
  /** Finds a process's cgroup in /proc/self/cgroup. */
  readonly own: RegExp;
  /** What to write for a quota in microseconds, for a cgroup with parts, and for a very high weight. */
  limit(quota: number): Files;
  readonly parent: Files;
  readonly heavy: Files;
}

const VERSION_1: Controller = {
  root: '/sys/fs/cgroup/cpu',
  own: /^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)$/m,
  limit: (quota) => ({
    'cpu.cfs_period_us': `${PERIOD_MICROSECONDS}`,
    'cpu.cfs_quota_us': `${quota}`,
  }),
  parent: {},
  heavy: { 'cpu.shares': '102400' },
};

const VERSION_2: Controller = {
  root: '/sys/fs/cgroup',
  own: /^0::(.*)$/m,
  limit: (quota) => ({ 'cpu.max': `${quota} ${PERIOD_MICROSECONDS}` }),
  parent: { 'cgroup.subtree_control': '+cpu' },
  heavy: { 'cpu.weight': '10000' },
};

/** The parts that share the quota. A real-time priority would evade it, so a high weight stands in for that. */
type Part = 'favoured' | 'ordinary';

export class CpuQuota {
  readonly #controller: Controller;
  readonly #directory: string;
  /** The cgroup from which this process came. */
  readonly #home: string;

  /** There is no limit at first. */
  constructor() {
    const isVersion1 = existsSync(join(VERSION_1.root, 'cpu.cfs_quota_us'));
    this.#controller = isVersion1 ? VERSION_1 : VERSION_2;
    const { root, own, parent, heavy } = this.#controller;
    this.#home = join(root, own.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '');
    this.#directory = join(root, `koi-bench-${process.pid}`);
    try {
      write(root, parent);
      // Other work on this machine must not take the quota away.
      create(this.#directory, { ...parent, ...heavy });
      create(join(this.#directory, 'favoured'), heavy);
      create(join(this.#directory, 'ordinary'), {});
    } catch (cause) {
      if (existsSync(this.#directory)) removeTree(this.#directory);
      throw new Error('no CPU quota here: it needs root and the cpu controller', { cause });
    }
  }

  /** `share`: 1 is a whole processor. */
  limit(share: number): void {
    const quota = Math.round(share * PERIOD_MICROSECONDS);
    write(this.#directory, this.#controller.limit(quota));
  }

  /** Moves a process. Its later children stay in that part. */
  enter(part: Part, id = process.pid): void {
    moveTo(join(this.#directory, part), id);
  }

  /** Leaves the quota, and removes it when its other processes have ended. */
  async close(): Promise<void> {
    moveTo(this.#home, process.pid);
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

function create(directory: string, files: Files): void {
  mkdirSync(directory);
  write(directory, files);
}

function write(directory: string, files: Files): void {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
}

function moveTo(directory: string, id: number): void {
  writeFileSync(join(directory, 'cgroup.procs'), `${id}`);
}

function removeTree(directory: string): void {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    if (entry.isDirectory()) removeTree(join(directory, entry.name));
  }
  rmdirSync(directory);
}
