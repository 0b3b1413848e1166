// Keeps the name of the first segment that the archive may lack through a boot, which removes the agent's flags.
// Without it, a host that is promoted after a power cut could not tell that it lacks some of that WAL.
import { removeDurably, replaceDurably, textOf } from '../../io/owned-files.ts';
import { firstUnarchived } from '../core/archive-backlog.ts';
import { SEGMENT_NAME } from '../core/wal-names.ts';
import type { Instance } from './instance.ts';

export const BACKLOG_FILE = 'koi.backlog';

export function storedBacklog(instance: Instance): string | undefined {
  const name = textOf(instance.inData(BACKLOG_FILE))?.trim() ?? '';
  return SEGMENT_NAME.test(name) ? name : undefined;
}

/** Brings the file up to date with the flags, unless a boot has removed those. */
export async function storeBacklog(instance: Instance, isStandby: boolean): Promise<void> {
  const first = firstUnarchived(instance.run.flags, isStandby);
  if (first === '' || first === storedBacklog(instance)) return;
  const file = instance.inData(BACKLOG_FILE);
  await (first === undefined ? removeDurably(file) : replaceDurably(file, `${first}\n`));
}
