// Manages a cgroup for each service. Every process that its scripts start stays in it, even if it detaches, so
// the kernel can kill all of them at once.
import { existsSync, mkdirSync, readdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ProcessTrees, ServiceTree } from './process-tree.ts';
import { fileNameOf, readText } from './text-file.ts';

/**
 * Whether a cgroup or one below it may have processes. Zombies do not count. If it cannot be read, the answer
 * is yes.
 */
export function readPopulated(cgroup: string): boolean {
  const text = readText(join(cgroup, 'cgroup.events'));
  return text === '' ? existsSync(cgroup) : /^populated 1$/m.test(text);
}

/** Removes a cgroup and those below it, unless processes still run there. */
export function removeCgroup(cgroup: string): void {
  for (const child of childrenOf(cgroup)) removeCgroup(join(cgroup, child));
  try {
    rmdirSync(cgroup);
  } catch {
    // It is gone already, or still has processes.
  }
}

/**
 * The cgroups of all services in one directory. Scripts enter a numbered child cgroup, and each kill starts a new one.
 * So remaining processes of a kill can be told from the stop script that already runs. Each koi-runner starts a new
 * one, too: a server that shared its cgroup with wrappers then has it to itself, and can be frozen (S1).
 */
export class CgroupTrees implements ProcessTrees {
  readonly #directory: string;
  /** The services whose scripts this process has started. */
  readonly #entered = new Set<string>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  treeOf(service: string): ServiceTree {
    const directory = this.#cgroupOf(service);
    mkdirSync(directory, { recursive: true });
    return { kind: 'cgroup', directory };
  }

  entranceOf(service: string): string {
    const cgroup = this.#cgroupOf(service);
    const isFirst = !this.#entered.has(service);
    this.#entered.add(service);
    if (isFirst) for (const child of childrenOf(cgroup)) removeCgroup(join(cgroup, child));
    const number = highest(childrenOf(cgroup)) + (isFirst ? 1 : 0);
    const generation = join(cgroup, String(Math.max(1, number)));
    mkdirSync(generation, { recursive: true });
    return join(generation, 'cgroup.procs');
  }

  processesOf(service: string): readonly number[] {
    return cgroupsIn(this.#cgroupOf(service)).flatMap(processesIn);
  }

  kill(service: string): () => boolean {
    const cgroup = this.#cgroupOf(service);
    if (!existsSync(cgroup)) return () => true;
    const generations = childrenOf(cgroup);
    mkdirSync(join(cgroup, String(highest(generations) + 1)));
    writeFileSync(join(cgroup, 'cgroup.kill'), '1');
    const killed = generations.map((name) => join(cgroup, name));
    return () => {
      // The scripts of koi-deadman are in the service's cgroup itself, not in a numbered child.
      if (killed.some(readPopulated) || processesIn(cgroup).length > 0) return false;
      for (const generation of killed) removeCgroup(generation);
      return true;
    };
  }

  tidy(service: string): void {
    removeCgroup(this.#cgroupOf(service));
  }

  close(): void {
    removeCgroup(this.#directory);
  }

  #cgroupOf(service: string): string {
    return join(this.#directory, fileNameOf(service));
  }
}

function highest(generations: readonly string[]): number {
  return Math.max(0, ...generations.map(Number).filter(Number.isInteger));
}

function processesIn(cgroup: string): readonly number[] {
  return readText(join(cgroup, 'cgroup.procs')).split('\n').filter(Boolean).map(Number);
}

/** A cgroup and all below it. */
function cgroupsIn(cgroup: string): readonly string[] {
  return [cgroup, ...childrenOf(cgroup).flatMap((child) => cgroupsIn(join(cgroup, child)))];
}

function childrenOf(cgroup: string): readonly string[] {
  try {
    const entries = readdirSync(cgroup, { withFileTypes: true });
    return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
  } catch {
    return [];
  }
}
