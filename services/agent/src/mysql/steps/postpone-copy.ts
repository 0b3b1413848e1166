// Postpones the copy of a standby that has lost a temporary table, as `core/lost-table.ts` decides.
import { resolve } from 'node:path';
import { ageOf, hasUnprovedCopy } from '../../io/copy-count.ts';
import { holderOfTable, postponesCopy } from '../core/lost-table.ts';
import { errorText } from '../core/server-errors.ts';
import { sessionStatementsIn, Unreadable } from '../server/binary-log.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { connectionsOf, isClient, isStalled, type ServerStatus } from '../server/questions.ts';

const MISSING_TABLE = errorText(1146);

/**
 * If the standby's replay has failed for lack of a temporary table, records the primary's connection that has the table
 * in the boot file `lost-table`. Otherwise removes that file. Only a running server shows where it has failed.
 */
export async function noteLostTable(
  { run, data }: MysqlInstance,
  { channel }: ServerStatus,
  master: string,
): Promise<void> {
  run.remove('lost-table');
  if (!channel?.executeError?.startsWith(MISSING_TABLE)) return;
  const { file, offset } = channel.relayPlace;
  const statements = await sessionStatementsIn(resolve(data, file), Number(offset)).catch(
    (error) => (error instanceof Unreadable ? [] : Promise.reject(error)),
  );
  const holder = holderOfTable(statements);
  if (holder !== undefined) run.write('lost-table', `${master}\n${holder}\n`);
}

/**
 * Throws while a copy should wait, because a session on the primary still has a temporary table that this standby has
 * lost and that the copy would lack too.
 */
export async function checkLostTable(instance: MysqlInstance, master: string): Promise<void> {
  const { run } = instance;
  const [host, id] = run.lines('lost-table');
  if (host !== master) return;
  const connections = await (await instance.openPeer(master)).use(connectionsOf);
  const holder = connections.find((one) => `${one.id}` === id && isClient(one));
  const waits = postponesCopy({
    holder: holder && { idleFor: holder.command === 'Sleep' ? Number(holder.time) * 1_000 : 0 },
    hasStalledCommits: connections.some(isStalled),
    waited: ageOf(run.pathOf('lost-table')),
    hasTriedCopy: hasUnprovedCopy(run),
  });
  if (!waits) return run.remove('lost-table');
  throw new Error(
    `a copy would be missing a temporary table that connection ${id} is using on ${master}: ` +
      `wait for that connection to close, or run KILL ${id} there`,
  );
}
