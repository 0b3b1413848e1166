// Makes commits wait for standbys. The server takes a confirmation from any replica, so exactly the hosts that may
// confirm have an account koi-HOST, and the others follow as `koi` without confirming.
import type { Duration } from '@koi/lib/base/time';
import type { SynchronousStandbys } from '../../core/synchronous/facts/snapshot.ts';
import type { Task } from '../../io/database.ts';
import { becomesTrue, pause } from '../../io/waiting.ts';
import type { MysqlInstance } from '../server/instance.ts';
import {
  accountsOf,
  connectionsOf,
  isBinlogDump,
  isStalled,
  type Replication,
  replicationOf,
  variableOf,
} from '../server/questions.ts';
import type { MysqlSession } from '../server/session.ts';
import {
  accountName,
  accountStatements,
  dropStatement,
  existingStandbyUsers,
  noteAccounts,
  reservedUsers,
  standbyAccounts,
  synchronousStandbyUser,
  wantedAccounts,
} from './accounts.ts';
import { endDroppedLogins } from './dropped-logins.ts';
import { endBackups, withRightOfWay } from './right-of-way.ts';

/**
 * The time for the server's counts of replicas to settle. One that connects or leaves is not counted everywhere at
 * once.
 */
const SETTLES_WITHIN: Duration = 100;

export interface OwnReplication extends Replication {
  /** The users koi-HOST that are koi's: the reserved ones, and those of former hosts that still have an account. */
  readonly ownUsers: readonly string[];
}

/**
 * Returns the replication state with `ownUsers` added: the users koi-HOST of the cluster's hosts, and those in
 * `present`.
 */
export function withOwnUsers(
  { invocation }: MysqlInstance,
  replication: Replication,
  present: readonly string[],
): OwnReplication {
  return { ...replication, ownUsers: [...reservedUsers(invocation), ...present] };
}

/**
 * Returns the standbys that commits really wait for, derived from `users`, the existing accounts koi-HOST. Undefined if
 * those are unknown, if the semi-synchronous state does not match them, or if a dropped account is still connected.
 */
export function synchronousStandbysInForce(
  users: readonly string[] | undefined,
  isEnabled: boolean,
  { connections, waits, ownUsers }: OwnReplication,
): SynchronousStandbys | undefined {
  if (users === undefined) return undefined;
  const hasStray = connections.some(({ user }) => ownUsers.includes(user) && !users.includes(user));
  const shallWait = users.length > 0;
  if (hasStray || isEnabled !== shallWait || waits !== shallWait) return undefined;
  return {
    needed: Number(shallWait),
    hosts: users.map((user) => user.slice(synchronousStandbyUser('').length)),
  };
}

/**
 * Turns the semi-synchronous wait of commits for a standby on or off. Turning it on has no effect on a server that has
 * given up waiting, so there it is turned off first.
 */
export async function setSemiSyncWait(instance: MysqlInstance, shallWait: boolean): Promise<void> {
  const name = `${instance.dialect.semiSync}_enabled`;
  const session = await instance.stepSession.get();
  const isEnabled = (await variableOf(session, name)) === '1';
  if (isEnabled && shallWait && (await replicationOf(session, instance.dialect)).waits) return;
  if (isEnabled) await session.run(`set global ${name} = 0`);
  if (shallWait) await session.run(`set global ${name} = 1`);
}

/** The users that lack an account, and those that must not confirm, but have an account or a connection. */
async function wrongUsers(
  instance: MysqlInstance,
  session: MysqlSession,
  hosts: readonly string[],
) {
  const wanted = hosts.map(synchronousStandbyUser);
  const present = await existingStandbyUsers(instance, session);
  const reserved = reservedUsers(instance.invocation);
  const connected = (await connectionsOf(session)).filter(({ user }) => reserved.includes(user));
  const known = new Set([...present, ...connected.map(({ user }) => user)]);
  return {
    missing: wanted.filter((user) => !present.includes(user)),
    others: [...known].filter((user) => !wanted.includes(user)),
  };
}

/**
 * Whether exactly these hosts have an account koi-HOST for confirming commits, and no other host is connected with one.
 */
export async function hasExactStandbyAccounts(
  instance: MysqlInstance,
  hosts: readonly string[],
): Promise<boolean> {
  const { missing, others } = await wrongUsers(instance, await instance.statusSession.get(), hosts);
  return missing.length + others.length === 0;
}

/**
 * Drops the accounts koi-HOST of all hosts but these, and kills their connections. Afterwards no other host can confirm
 * a commit.
 */
export async function dropOtherStandbyAccounts(
  instance: MysqlInstance,
  hosts: readonly string[],
): Promise<void> {
  const session = await instance.stepSession.get();
  const { others } = await wrongUsers(instance, session, hosts);
  if (others.length === 0) return;
  const accounts = await standbyAccounts(instance, session);
  await instance.execute(accounts.filter(({ user }) => others.includes(user)).map(dropStatement));
  const wanted = hosts.map(synchronousStandbyUser);
  await endDroppedLogins(
    { connections: () => connectionsOf(session), kill: (id) => session.kill(`${id}`) },
    [...others, ...reservedUsers(instance.invocation)].filter((user) => !wanted.includes(user)),
  );
}

/** Creates the account koi-HOST, with which a standby confirms commits, for each of these hosts that lacks it. */
export async function createMissingStandbyAccounts(
  instance: MysqlInstance,
  hosts: readonly string[],
): Promise<void> {
  const { missing } = await wrongUsers(instance, await instance.stepSession.get(), hosts);
  for (const user of missing) {
    const accounts = wantedAccounts(instance, user);
    await instance.execute(
      accounts.flatMap((one) => [dropStatement(one), ...accountStatements(instance, one)]),
    );
    await noteAccounts(instance, accounts);
  }
}

/**
 * Creates and drops accounts koi-HOST so that exactly these hosts can confirm commits. Kills the connections of the
 * dropped accounts.
 */
export async function setStandbyAccounts(
  instance: MysqlInstance,
  hosts: readonly string[],
): Promise<void> {
  await dropOtherStandbyAccounts(instance, hosts);
  await createMissingStandbyAccounts(instance, hosts);
}

/**
 * Makes a primary's commits wait for one of `hosts`, or for nobody if `needed` is 0. Throws if more than one is needed.
 * Drops the other hosts' accounts koi-HOST, and may kill clients whose locks block that while commits are stalled.
 * Unless commits are strict, the wait for a first standby starts only if it connects within the given time.
 */
export async function setSynchronousStandbys(
  instance: MysqlInstance,
  { needed, hosts }: SynchronousStandbys,
  timeout: Duration,
  task: Task,
): Promise<void> {
  const { signal } = task;
  const { dialect, invocation } = instance;
  if (needed > 1) throw new Error(`${dialect.name} cannot wait for ${needed} standbys`);
  // First, since a change of accounts may wait for a backup, and that for the commits.
  if (needed === 0) await setSemiSyncWait(instance, false);
  const session = await instance.stepSession.get();
  const admit = () => setStandbyAccounts(instance, hosts);
  // A backup gives way only if commits wait for this change.
  if ((await connectionsOf(session)).some(isStalled))
    await withRightOfWay(instance, task, admit, () => endBackups(instance));
  else await admit();
  if (needed === 0) return;
  const hasSemiSyncReplica = async () => (await replicationOf(session, dialect)).clients > 0;
  // The first standby connects first: until then, commits would wait in vain.
  const isFirst = invocation.inSync?.members.length === 1 && invocation.commits !== 'strict';
  if (!isFirst || (await becomesTrue(hasSemiSyncReplica, { limit: timeout, signal, every: 20 })))
    await setSemiSyncWait(instance, true);
}

/**
 * Detects replicas that are not koi's but confirm commits. Returns undefined unless more replicas confirm than koi has.
 * The server does not show which ones do: `users` has all candidates, and `culprits` their connections only if the
 * numbers leave no doubt.
 */
export function findForeignSemiSyncReplicas({
  connections,
  clients,
  waits,
  ownUsers,
}: OwnReplication) {
  const replicas = connections.filter(isBinlogDump);
  const foreign = replicas.filter(({ user }) => !ownUsers.includes(user));
  const excess = clients - (replicas.length - foreign.length);
  if (!waits || excess <= 0 || foreign.length === 0) return undefined;
  const strangers = foreign.filter(({ user }) => user !== 'koi');
  return {
    users: [...new Set(foreign.map(({ user }) => user))],
    culprits: strangers.length === excess ? strangers : [],
  };
}

/**
 * Revokes REPLICATION SLAVE from foreign replicas that confirm commits, and kills their connections. A commit that only
 * such a replica has would be lost in a failover. After a kill alone it would connect again at once.
 */
export async function shutOutForeignReplicas(instance: MysqlInstance, task: Task): Promise<void> {
  const { flags, dialect } = instance;
  const session = await instance.stepSession.get();
  await pause(SETTLES_WITHIN, task.signal);
  const present = await existingStandbyUsers(instance, session);
  const replication = withOwnUsers(instance, await replicationOf(session, dialect), present);
  for (const { id, user } of findForeignSemiSyncReplicas(replication)?.culprits ?? []) {
    const accounts = await accountsOf(session, "repl_slave_priv = 'Y'");
    for (const account of accounts.filter((one) => one.user === user)) {
      task.say(
        `revoking REPLICATION SLAVE from ${accountName(account)}, because its replica is confirming commits`,
      );
      await session.run(`revoke replication slave on *.* from ${accountName(account)}`);
    }
    flags.set('shutOut', [...new Set([...flags.get('shutOut'), user])]);
    await session.kill(`${id}`);
  }
}
