// koi's accounts on this host's server. Each host keeps its own: a statement that is replicated would wait for a
// standby.

import * as v from 'valibot';
import { type Invocation, otherMembers } from '../../core/facts/invocation.ts';
import type { Task } from '../../io/database.ts';
import type { Dialect } from '../server/dialect.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { type Account, accountsOf } from '../server/questions.ts';
import { literal, type MysqlSession, type Statement, Text } from '../server/session.ts';
import type { MysqlServer } from './flavor.ts';

/**
 * The hosts of anonymous accounts that do not lock koi out. The server prefers an anonymous account for any other host
 * to `koi@%`, and `mariadb-install-db` creates one.
 */
const HARMLESS_HOSTS = ['', 'localhost', '%'];
const LOCKS_OUT = `user = '' and host not in (${HARMLESS_HOSTS.map(literal).join(', ')})`;

/** Whether this is an anonymous account for a specific host, which the server would prefer to `koi@%` at a login. */
export function locksKoiOut({ user, host }: Pick<Account, 'user' | 'host'>): boolean {
  return user === '' && !HARMLESS_HOSTS.includes(host);
}

/** MySQL allows 32 characters in the name of a user. */
export const HOST_NAME_MAX = 28;

/** Returns the user name, koi-HOST, with which a host replicates while it is a synchronous standby. */
export function synchronousStandbyUser(host: string): string {
  return `koi-${host}`;
}

/** Returns the user names koi-HOST that koi reserves for the cluster's hosts, whether or not their accounts exist. */
export function reservedUsers({ host, members, inSync }: Invocation): readonly string[] {
  const inSet = inSync ? [...inSync.members, ...inSync.next] : [];
  const hosts = new Set([host, ...members.map(({ name }) => name), ...inSet]);
  return [...hosts].toSorted().map(synchronousStandbyUser);
}

/**
 * Returns the SQL condition that selects koi's accounts koi-HOST. The owner may have accounts with that prefix too, so
 * one that is not in `reserved`, as of a host that has left the cluster, counts only if it has the options that koi
 * sets.
 */
export function standbyAccountCondition(dialect: Dialect, reserved: readonly string[]): string {
  const signs = [
    ...reserved.map((user) => `user = ${literal(user)}`),
    dialect.standbyAccountOptions,
  ];
  return `user like 'koi-%' and host = '%' and (${signs.join(' or ')})`;
}

/**
 * Queries which of koi's accounts koi-HOST exist on the server, and returns their user names. `form` may rewrite the
 * query.
 */
export async function existingStandbyUsers(
  { dialect, invocation }: MysqlInstance,
  session: MysqlSession,
  form?: (query: string) => string,
): Promise<readonly string[]> {
  const condition = standbyAccountCondition(dialect, reservedUsers(invocation));
  return (await accountsOf(session, condition, form)).map(({ user }) => user);
}

/** Formats an account for SQL, as 'user'@'host'. */
export function accountName({ user, host }: Pick<Account, 'user' | 'host'>): string {
  return `${literal(user)}@${literal(host)}`;
}

function ownAccountStatements({ dialect, settings }: MysqlInstance): readonly Statement[] {
  return [
    ...dialect.account('koi@localhost', settings.password, 'all'),
    'grant grant option on *.* to koi@localhost',
    ...dialect.account("koi@'%'", settings.password, dialect.peerRights),
  ];
}

/**
 * Returns the statement DROP USER IF EXISTS for an account. koi also runs it before a creation: the server may still
 * know an account that a dump has removed from its table, and then refuses to create it.
 */
export function dropStatement(account: Pick<Account, 'user' | 'host'>): string {
  return `drop user if exists ${accountName(account)}`;
}

/**
 * Returns the statements that create or reset a synchronous standby's replication account.
 * `Dialect.standbyAccountOptions` recognises the result, so change both together.
 */
export function standbyAccountStatements(
  { dialect, settings }: MysqlInstance,
  user: string,
): readonly Statement[] {
  const name = accountName({ user, host: '%' });
  return [
    ...dialect.account(name, settings.password, 'replication slave'),
    `alter user ${name} require none with max_queries_per_hour 0 max_connections_per_hour 0 max_user_connections 0`,
  ];
}

/**
 * Returns the init file's statements that set up koi's accounts, in MySQL also those of the standbys. The server
 * executes them before it admits a client.
 */
export function accountStatementsAtStart(instance: MysqlInstance): readonly Statement[] {
  const { dialect, invocation } = instance;
  const standbys = otherMembers(invocation).filter(
    ({ name }) => name.length <= HOST_NAME_MAX && !invocation.readReplicas.includes(name),
  );
  const forPromotion = [
    dropStatement({ user: synchronousStandbyUser(invocation.host), host: '%' }),
    ...standbys.flatMap(({ name }) =>
      standbyAccountStatements(instance, synchronousStandbyUser(name)),
    ),
  ];
  return [...ownAccountStatements(instance), ...(dialect.opensForAccounts ? forPromotion : [])];
}

/**
 * Returns a fingerprint for each of koi's accounts and each account that locks koi out, by USER@HOST. It changes with
 * the password in its file, and with anything that somebody does to the account.
 */
async function accountStates({ statusSession, dialect, settings, invocation }: MysqlInstance) {
  const query = `select * from ${dialect.accountTable}
    where user = 'koi' or ${standbyAccountCondition(dialect, reservedUsers(invocation))} or ${LOCKS_OUT}`;
  const rows = await (await statusSession.get()).rows(
    query,
    v.looseObject({ User: Text, Host: Text }),
  );
  return new Map(
    rows.map((row) => [`${row.User}@${row.Host}`, JSON.stringify([settings.password, row])]),
  );
}

/**
 * Remembers the present state of the accounts of `users`, or of all of koi's, to detect later changes. Call it after
 * koi has set them.
 */
export async function noteAccounts(
  instance: MysqlInstance,
  users?: readonly string[],
): Promise<void> {
  for (const [name, state] of await accountStates(instance))
    if (users?.some((user) => name === `${user}@%`) ?? name.startsWith('koi'))
      instance.accounts.set(name, state);
}

/**
 * Whether koi's accounts exist, they and the password are unchanged since koi set them, and no anonymous account locks
 * koi out.
 */
export async function areAccountsAsSet(instance: MysqlInstance): Promise<boolean> {
  const states = await accountStates(instance);
  return (
    ['koi@localhost', 'koi@%'].every((name) => states.has(name)) &&
    [...states].every(([name, state]) => instance.accounts.get(name) === state)
  );
}

/**
 * Creates or resets koi's accounts on this host's server with the present password and rights, and drops the anonymous
 * accounts that would lock koi out.
 */
export async function setAccounts(server: MysqlServer, task: Task): Promise<void> {
  const { instance } = server;
  const session = await instance.stepSession.get();
  await server.withAccounts(async () => {
    for (const account of await accountsOf(session, LOCKS_OUT)) {
      task.say(`removing the anonymous account for ${account.host}, which would lock koi out`);
      await instance.execute([dropStatement(account)]);
    }
    const synchronousStandbys = await existingStandbyUsers(instance, session);
    const present = (await accountsOf(session, "user = 'koi'")).map(({ host }) => host);
    const missing = ['localhost', '%'].filter((host) => !present.includes(host));
    await instance.execute([
      ...missing.map((host) => dropStatement({ user: 'koi', host })),
      ...ownAccountStatements(instance),
      ...synchronousStandbys.flatMap((user) => standbyAccountStatements(instance, user)),
    ]);
  });
  await noteAccounts(instance);
}
