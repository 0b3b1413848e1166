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
 * The hosts of anonymous accounts that do not lock koi out. The server may prefer an anonymous account for any other
 * host to koi's, and `mariadb-install-db` creates one.
 */
const HARMLESS_HOSTS = ['', 'localhost', '%'];
const LOCKS_OUT = `user = '' and host not in (${HARMLESS_HOSTS.map(literal).join(', ')})`;

/** Whether this is an anonymous account for a specific host, which the server may prefer to koi's at a login. */
export function locksKoiOut({ user, host }: AccountName): boolean {
  return user === '' && !HARMLESS_HOSTS.includes(host);
}

export type AccountName = Pick<Account, 'user' | 'host'>;

/** The SQL condition for the hosts of koi's accounts: a single address, or any address, as 0.3.0 stored them. */
const OWN_HOST = "(host = '%' or host rlike '^([0-9.]+|[0-9a-f]*:[0-9a-f:.]*)$')";

/** The SQL condition that selects the accounts with which other hosts log in as koi. */
export const PEER_ACCOUNTS = `user = 'koi' and ${OWN_HOST}`;

/** The host of an account that has to exist before koi knows the address for it. No client has this address. */
const NO_ADDRESS = '0.0.0.0';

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
  return `user like 'koi-%' and ${OWN_HOST} and (${signs.join(' or ')})`;
}

/** Queries koi's accounts koi-HOST on the server. `form` may rewrite the query. */
export function standbyAccounts(
  { dialect, invocation }: MysqlInstance,
  session: MysqlSession,
  form?: (query: string) => string,
): Promise<readonly AccountName[]> {
  return accountsOf(session, standbyAccountCondition(dialect, reservedUsers(invocation)), form);
}

/** Queries the user names of koi's accounts koi-HOST on the server. `form` may rewrite the query. */
export async function existingStandbyUsers(
  instance: MysqlInstance,
  session: MysqlSession,
  form?: (query: string) => string,
): Promise<readonly string[]> {
  return [...new Set((await standbyAccounts(instance, session, form)).map(({ user }) => user))];
}

/** Formats an account for SQL, as 'user'@'host'. */
export function accountName({ user, host }: AccountName): string {
  return `${literal(user)}@${literal(host)}`;
}

/**
 * Returns the statement DROP USER IF EXISTS for an account. koi also runs it before a creation: the server may still
 * know an account that a dump has removed from its table, and then refuses to create it.
 */
export function dropStatement(account: AccountName): string {
  return `drop user if exists ${accountName(account)}`;
}

function isAmong(accounts: readonly AccountName[], { user, host }: AccountName): boolean {
  return accounts.some((one) => one.user === user && one.host === host);
}

/**
 * Returns the accounts that one of koi's users should have: one for each address of its host, or of all hosts for the
 * user koi. While koi does not know all of these addresses, the `present` accounts stay.
 */
export function wantedAccounts(
  { admitted }: MysqlInstance,
  user: string,
  present: readonly AccountName[] = [],
): readonly AccountName[] {
  const host = user === 'koi' ? undefined : user.slice(synchronousStandbyUser('').length);
  const kept = admitted.areKnown(host) ? [] : present.filter((one) => one.user === user);
  const hosts = new Set([
    ...(user === 'koi' ? ['localhost'] : []),
    ...admitted.of(host),
    ...kept.map((one) => one.host),
  ]);
  return (hosts.size > 0 ? [...hosts] : [NO_ADDRESS]).map((one) => ({ user, host: one }));
}

/**
 * Returns the statements that create or reset one of koi's accounts. `Dialect.standbyAccountOptions` recognises the
 * result for a user koi-HOST, so change both together.
 */
export function accountStatements(
  { dialect, settings: { password } }: MysqlInstance,
  account: AccountName,
): readonly Statement[] {
  const name = accountName(account);
  if (account.host === 'localhost')
    return [...dialect.account(name, password, 'all'), `grant grant option on *.* to ${name}`];
  if (account.user === 'koi') return dialect.account(name, password, dialect.peerRights);
  const limits = 'max_queries_per_hour 0 max_connections_per_hour 0 max_user_connections 0';
  return [
    ...dialect.account(name, password, 'replication slave'),
    `alter user ${name} require ${dialect.standbysRequire} with ${limits}`,
  ];
}

/** Returns the accounts that the init file sets up: those of the user koi, and in MySQL also those of the standbys. */
export function accountsAtStart(instance: MysqlInstance): readonly AccountName[] {
  const { dialect, invocation } = instance;
  const standbys = otherMembers(invocation).filter(
    ({ name }) => name.length <= HOST_NAME_MAX && !invocation.readReplicas.includes(name),
  );
  const forPromotion = standbys.map(({ name }) => synchronousStandbyUser(name));
  const users = ['koi', ...(dialect.opensForAccounts ? forPromotion : [])];
  return users.flatMap((user) => wantedAccounts(instance, user));
}

/** Returns the init file's statements for these accounts. The server executes them before it admits a client. */
export function accountStatementsAtStart(
  instance: MysqlInstance,
  accounts: readonly AccountName[],
): readonly Statement[] {
  const { dialect, invocation } = instance;
  // A copy of the primary has this host's own account.
  const own = dialect.opensForAccounts
    ? wantedAccounts(instance, synchronousStandbyUser(invocation.host))
    : [];
  return [
    ...own.map(dropStatement),
    ...accounts.flatMap((one) => accountStatements(instance, one)),
  ];
}

interface AccountState extends AccountName {
  /** It changes with the password in koi's file, and with anything that somebody does to the account. */
  readonly fingerprint: string;
}

/** Returns the state of each of koi's accounts, and of each account that locks koi out. */
async function accountStates(
  instance: MysqlInstance,
  kept = instance.statusSession,
): Promise<readonly AccountState[]> {
  const { dialect, settings, invocation } = instance;
  const query = `select * from ${dialect.accountTable} where user = 'koi' and host = 'localhost' or ${PEER_ACCOUNTS}
    or ${standbyAccountCondition(dialect, reservedUsers(invocation))} or ${LOCKS_OUT}`;
  const rows = await (await kept.get()).rows(query, v.looseObject({ User: Text, Host: Text }));
  instance.admitted.present = rows.filter((row) => row.User === 'koi').map((row) => row.Host);
  return rows.map((row) => ({
    user: row.User,
    host: row.Host,
    fingerprint: JSON.stringify([settings.password, row]),
  }));
}

/** Returns the accounts that koi's users should have, given the `present` ones. It adds no user koi-HOST. */
function wantedInPlaceOf(
  instance: MysqlInstance,
  present: readonly AccountName[],
): readonly AccountName[] {
  const users = new Set(['koi', ...present.map(({ user }) => user).filter(Boolean)]);
  return [...users].flatMap((user) => wantedAccounts(instance, user, present));
}

/**
 * Remembers the present state of these accounts, or of all of koi's, to detect later changes. Call it after koi has set
 * them.
 */
export async function noteAccounts(
  instance: MysqlInstance,
  accounts?: readonly AccountName[],
): Promise<void> {
  for (const state of await accountStates(instance))
    if (accounts === undefined ? state.user !== '' : isAmong(accounts, state))
      instance.accounts.set(accountName(state), state.fingerprint);
}

/**
 * Whether koi's accounts exist for exactly the right addresses, they and the password are unchanged since koi set them,
 * and no anonymous account locks koi out.
 */
export async function areAccountsAsSet(instance: MysqlInstance): Promise<boolean> {
  const states = await accountStates(instance);
  const wanted = wantedInPlaceOf(instance, states);
  const isAsSet = (state: AccountState) =>
    isAmong(wanted, state) && instance.accounts.get(accountName(state)) === state.fingerprint;
  return states.length === wanted.length && states.every(isAsSet);
}

/**
 * Creates or resets koi's accounts on this host's server with the present addresses, password and rights. Drops those
 * for other addresses, and the anonymous accounts that would lock koi out.
 */
export async function setAccounts(server: MysqlServer, task: Task): Promise<void> {
  const { instance } = server;
  await server.withAccounts(async () => {
    const present = await accountStates(instance, instance.stepSession);
    const wanted = wantedInPlaceOf(instance, present);
    const spare = present.filter((one) => !isAmong(wanted, one));
    for (const { host } of spare.filter(locksKoiOut))
      task.say(`removing the anonymous account for ${host}, which would lock koi out`);
    await instance.execute([
      ...wanted.filter((one) => !isAmong(present, one)).map(dropStatement),
      ...wanted.flatMap((one) => accountStatements(instance, one)),
      ...spare.map(dropStatement),
    ]);
  });
  await noteAccounts(instance);
}
