// Measures the CPU time, memory and sent data of all processes on one test host, as counted by the kernel.
import { readFileSync } from 'node:fs';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Instant } from '@koi/lib/base/time';
import { hostProcesses } from '../daemons/cluster/host-processes.ts';
import type { TestNetwork } from '../daemons/cluster/test-network.ts';

/** The parts that are counted separately. `scripts` includes everything that koi-runner starts for a script. */
export const PARTS = ['elector', 'runner', 'deadman', 'scripts'] as const;
type Part = (typeof PARTS)[number];

/** The totals of a host's processes at one moment. */
export interface HostReading {
  readonly at: Instant;
  /** CPU time in seconds. */
  readonly cpu: Readonly<Record<Part, number>>;
  /** Proportional set size in MB: memory that several processes share is divided between them. */
  readonly memory: Readonly<Record<Part, number>>;
  /** Bytes on the network, including all headers. */
  readonly sent: number;
}

/** The cost of a host: CPU time in seconds a minute, memory in MB, sent data in KB a second. */
export interface HostCost extends Omit<HostReading, 'at'> {
  readonly host: string;
}

/** Linux reports CPU time in hundredths of a second, whatever its internal clock is. */
const TICK = 0.01;

/**
 * The positions of the CPU times in /proc/PID/stat, counted after the process name: for the process itself, and for
 * its dead children.
 */
const OWN_TIMES = [11, 12] as const;
const CHILDRENS_TIMES = [13, 14] as const;

/** Reads a host's totals up to now. */
export function readHost(cluster: string, host: string, network: TestNetwork): HostReading {
  const cpu = { elector: 0, runner: 0, deadman: 0, scripts: 0 };
  const memory = { elector: 0, runner: 0, deadman: 0, scripts: 0 };
  const at = performance.now();
  for (const id of hostProcesses(cluster, host)) {
    try {
      const part = partOf(id);
      memory[part] += memoryOf(id);
      cpu[part] += cpuOf(id, OWN_TIMES);
      cpu[part === 'runner' ? 'scripts' : part] += cpuOf(id, CHILDRENS_TIMES);
    } catch (error) {
      // A script has ended meanwhile.
      if (!hasCode(error, 'ENOENT') && !hasCode(error, 'ESRCH')) throw error;
    }
  }
  return { at, cpu, memory, sent: sentBy(host, network) };
}

/** The cost of a host between two moments. */
export function costOf(host: string, before?: HostReading, after?: HostReading): HostCost {
  if (before === undefined || after === undefined) throw new Error(`${host} was not read`);
  const seconds = (after.at - before.at) / 1_000;
  const aMinute = (part: Part) => (60 * (after.cpu[part] - before.cpu[part])) / seconds;
  return {
    host,
    cpu: {
      elector: aMinute('elector'),
      runner: aMinute('runner'),
      deadman: aMinute('deadman'),
      scripts: aMinute('scripts'),
    },
    memory: after.memory,
    sent: (after.sent - before.sent) / 1_000 / seconds,
  };
}

function sentBy(host: string, network: TestNetwork): number {
  // The first eight numbers after the colon are about received data.
  const [, bytes] =
    /eth0:(?: +\d+){8} +(\d+)/.exec(network.run(host, 'cat', '/proc/net/dev')) ?? [];
  if (bytes === undefined) throw new Error(`${host} has no eth0`);
  return Number(bytes);
}

function partOf(id: number): Part {
  const command = readFileSync(`/proc/${id}/cmdline`, 'latin1');
  if (command.startsWith('koi-elector')) return 'elector';
  if (command.startsWith('koi-runner')) return 'runner';
  return command.includes('koi-deadman') ? 'deadman' : 'scripts';
}

/** CPU time of a process without its children, in seconds. */
export function ownCpuOf(id: number): number {
  return cpuOf(id, OWN_TIMES);
}

/** CPU time of a process and of its dead children, in seconds. */
export function cpuWithChildren(id: number): number {
  return cpuOf(id, [...OWN_TIMES, ...CHILDRENS_TIMES]);
}

function cpuOf(id: number, fields: readonly number[]): number {
  const stat = readFileSync(`/proc/${id}/stat`, 'latin1');
  const words = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fields.reduce((all, field) => all + Number(words[field]) * TICK, 0);
}

export function memoryOf(id: number): number {
  const rollup = readFileSync(`/proc/${id}/smaps_rollup`, 'latin1');
  const kibibytes = Number(/^Pss: +(\d+) kB$/m.exec(rollup)?.[1]);
  return (kibibytes * 1_024) / 1_000_000;
}
