// Finds the processes of a server, reads their state, and kills them.
import type { ChildProcess } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { hasCode } from '@koi/lib/base/caught-error';
import { GONE, unless } from '@koi/lib/base/files';
import type { Duration } from '@koi/lib/base/time';
import { readBootId } from '@koi/lib/loop/uptime';
import { isSameFile } from './owned-files.ts';
import { becomesTrue } from './waiting.ts';

/** A process that SIGKILL has not ended after this time hangs in the kernel. */
export const KILL_MAX: Duration = 2_000;

const SIGHUP_BIT = 1n << 0n;
const SIGKILL_BIT = 1n << 8n;

/** Returns the text of /proc/ID/FILE, or an empty string if it cannot be read, as when the process is gone. */
export function processText(id: number, file: string): string {
  try {
    return readFileSync(`/proc/${id}/${file}`, 'utf8');
  } catch {
    return '';
  }
}

/**
 * Returns an identifier that is unique to a process on this host, even across reboots. It consists of the boot ID, the
 * process ID and the start time. Undefined if the process is gone.
 */
export function incarnationOf(id: number | undefined): string | undefined {
  const stat = id === undefined ? '' : processText(id, 'stat');
  // The 22nd field. The second one is the name in parentheses, which may contain anything.
  const startedAt = stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19];
  return startedAt && `${readBootId()}.${id}.${startedAt}`;
}

/** What waits for a restart after an upgrade of a server's package. */
export const NEW_RELEASE = 'the new release';

/** Whether the file of a process's program has been replaced or removed since its start. */
export function runsReplacedProgram(id: number | undefined): boolean {
  return unless(GONE, () => readlinkSync(`/proc/${id}/exe`))?.endsWith(' (deleted)') === true;
}

/** Returns the ids of all processes whose command name is one of `names`. */
export function processesNamed(names: readonly string[]): readonly number[] {
  const ids = readdirSync('/proc').map(Number).filter(Number.isInteger);
  return ids.filter((id) => names.includes(processText(id, 'comm').trim()));
}

/**
 * Whether the working directory of process `id` is `directory`. This identifies a server's processes, which work in its
 * data directory. The id alone does not: after a boot, another process may have it.
 */
export function worksIn(id: number, directory: string): boolean {
  return isSameFile(`/proc/${id}/cwd`, directory);
}

/** Returns the process ids of the children of a process's main thread, or none if the process is gone. */
export function childrenOf(id: number): readonly number[] {
  return processText(id, `task/${id}/children`).split(' ').filter(Boolean).map(Number);
}

/** Sends a signal to a process, or to a process group if `id` is negative. Ignores a process that has already ended. */
export function signalQuietly(id: number, signal: NodeJS.Signals): void {
  try {
    process.kill(id, signal);
  } catch (error) {
    if (!hasCode(error, 'ESRCH')) throw error;
  }
}

/** Returns the bit mask of the pending signals in the text of /proc/PID/status. */
function pendingSignals(status: string): bigint {
  const masks = [...status.matchAll(/^(?:Sig|Shd)Pnd:\s*([0-9a-f]+)$/gm)];
  return masks.reduce((all, [, mask]) => all | BigInt(`0x${mask}`), 0n);
}

/** Whether a process sleeps, and has received every SIGHUP that was sent to it. */
export function sleepsAfterHangup(id: number): boolean {
  const status = processText(id, 'status');
  return /^State:\s*S/m.test(status) && (pendingSignals(status) & SIGHUP_BIT) === 0n;
}

/** Whether SIGKILL is pending for a process. Even if it hangs in the kernel, it never runs its own code again. */
export function hasPendingKill(id: number): boolean {
  return (pendingSignals(processText(id, 'status')) & SIGKILL_BIT) !== 0n;
}

/**
 * Kills the processes of these names that work in a directory, each with its process group: a command that one has
 * started must not continue. Resolves with those that hang in the kernel.
 */
export async function killAllIn(
  directory: string,
  names: readonly string[],
  signal: AbortSignal,
): Promise<readonly number[]> {
  let left: readonly number[] = [];
  const areGone = () => {
    left = processesNamed(names).filter((id) => worksIn(id, directory));
    for (const id of left) {
      signalQuietly(id, 'SIGKILL');
      signalQuietly(-id, 'SIGKILL');
    }
    return left.length === 0;
  };
  await becomesTrue(areGone, { limit: KILL_MAX, signal });
  return left;
}

/**
 * Waits until a server that was just spawned has ended, or can be found by later calls. If the wait ends before that,
 * it kills the server: the next `stop` would overlook it, and report success. Rejects if the signal aborts.
 */
export async function untilFindable(
  server: ChildProcess,
  isFindable: () => boolean,
  wait: { limit: Duration; signal: AbortSignal },
): Promise<void> {
  const isSettled = () => server.exitCode !== null || server.signalCode !== null || isFindable();
  try {
    await becomesTrue(isSettled, wait);
  } finally {
    if (!isSettled()) server.kill('SIGKILL');
  }
}
