// Detects that somebody has run a server on the data without koi. By default such a server gives its writes no GTIDs,
// so no comparison would find them, and nothing proves that it only read. So koi leaves a bait: an empty file that
// InnoDB removes at every start. The file koi.started records that the bait should be there.
import { existsSync, linkSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { removeDurably } from '../../io/owned-files.ts';
import type { Dialect } from './dialect.ts';

export const START_TRACE = 'koi.started';

interface Traced {
  readonly data: string;
  readonly dialect: Pick<Dialect, 'name'>;
}

/**
 * Returns the bait's path. MariaDB takes that file for a remnant of an old redo log, and MySQL for a session's
 * temporary tablespace.
 */
function baitOf({ data, dialect }: Traced): string {
  return join(data, dialect.name === 'MariaDB' ? 'ib_logfile100' : '#innodb_temp/koi.ibt');
}

/** Creates the two files if they are missing. Call it only while a server with koi's options runs. */
export function leaveTrace(instance: Traced): void {
  const [bait, trace] = [baitOf(instance), join(instance.data, START_TRACE)];
  if (!existsSync(dirname(bait)) || (existsSync(bait) && existsSync(trace))) return;
  // Both names are links to one file, so that a power cut cannot leave the trace without the bait.
  rmSync(trace, { force: true });
  writeFileSync(bait, '');
  linkSync(bait, trace);
}

/** Removes koi.started. Call this before koi starts a server itself. */
export function removeTrace({ data }: Traced): Promise<void> {
  return removeDurably(join(data, START_TRACE));
}

/** Whether a server that koi did not start has run on these data. Call this only while no server is running. */
export function hasRunWithoutKoi(instance: Traced): boolean {
  return existsSync(join(instance.data, START_TRACE)) && !existsSync(baitOf(instance));
}
