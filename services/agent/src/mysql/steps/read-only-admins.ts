// MariaDB has no setting that keeps administrators from writing to a standby. So koi takes that right from all
// accounts and roles except its own.
import * as v from 'valibot';
import type { Task } from '../../io/database.ts';
import { hasReadOnlyAdmin } from '../core/write-access.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { accountsOf } from '../server/questions.ts';
import { Count, type MysqlSession, quotedName, Text } from '../server/session.ts';
import { accountName } from './accounts.ts';
import { endClients } from './clients.ts';

const GRANTEES =
  "select grantee from information_schema.user_privileges where privilege_type = 'READ_ONLY ADMIN'";

/** Queries the roles, which the list of grantees leaves out. PUBLIC is a role, too. */
const ROLES = `select user name, json_value(priv, '$.access') rights, json_value(priv, '$.version_id') version
  from mysql.global_priv where json_value(priv, '$.is_role') in ('1', 'true')`;

async function privilegedAccounts(session: MysqlSession): Promise<readonly string[]> {
  const rows = await session.rows(GRANTEES, v.object({ grantee: Text }));
  const grantees = new Set(rows.map(({ grantee }) => grantee));
  if (rows.every(({ grantee }) => grantee.startsWith("'koi'@"))) return [];
  const accounts = await accountsOf(session, "user <> 'koi'");
  return accounts.filter(({ user, host }) => grantees.has(`'${user}'@'${host}'`)).map(accountName);
}

/** Returns MariaDB's accounts and roles with READ_ONLY ADMIN, except koi's, quoted for SQL. None for MySQL. */
export async function readOnlyAdminsOf(
  instance: MysqlInstance,
  kept = instance.statusSession,
): Promise<readonly string[]> {
  if (instance.dialect.name !== 'MariaDB') return [];
  const session = await kept.get();
  const roles = await session.rows(ROLES, v.object({ name: Text, rights: Count, version: Count }));
  const names = roles.filter(hasReadOnlyAdmin).map(({ name }) => quotedName(name));
  return [...(await privilegedAccounts(session)), ...names];
}

/**
 * Revokes READ_ONLY ADMIN from all of MariaDB's accounts and roles except koi's. If any had it on a read-only server,
 * also disconnects the clients.
 */
export async function revokeReadOnlyAdmin(instance: MysqlInstance, task: Task): Promise<void> {
  const names = await readOnlyAdminsOf(instance, instance.stepSession);
  for (const name of names) {
    task.say(
      `revoking READ_ONLY ADMIN from ${name}, because only koi is allowed to write to a standby`,
    );
    await instance.execute([`revoke read_only admin on *.* from ${name}`]);
  }
  // A connection keeps its rights. Those of a primary end with its demotion.
  if (names.length > 0 && (await instance.serverStatus()).isReadOnly) await endClients(instance);
}
