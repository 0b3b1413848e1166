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
