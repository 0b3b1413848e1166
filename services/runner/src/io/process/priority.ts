// Gives services a real-time priority while they are taken down after a lost lease, so that this does not wait for a
// CPU on a busy host. The scripts inherit the priority of koi-runner (script-wrapper.ts). The services' own processes
// must react too, so the program koi-priority raises their priority for that time.
import { spawn } from 'node:child_process';
import { isRealTime } from '@koi/lib/daemon/scheduling';
import { besideDeadman } from './deadman-program.ts';
import type { ServiceTree } from './process-tree.ts';

/**
 * Gives the processes of these services a real-time priority (`raise`), or a normal one again (`reset`). Does not wait
 * for the change, and does nothing unless koi-runner itself has a real-time priority.
 */
export function changePriority(what: 'raise' | 'reset', trees: readonly ServiceTree[]): void {
  if (trees.length === 0 || !isRealTime()) return;
  const places = trees.map((tree) => (tree.kind === 'cgroup' ? tree.directory : tree.file));
  const child = spawn(besideDeadman('koi-priority'), [String(process.pid), what, ...places], {
    cwd: '/',
    detached: true,
    stdio: 'ignore',
  });
  // Without koi-priority everything works, but more slowly on a busy host.
  child.on('error', () => {}).unref();
}
