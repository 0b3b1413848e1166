// Tracks the processes of a service: everything that its scripts have left running. Cgroups find all of them
// (cgroup.ts). Without cgroups this file tracks process groups, which miss processes with their own session.
import { join } from 'node:path';
import {
  allProcesses,
  isGroupOf,
  livingMembers,
  type ProcessIdentity,
  parseIdentity,
  signalGroup,
} from './living-process.ts';
import { fileNameOf, makeDirectory, readText, restoreText, writeText } from './text-file.ts';

/** Where another program finds the processes of a service. */
export type ServiceTree =
  | { readonly kind: 'cgroup'; readonly directory: string }
  /** A file with one line per group: its number, and the start time of the process that led it. */
  | { readonly kind: 'groups'; readonly file: string };

export interface ProcessTrees {
  /** Where another program finds the processes of a service. That place exists after this call. */
  treeOf(service: string): ServiceTree;
  /** Returns the file into which a process writes 0 to join the service's cgroup. Empty without cgroups. */
  entranceOf(service: string): string;
  /** Called when a script starts, in its own group. Absent if the kernel tracks the processes. */
  began?(service: string, leader: ProcessIdentity): void;
  /** Returns pids that include all of the service's processes. Without cgroups, these are all on the host. */
  processesOf(service: string): readonly number[];
  /** Kills all current processes. Returns a function that checks whether they are gone. */
  kill(service: string): () => boolean;
  /** Writes its files again if somebody has removed them. Absent if the kernel tracks the processes. */
  restore?(): void;
  /** Removes the cgroups of a service without processes. */
  tidy?(service: string): void;
  close?(): void;
}

/**
 * Tracks the process groups of services, in one file per service. koi-deadman adds its own scripts to these
 * files.
 */
export class GroupTrees implements ProcessTrees {
  readonly #directory: string;
  /** The texts that this process has last written, by their files. */
  readonly #texts = new Map<string, string>();

  constructor(directory: string) {
    this.#directory = directory;
    makeDirectory(directory);
  }

  treeOf(service: string): ServiceTree {
    return { kind: 'groups', file: join(this.#directory, fileNameOf(service)) };
  }

  entranceOf(): string {
    return '';
  }

  began(service: string, leader: ProcessIdentity): void {
    const others = this.#groupsOf(service).filter(({ pid }) => pid !== leader.pid);
    const lines = [...others, leader].map(({ pid, start }) => `${pid} ${start}\n`);
    const file = join(this.#directory, fileNameOf(service));
    this.#texts.set(file, lines.join(''));
    writeText(file, lines.join(''));
  }

  restore(): void {
    for (const [file, text] of this.#texts) restoreText(file, text);
  }

  processesOf(): readonly number[] {
    return allProcesses();
  }

  kill(service: string): () => boolean {
    const groups = this.#groupsOf(service);
    for (const { pid } of groups) signalGroup(pid, 'SIGKILL');
    return () =>
      groups.every((group) => !isGroupOf(group) || livingMembers(group.pid).length === 0);
  }

  /** The groups that still have processes. */
  #groupsOf(service: string): readonly ProcessIdentity[] {
    const file = join(this.#directory, fileNameOf(service));
    const text = readText(file) || (this.#texts.get(file) ?? '');
    const leaders = text.split('\n').map(parseIdentity);
    return leaders.filter((leader) => leader !== undefined).filter(isGroupOf);
  }
}
