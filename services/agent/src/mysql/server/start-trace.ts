// Notices that a server has run with the data without koi. By default such a server gives its writes no GTIDs, so no
// comparison finds them, and nothing proves that it has only read. koi leaves an empty file that each start of InnoDB
// removes. The file koi.started says that this bait has to be there.
import { existsSync, linkSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { removeDurably } from '../../io/owned-files.ts';
import type { Dialect } from './dialect.ts';

export const START_TRACE = 'koi.started';

interface Traced {
  readonly data: string;
  readonly dialect: Pick<Dialect, 'name'>;
}

/** MariaDB takes this file for a rest of an old redo log, and MySQL for a session's temporary tablespace. */
function baitOf({ data, dialect }: Traced): string {
  return join(data, dialect.name === 'MariaDB' ? 'ib_logfile100' : '#innodb_temp/koi.ibt');
}

/** Creates the two files if they are missing. Call it only while a server with koi's options runs. */
export function leaveTrace(instance: Traced): void {
  const [bait, trace] = [baitOf(instance), join(instance.data, START_TRACE)];
  if (!existsSync(dirname(bait)) || (existsSync(bait) && existsSync(trace))) return;
  // One file with two names: a power cut must not leave the trace without the bait.
  rmSync(trace, { force: true });
  writeFileSync(bait, '');
  linkSync(bait, trace);
}

/** Call this before koi's own start. */
export function removeTrace({ data }: Traced): Promise<void> {
  return removeDurably(join(data, START_TRACE));
}

/** Whether a server that koi has not started has run with these data. No server may be running. */
export function hasRunWithoutKoi(instance: Traced): boolean {
  return existsSync(join(instance.data, START_TRACE)) && !existsSync(baitOf(instance));
}
