// Checks whether this process has a real-time priority. koi must run before everything else on its host, since a
// lease ends by the clock, however busy the host is. A nice value does not help against processes in other control
// groups or sessions. Node cannot set a real-time policy, so the launchers do.
import { readFileSync } from 'node:fs';

/**
 * Returns the ID of a process's parent, and whether the process has a real-time policy (SCHED_FIFO, SCHED_RR).
 * Undefined if the process no longer exists.
 */
export function readScheduling(processId: number) {
  let text: string;
  try {
    text = readFileSync(`/proc/${processId}/stat`, 'latin1');
  } catch {
    return undefined;
  }
  // pid (name, which may contain anything) state parent … policy, which is the 41st field.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return { parent: Number(fields[1]), realTime: ['1', '2'].includes(fields[38] ?? '') };
}

/** Returns a warning if this process has no real-time priority, and so may be late on a busy host. Otherwise ''. */
export function priorityWarning(): string {
  if (readScheduling(process.pid)?.realTime !== false) return '';
  const effect = 'on a busy host it may lose its lease, and demote its services too late';
  return `it has no real-time priority: ${effect}`;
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
