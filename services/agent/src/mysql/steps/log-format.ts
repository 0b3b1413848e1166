// With MariaDB's default format, MIXED, a standby keeps the temporary tables of the primary's sessions, and needs a
// copy if it restarts meanwhile. So a new primary logs rows, unless somebody has chosen a format or a table suffers.
import type { Duration } from '@koi/lib/base/time';
import { within } from '../../io/waiting.ts';
import { variablesOf } from '../server/server-look.ts';
import type { SqlInstance } from '../server/sql-instance.ts';

const surveyMax: Duration = 3_000;

export function mayChooseFormat({ dialect, places }: SqlInstance): boolean {
  return dialect.name === 'MariaDB' && places.leavesLogFormat;
}

/** Sessions keep the format with which they have started, so this is done before the first one. */
export async function logRows(instance: SqlInstance, isFirst: boolean): Promise<void> {
  if (!mayChooseFormat(instance)) return;
  const { tables, run } = instance;
  // Without a result in time, the format stays.
  if (isFirst) await within(surveyMax, tables.refresh(true, true)).catch(() => {});
  if (!tables.suitsRows) return;
  const session = await instance.steps.get();
  if ((await variablesOf(session, ['binlog_format'])).get('binlog_format') !== 'MIXED') return;
  run.write('logs-rows');
  await session.run('set global binlog_format = ROW');
}

/** With ROW, a standby's own log would lack each statement of the primary that changes no row. */
export async function logAsReceived(instance: SqlInstance): Promise<void> {
  if (!instance.run.has('logs-rows')) return;
  await instance.execute(['set global binlog_format = MIXED']);
  instance.run.remove('logs-rows');
}
