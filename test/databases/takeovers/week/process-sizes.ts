// Reads the memory and the open files of koi's lasting processes from the kernel.
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import { hostProcesses } from '../../../daemons/cluster/host-processes.ts';
import { PROGRAMS, type ProcessSize, type Reading } from '../plan/growth-judge.ts';
import { type AgedSite, outputOf } from './aged-site.ts';

const COLLECTOR = join(import.meta.dirname, 'collect-garbage.ts');

/** An agent's garbage can stay for longer than half an hour, so it is collected first. */
export async function readSizes({ koi, members, network }: AgedSite): Promise<Reading> {
  const sizes: ProcessSize[] = [];
  for (const host of members) {
    const read = () => hostProcesses(koi.name, host).flatMap((id) => sizeOf(host, id));
    const ids = read().flatMap(({ program, id }) => (program === 'koi-deadman' ? [] : [id]));
    const [enter = '', ...words] = [...network.enter(host), process.execPath, COLLECTOR];
    const heaps: number[] = JSON.parse(await outputOf(enter, ...words, ...ids.map(String)));
    sizes.push(...read().map((size) => ({ ...size, heap: heaps[ids.indexOf(size.id)] })));
  }
  return sizes;
}

function sizeOf(host: string, id: number): Reading {
  try {
    const words = readFileSync(`/proc/${id}/cmdline`, 'latin1').split('\0');
    const program = PROGRAMS.find((name) => words.some((word) => basename(word, '.js') === name));
    if (program === undefined) return [];
    const status = readFileSync(`/proc/${id}/status`, 'latin1');
    // This is a child that Node has just forked. The collector's signal would end it.
    if (program !== 'koi-deadman' && /^Threads:\s+1$/m.test(status)) return [];
    // The pages of Node's own file are left out: the kernel loads and drops them as it likes.
    const parts = status.matchAll(/^(?:RssAnon|VmSwap):\s+(\d+) kB$/gm);
    const memory = [...parts].reduce((sum, [, size]) => sum + Number(size) * 1_024, 0) / 1_000_000;
    return [{ host, program, id, memory, files: readdirSync(`/proc/${id}/fd`).length }];
  } catch (error) {
    // The process has ended meanwhile.
    if (hasCode(error, 'ENOENT') || hasCode(error, 'ESRCH')) return [];
    throw error;
  }
}
