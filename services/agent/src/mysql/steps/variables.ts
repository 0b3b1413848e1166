// The server's variables on which koi's promises rest. koi compares them at each observation, and sets them back (A3).
import type { Task } from '../../io/database.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { askValues } from '../server/places.ts';
import { variableOf } from '../server/questions.ts';
import { literal } from '../server/session.ts';
import type { MysqlServer } from './flavor.ts';

/** Returns the global variables that koi enforces on a primary or on a standby, with their values. */
export function wantedVariables(
  server: MysqlServer,
  isPrimary: boolean,
): Readonly<Record<string, string>> {
  const { replica, semiSync } = server.instance.dialect;
  return {
    sync_binlog: '1',
    innodb_flush_log_at_trx_commit: '1',
    binlog_checksum: 'CRC32',
    [`${replica}_net_timeout`]: '4',
    [`${replica}_exec_mode`]: 'STRICT',
    [`${semiSync}_wait_no_${replica}`]: '1',
    [`${semiSync}_wait_point`]: 'AFTER_SYNC',
    [`${semiSync}_timeout`]: '18446744073709551615',
    ...server.variables(isPrimary),
  };
}

/** Sets and logs each of these global variables. `wrong` has their names with the values that they should have. */
export async function setVariables(
  { instance }: MysqlServer,
  wrong: readonly (readonly [name: string, value: string])[],
  task: Task,
): Promise<void> {
  for (const [name, value] of wrong) {
    task.say(`setting ${name} to ${value}, because koi controls this setting`);
    await instance.execute([`set global ${name} = ${value}`]);
  }
}

/**
 * Sets `binlog_format` back to its configured value if koi's release a00140ec has set it to ROW. That was safe only
 * while that release watched the tables.
 */
export async function restoreLogFormat(instance: MysqlInstance, task: Task): Promise<void> {
  const [format] = await askValues(instance.settings, instance.dialect, ['binlog-format']);
  if (!format) throw new Error("cannot read binlog_format: correct MariaDB's configuration");
  const session = await instance.stepSession.get();
  if (format !== 'ROW' && (await variableOf(session, 'binlog_format')) === 'ROW') {
    task.say(
      `setting binlog_format back to ${format}: an earlier release of koi had changed it to ROW`,
    );
    await session.run(`set global binlog_format = ${literal(format)}`);
  }
  instance.flags.set('logFormat', undefined);
}
