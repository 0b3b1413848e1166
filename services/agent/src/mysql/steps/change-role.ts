// Makes a standby the primary, and a primary a standby, while the server runs. Each may be interrupted after any
// statement, and is then repeated from its beginning. The flag `roleChange` shows the rules which change has begun.

import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { inSyncOf } from '../../core/stored/stored-value.ts';
import type { SynchronousStandbys } from '../../core/synchronous/facts/snapshot.ts';
import { synchronousStandbysFor } from '../../core/synchronous/rules/synchronous-standbys.ts';
import { Declined, type Task } from '../../io/database.ts';
import { logRule } from '../../io/rule-log.ts';
import { decideFirstPrimary, decidePromotion, type PromotionFacts } from '../core/promote-rules.ts';
import { newRole } from '../core/role-text.ts';
import { obstacleToDemotion } from '../core/slow-work.ts';
import { wasReplica } from '../server/data-facts.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { connectionsOf, isStalled, writersOf } from '../server/questions.ts';
import { checkHost } from './check-host.ts';
import { endClients } from './clients.ts';
import {
  createMissingStandbyAccounts,
  dropOtherStandbyAccounts,
  hasExactStandbyAccounts,
  setSemiSyncWait,
} from './confirming-accounts.ts';
import type { MysqlServer } from './flavor.ts';
import { awaitLogWriters, isLogDiskFull } from './log-writers.ts';
import { revokeReadOnlyAdmin } from './read-only-admins.ts';
import { awaitExecution, stopReceiving } from './relay-log.ts';
import { withRightOfWay } from './right-of-way.ts';
import { launchServer } from './start-server.ts';
import { killServer } from './stop-server.ts';
import {
  areWritesRevocable,
  declineDuringUnsafeWrite,
  endAllButUnsafeWriters,
} from './unsafe-writes.ts';

async function checkLease(task: Task): Promise<void> {
  if (!(await task.hasLease()))
    throw new Declined('its lease expired before the server became writable');
}

/**
 * Turns `read_only` off, or rejects with `Declined` if the lease has ended. This is the only place that makes a server
 * writable, and nothing that can block stands between the check and the statement (A5).
 */
export async function allowWrites(instance: MysqlInstance, task: Task): Promise<void> {
  const session = await instance.stepSession.get();
  await checkLease(task);
  task.signal.throwIfAborted();
  await session.run('set global read_only = 0');
  instance.flags.set('writableIn', instance.invocation.epoch);
}

/**
 * Gives exactly these hosts an account koi-HOST during a promotion. The accounts exist already, unless the hosts in
 * sync have changed. Only a surplus account endangers data, so a failure to create one is only logged.
 */
async function correctAccounts(
  server: MysqlServer,
  hosts: readonly string[],
  task: Task,
): Promise<void> {
  const { instance } = server;
  if (hosts.length === 0 || (await hasExactStandbyAccounts(instance, hosts))) return;
  // `super_read_only` stays off: an administrator's commit waits for a standby by now, and would block turning it on.
  if (instance.dialect.opensForAccounts) await instance.execute(['set global super_read_only = 0']);
  await dropOtherStandbyAccounts(instance, hosts);
  await createMissingStandbyAccounts(instance, hosts).catch((error) =>
    task.say(`the standbys' accounts will be created later: ${messageOf(error)}`),
  );
}

/**
 * Turns `super_read_only` back on after a failed promotion, since `correctAccounts` may have turned it off. Kills the
 * server if that fails: a commit that holds this up would be confirmed when the server follows another one.
 */
async function restoreSuperReadOnly(instance: MysqlInstance, task: Task): Promise<void> {
  if (!instance.dialect.opensForAccounts) return;
  // This changes nothing on a server that has become writable, or already has `super_read_only`.
  const closing = 'set global super_read_only = @@global.read_only';
  await instance.execute([closing]).catch((error) => {
    task.say(
      `killing the server, because administrators may be writing to it: ${messageOf(error)}`,
    );
    return killServer(instance, task);
  });
}

/**
 * Kills the clients, deletes the relay log, and makes the server the writable primary of this epoch. Clients cannot
 * write until the last statement, and by then commits wait for the standbys (D1). In MySQL, administrators can write
 * from the moment at which `correctAccounts` changes an account.
 */
async function becomePrimary(
  server: MysqlServer,
  { hosts }: SynchronousStandbys,
  isFirst: boolean,
  task: Task,
): Promise<void> {
  const { instance } = server;
  const prepare = async () => {
    // The clients' locks would hold up the following statements.
    await endClients(instance);
    await server.forgetSource(task);
    await checkLease(task);
    const serverStatus = await instance.serverStatus();
    const harmless = instance.dialect.gtids.lastOf(
      serverStatus.logged,
      instance.standbyWriter(serverStatus),
    );
    await instance.changeRole({ source: '', own: undefined, harmless });
    await setSemiSyncWait(instance, false);
    instance.flags.set('roleChange', { to: 'primary', epoch: instance.invocation.epoch });
    await server.beginHistory(instance.progressOf(serverStatus).executed, isFirst);
    // Old connections would write as a standby.
    await endClients(instance);
    await setSemiSyncWait(instance, hosts.length > 0);
    await correctAccounts(server, hosts, task);
  };
  try {
    await withRightOfWay(instance, task, prepare);
    await allowWrites(instance, task);
  } catch (error) {
    await restoreSuperReadOnly(instance, task);
    throw error;
  }
  // As a standby it has trusted the accounts that it had.
  if (instance.dialect.opensForAccounts) instance.accounts.clear();
}

/** Stops receiving, and waits for the relay log to be executed. Returns how far that has got, and any error. */
async function executeRest(server: MysqlServer, task: Task) {
  const { instance } = server;
  await withRightOfWay(instance, task, () => stopReceiving(server, task));
  const state = await awaitExecution(instance, instance.invocation.timeLimit / 3, task);
  const error =
    state === 'stuck' ? (await instance.serverStatus()).channel?.executeError : undefined;
  return { state, error };
}

/**
 * Makes this standby execute its relay log and become the writable primary, whose commits wait for the given standbys.
 * Kills its clients and deletes the relay log: if the leader requires no position, even one that cannot be executed.
 * Rejects with `Declined` if a promotion rule refuses, or if the lease has ended.
 */
export async function promoteServer(
  server: MysqlServer,
  synchronousStandbys: SynchronousStandbys | undefined,
  task: Task,
): Promise<void> {
  const { dialect, invocation } = server.instance;
  const facts: PromotionFacts = {
    server: dialect.name,
    synchronousStandbys,
    needsPosition: invocation.needed !== undefined,
  };
  let choice = decidePromotion(facts);
  while (choice.move.kind === 'execute-relay-log')
    choice = decidePromotion({ ...facts, execution: await executeRest(server, task) });
  const { rule, move } = choice;
  if (move.kind === 'refuse') throw new Declined(move.why);
  if (move.loss !== undefined) logRule(task, rule, `delete the relay log (${move.loss})`);
  await becomePrimary(server, move.synchronousStandbys, false, task);
}

/**
 * Starts this host's server with its present data, and makes it the cluster's first primary. A running server is
 * restarted under koi. Rejects with `Declined` if the host or its data are unsuitable.
 */
export async function makeFirstPrimary(server: MysqlServer, task: Task): Promise<void> {
  const { instance } = server;
  await checkHost(server, task).catch((error) => Promise.reject(new Declined(messageOf(error))));
  const { data, dialect, invocation } = instance;
  const { move } = decideFirstPrimary({
    wasReplica: wasReplica(instance),
    hasDatabase: existsSync(instance.inData('mysql')),
    data,
    initialize: dialect.initialize,
  });
  if (move.kind === 'refuse') throw new Declined(move.why);
  await launchServer(server, false, task);
  await instance.writeRole(newRole(randomUUID(), 'primary'));
  instance.flags.set('isUnprepared', false);
  await becomePrimary(server, synchronousStandbysFor(invocation, inSyncOf(invocation)), true, task);
}

/**
 * Checks before a switchover, while clients still write, that the primary can be demoted. Rejects with `Declined` if
 * clients would have to wait for long, or if a full disk could cost commits.
 */
export async function checkDemotion(instance: MysqlInstance, task: Task): Promise<void> {
  // The demotion may have to kill the server, and the standbys need not have its last commits.
  if (instance.invocation.commits === 'off' && (await isLogDiskFull(instance)))
    throw new Declined(
      "the disk that holds the primary's binary log is full: free up some space first",
    );
  const session = await instance.statusSession.get();
  const commitsWait = (await connectionsOf(session)).some(isStalled);
  const obstacle = obstacleToDemotion(await writersOf(session), commitsWait);
  if (obstacle !== undefined) throw new Declined(obstacle);
  await declineDuringUnsafeWrite(instance, task);
}

/**
 * Makes the running primary a read-only server that follows nobody, and disconnects its clients. They connect to the
 * next primary, which must have the last transaction.
 */
export async function demoteServer(
  server: MysqlServer,
  timeout: Duration,
  task: Task,
): Promise<void> {
  const { instance } = server;
  instance.flags.set('roleChange', { to: 'standby', epoch: instance.invocation.epoch });
  instance.flags.set('writableIn', undefined);
  const { channel, feeds } = await instance.serverStatus();
  if (feeds.length > 0)
    task.say(
      `this server no longer replicates from ${feeds.join(', ')}: set that up again on the next primary`,
    );
  if (channel !== undefined || feeds.length > 0) await server.stopFeeds(task);
  const refuseWrites = async () => {
    // Somebody may have got READ_ONLY ADMIN since the last status.
    await revokeReadOnlyAdmin(instance, task);
    await awaitLogWriters(instance, timeout, task);
    // `read_only` waits for running writes. A kill is quicker, if they can be rolled back.
    if (await areWritesRevocable(instance, task)) await endClients(instance);
    await server.refuseWrites(timeout, task);
  };
  // A client may have connected again, and taken a lock.
  await withRightOfWay(instance, task, refuseWrites, () => endAllButUnsafeWriters(instance));
  await endClients(instance);
}
