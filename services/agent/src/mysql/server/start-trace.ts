// Notices that a server has changed the data without koi. By default such a server gives its writes no GTIDs, so no
// comparison finds them. koi leaves an empty file that each start of InnoDB removes, and koi.started as a second link
// to it: that link's ctime then shows when the start was.
import { existsSync, linkSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { namesIn, removeDurably, writtenAt } from '../../io/owned-files.ts';
import { userDatabases } from './data-facts.ts';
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

function lacksTrace(instance: Traced): boolean {
  const bait = baitOf(instance);
  return (statSync(bait, { throwIfNoEntry: false })?.nlink ?? 0) < 2 && existsSync(dirname(bait));
}

/** Creates the two files if they are missing. Call it only while a server with koi's options runs. */
export function leaveTrace(instance: Traced): void {
  if (!lacksTrace(instance)) return;
  const [bait, trace] = [baitOf(instance), join(instance.data, START_TRACE)];
  rmSync(trace, { force: true });
  writeFileSync(bait, '');
  linkSync(bait, trace);
}

/** Call this before koi's own start. */
export function removeTrace({ data }: Traced): Promise<void> {
  return removeDurably(join(data, START_TRACE));
}

/**
 * Returns when the last start without koi was, if there was one. A later `chown -R` renews each ctime, as that of
 * ibdata1 shows. Then only the time of koi's own start is left, which is earlier.
 */
function foreignStartIn(data: string): number | undefined {
  const statOf = (name: string) => statSync(join(data, name), { throwIfNoEntry: false });
  const [trace, system] = [statOf(START_TRACE), statOf('ibdata1')];
  return system && system.ctimeMs > system.mtimeMs ? trace?.mtimeMs : trace?.ctimeMs;
}

/** Whether a server that koi has not started may have changed a table. No server may be running. */
export function isChangedWithoutKoi(instance: Traced): boolean {
  const { data } = instance;
  const startedAt = foreignStartIn(data);
  if (startedAt === undefined || existsSync(baitOf(instance))) return false;
  // It has not shut down in order, so its writes may be in the redo log alone.
  if (existsSync(join(data, 'ibtmp1'))) return true;
  const isNewer = (...path: string[]) => writtenAt(join(data, ...path)) > startedAt;
  return userDatabases(instance).some((name) =>
    ['.', ...namesIn(join(data, name))].some((file) => isNewer(name, file)),
  );
}
