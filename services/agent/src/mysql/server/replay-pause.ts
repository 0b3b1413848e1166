// Whether an administrator has stopped a read replica's SQL thread, perhaps just before a mistake. The server forgets
// that when it restarts or changes its source, so a file in the data directory notes it.
import { existsSync } from 'node:fs';
import { removeDurably, replaceDurably } from '../../io/owned-files.ts';
import type { MysqlInstance } from './instance.ts';
import type { ServerStatus } from './questions.ts';

const FILE = 'koi.paused';

/** Whether the file koi.paused records that an administrator has paused this read replica's replay. */
export function isPauseNoted(instance: MysqlInstance): boolean {
  return existsSync(instance.inData(FILE));
}

/**
 * Whether this is a read replica whose SQL thread an administrator has stopped. A thread that runs only up to a certain
 * transaction counts as paused, too.
 */
export function isPaused(instance: MysqlInstance, { channel }: ServerStatus): boolean {
  const { isReadReplica, flags } = instance;
  if (!isReadReplica) return false;
  // koi itself has stopped the thread.
  if (channel === undefined || flags.get('isChangingSource') || flags.get('isUnprepared'))
    return isPauseNoted(instance);
  return channel.executeError === undefined && (!channel.executes || channel.hasUntil);
}

/** Records durably whether the read replica's replay is paused, by creating or removing the file koi.paused. */
export async function notePause(instance: MysqlInstance, isSo: boolean): Promise<void> {
  if (isSo === isPauseNoted(instance)) return;
  const file = instance.inData(FILE);
  await (isSo ? replaceDurably(file, '') : removeDurably(file));
}
