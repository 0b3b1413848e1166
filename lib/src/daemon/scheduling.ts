// Checks and changes the real-time priority of this process. koi must run before everything else on its host, since a
// lease ends by the clock, however busy the host is. A nice value does not help against processes in other control
// groups or sessions. Node cannot set a real-time policy, so the launchers and `chrt` do.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { Daemon } from '../config/config.ts';
import type { Log } from '../log/log.ts';

/**
 * The real-time priorities. A start takes half a second of CPU time, so it has the lowest one: on a host with one
 * processor it would otherwise delay the daemon that renews the lease, and the services that should end.
 */
const PRIORITIES = { starting: '1', runner: '2', elector: '4' } as const;

/**
 * Returns the ID of a process's parent, whether the process has a real-time policy (SCHED_FIFO, SCHED_RR), and its
 * priority under that policy. Undefined if the process no longer exists.
 */
export function readScheduling(processId: number) {
  let text: string;
  try {
    text = readFileSync(`/proc/${processId}/stat`, 'latin1');
  } catch {
    return undefined;
  }
  // pid (name, which may contain anything) state parent … priority and policy, which are fields 40 and 41.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const realTime = ['1', '2'].includes(fields[38] ?? '');
  return { parent: Number(fields[1]), realTime, priority: Number(fields[37]) };
}

/** Whether this process has a real-time policy. */
export function isRealTime(): boolean {
  return readScheduling(process.pid)?.realTime === true;
}

/** Gives this process the priority of a daemon that has started, if its launcher could give it a real-time one. */
export function raisePriority(daemon: Daemon, log: Pick<Log, 'warn'>): void {
  if (!isRealTime()) return;
  const words = ['--all-tasks', '--rr', '--pid', PRIORITIES[daemon], String(process.pid)];
  const { status, error, stderr } = spawnSync('chrt', words, { cwd: '/', encoding: 'utf8' });
  if (status === 0) return;
  log.warn(
    `could not raise this daemon above the lowest real-time priority: ${error?.message ?? stderr.trim()}`,
  );
}

/** Returns the command line that runs a command with the priority of a starting daemon. */
export function asStartingDaemon(
  command: readonly [string, ...string[]],
): readonly [string, ...string[]] {
  return isRealTime() ? ['chrt', '--rr', PRIORITIES.starting, ...command] : command;
}

/** Returns a warning if this process has no real-time priority, and so may be late on a busy host. Otherwise ''. */
export function priorityWarning(): string {
  if (readScheduling(process.pid)?.realTime !== false) return '';
  const effect = 'on a busy host it may lose its lease, and demote its services too late';
  return `this daemon has no real-time priority: ${effect}`;
}

/**
 * Returns the command line that runs a user's command without the daemon's privileges: its real-time priority, and its
 * protection from the out-of-memory killer.
 */
export function asOrdinaryProcess(command: readonly string[]): readonly [string, ...string[]] {
  const isProtected = Number(readFileSync('/proc/self/oom_score_adj', 'utf8')) < 0;
  const ordinary = ['chrt', '--other', '0', ...command] as const;
  if (!isProtected) return ordinary;
  return ['/bin/sh', '-c', 'echo 0 >/proc/self/oom_score_adj; exec "$@"', 'sh', ...ordinary];
}
