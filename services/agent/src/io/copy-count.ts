// Counts the copies since the server last followed its primary: a line for each in the file `copies`. A copy may take
// hours. So after two that did not help, koi makes ever longer pauses before the next.
import { statSync } from 'node:fs';
import type { Duration } from '@koi/lib/base/time';
import { rebuildCommand } from '../core/rules/copy-advice.ts';
import type { BootFiles } from './boot-files.ts';

const MINUTE: Duration = 60_000;

/** The pause in minutes by the number of copies so far, and the pause after all further ones. */
const PAUSES = [0, 0, 10, 60, 360];
const LAST_PAUSE = 1_440;

type Files = BootFiles<'copies'>;

/** Records one more attempt to copy the primary's data, with its result. */
export function countCopy(run: Files, result: 'complete' | 'failed'): void {
  run.write('copies', `${run.read('copies')}${result}\n`);
}

/** Whether a copy was made or attempted since the server last followed its primary. */
export function hasUnprovedCopy(run: Files): boolean {
  return run.has('copies');
}

/** Resets the count of copies, so that the next copy may start without a pause. */
export function forgetCopies(run: Files): void {
  run.remove('copies');
}

/** The time since a file was written. It is never negative, so a clock that is set far back ends a wait. */
export function ageOf(file: string): Duration {
  return Math.abs(Date.now() - statSync(file).mtimeMs);
}

/**
 * Throws while the pause after repeated copies of the primary's data lasts. `cause`: why the last copy did not help.
 */
export function checkCopyCount(
  run: Files,
  { host, master, cause }: Readonly<Record<'host' | 'master' | 'cause', string>>,
): void {
  const count = run.lines('copies').length;
  const minutes = PAUSES[count] ?? LAST_PAUSE;
  if (minutes === 0 || ageOf(run.pathOf('copies')) >= minutes * MINUTE) return;
  const remedy = `start another copy with ${rebuildCommand(host)}`;
  throw new Error(
    `${count === 2 ? 'two' : count} copies from ${master} did not help: ${cause}\n` +
      `koi waits ${minutes} minutes before the next one. If you fix the cause sooner, ${remedy}`,
  );
}
