// Finds, signals and kills processes. A process is identified by its number and its start time, because the
// number alone can be reused. /proc is read synchronously: a lock cannot wait for an answer, and all of Node's
// threads may be waiting for a disk.
//
// Every script has its own process group, so that the processes that it leaves behind can be killed with it. A
// child that opens its own session leaves the group.

import { readdirSync } from 'node:fs';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { readText } from './text-file.ts';

/** Identifies one process. No later process has the same identity. */
export interface ProcessIdentity {
  readonly pid: number;
  /** In clock ticks since the host's boot: field 22 of /proc/PID/stat. */
  readonly start: string;
}

/** The state of a process as the kernel reports it. */
export interface ProcessState extends ProcessIdentity {
  /** R, S, D, T (stopped), t (traced), Z (zombie), X and others. */
  readonly phase: string;
  readonly group: number;
}

export interface ProcessWork {
  /** It computes, or waits for a CPU or a disk. */
  readonly isBusy: boolean;
  readonly cpuTime: Duration;
}

/** The unit of the times in /proc. */
const CLOCK_TICK: Duration = 10;

/** The fields of /proc/PID/stat from the third on: state, parent, group and so on. */
function readFields(pid: number): readonly string[] | undefined {
  const text = readText(`/proc/${pid}/stat`);
  // The second field is the name in parentheses, which may contain any character.
  return text === '' ? undefined : text.slice(text.lastIndexOf(')') + 2).split(' ');
}

/** Undefined if there is no such process. */
export function readWork(pid: number): ProcessWork | undefined {
  const fields = readFields(pid);
  if (fields === undefined) return undefined;
  const cpuTime = CLOCK_TICK * (Number(fields[11]) + Number(fields[12]));
  return { isBusy: fields[0] === 'R' || fields[0] === 'D', cpuTime };
}

/** Reads the state of the process with this pid from /proc, even of a zombie. Undefined if there is none. */
export function readProcess(pid: number): ProcessState | undefined {
  const fields = readFields(pid);
  if (fields === undefined) return undefined;
  const [phase = ''] = fields;
  return { pid, start: fields[19] ?? '', phase, group: Number(fields[2]) };
}

/** Returns the pid and start time of this process. Throws if /proc cannot be read. */
export function ownIdentity(): ProcessIdentity {
  const own = readProcess(process.pid);
  if (own === undefined) throw new Error('/proc cannot be read: koi needs it mounted');
  return { pid: own.pid, start: own.start };
}

/** The current state of a process. Undefined if it has ended. Zombies count as ended. */
export function findLiving({ pid, start }: ProcessIdentity): ProcessState | undefined {
  const found = readProcess(pid);
  return found?.start === start && runs(found) ? found : undefined;
}

function runs({ phase }: ProcessState): boolean {
  return phase !== 'Z' && phase !== 'X';
}

/** Signals a process, or a group by its negative number. Signal 0 only checks. Returns false if it does not exist. */
function send(signal: NodeJS.Signals | 0, to: number): boolean {
  try {
    return process.kill(to, signal);
  } catch (error) {
    // It exists, but we may not signal it.
    return hasCode(error, 'EPERM');
  }
}

/** Sends SIGKILL to a process, or to the group that it leads, if it still has the same identity. */
export function killLiving(target: ProcessIdentity, whole: 'process' | 'group'): void {
  if (findLiving(target) === undefined) return;
  send('SIGKILL', whole === 'group' ? -target.pid : target.pid);
}

/** Sends SIGKILL to a process, and blocks the thread until it has ended, for `longest` at most. */
export function killNow(target: ProcessIdentity, longest: Duration): void {
  killLiving(target, 'process');
  const cell = new Int32Array(new SharedArrayBuffer(4));
  for (let waited = 0; waited < longest && findLiving(target) !== undefined; waited += 1) {
    Atomics.wait(cell, 0, 0, 1);
  }
}

/** Parses a process identity in the form "PID START", as files store it. Undefined for any other text. */
export function parseIdentity(text: string): ProcessIdentity | undefined {
  const [, pid, start] = /^(\d+) (\d+)\s*$/.exec(text) ?? [];
  return pid === undefined || start === undefined ? undefined : { pid: Number(pid), start };
}

/** Signals every process of a group. Signal 0 only checks. Returns false if there is no such group. */
export function signalGroup(group: number, signal: NodeJS.Signals | 0): boolean {
  // 0 would be our own group, and 1 all processes.
  return group > 1 && send(signal, -group);
}

/**
 * Whether the process group that this process has led still exists, even if the leader has ended. False if another
 * process has its pid now: the kernel reuses the number only when the old group is empty.
 */
export function isGroupOf({ pid, start }: ProcessIdentity): boolean {
  if (!signalGroup(pid, 0)) return false;
  const leader = readProcess(pid);
  return leader === undefined || leader.start === start;
}

/** The numbers of all processes on this host. */
export function allProcesses(): readonly number[] {
  return readdirSync('/proc').map(Number).filter(Number.isInteger);
}

/**
 * Finds the running scripts with this process name that have `argument` on their command line. The name is compared
 * first, since reading the command line of a process that waits for a disk may block.
 */
export function findScripts(name: string, argument: string): readonly ProcessState[] {
  return allProcesses()
    .filter((pid) => readText(`/proc/${pid}/comm`) === `${name}\n`)
    .filter((pid) => readText(`/proc/${pid}/cmdline`).split('\0').includes(argument))
    .flatMap((pid) => readProcess(pid) ?? []);
}

/**
 * Returns the pids of the running members of a process group, without zombies. `among` lists the processes to examine,
 * by default all.
 */
export function livingMembers(group: number, among = allProcesses): readonly number[] {
  // This check is cheap, and mostly makes a search of /proc unnecessary.
  if (!signalGroup(group, 0)) return [];
  return among().filter((id) => {
    const found = readProcess(id);
    return found?.group === group && runs(found);
  });
}
