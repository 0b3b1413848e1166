// The server's variables on which koi's promises rest. koi compares them at each observation, and sets them back (A3).
import type { Task } from '../../io/database.ts';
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
