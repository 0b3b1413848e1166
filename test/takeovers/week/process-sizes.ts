// Reads the memory and the open files of koi's lasting processes from the kernel.
import { readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import { hostProcesses } from '../../cluster/host-processes.ts';
import { PROGRAMS, type Reading } from '../plan/growth-judge.ts';

export function readSizes(cluster: string, hosts: readonly string[]): Reading {
  return hosts.flatMap((host) => hostProcesses(cluster, host).flatMap((id) => sizeOf(host, id)));
}

function sizeOf(host: string, id: number): Reading {
  try {
    const words = readFileSync(`/proc/${id}/cmdline`, 'latin1').split('\0');
    const program = PROGRAMS.find((name) => words.some((word) => basename(word, '.js') === name));
    if (program === undefined) return [];
    // The pages of Node's own file are left out: the kernel loads and drops them as it likes.
    const parts = readFileSync(`/proc/${id}/status`, 'latin1').matchAll(
      /^(?:RssAnon|VmSwap):\s+(\d+) kB$/gm,
    );
    const memory = [...parts].reduce((sum, [, size]) => sum + Number(size) * 1_024, 0) / 1_000_000;
    return [{ host, program, id, memory, files: readdirSync(`/proc/${id}/fd`).length }];
  } catch (error) {
    // The process has ended meanwhile.
    if (hasCode(error, 'ENOENT') || hasCode(error, 'ESRCH')) return [];
    throw error;
  }
}
