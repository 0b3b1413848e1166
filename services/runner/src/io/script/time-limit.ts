// The time limit of a script or of a call, which it may extend.
import type { Duration } from '@koi/lib/base/time';
import { uptime } from '@koi/lib/loop/uptime';
import type { ScriptEnd } from '../../core/facts/input.ts';
import type { RunOrder } from './run-directory.ts';
import type { ScriptReportFiles } from './script-report-files.ts';

/** The most extra time that a script gets at once. It may ask for more again. */
const MORE_MAX: Duration = 3_600_000;

/**
 * Calls `onOver` when a script's time limit is over, including the extensions that the script has asked for. Returns a
 * function that cancels the timer.
 */
export function watchTimeLimit(
  { service, timeout, deadline }: RunOrder,
  reportFiles: Pick<ScriptReportFiles, 'untilOf'>,
  onOver: (end: ScriptEnd) => void,
): () => void {
  let timer: NodeJS.Timeout;
  function waitUntil(over: Duration): void {
    const onDeadline = (): void => {
      const wanted = Math.min(reportFiles.untilOf(service), uptime() + MORE_MAX);
      if (wanted > over) waitUntil(wanted);
      else onOver({ kind: 'timed-out', after: timeout + (over - deadline) });
    };
    timer = setTimeout(onDeadline, Math.max(0, over - uptime()));
  }
  waitUntil(deadline);
  return () => clearTimeout(timer);
}
