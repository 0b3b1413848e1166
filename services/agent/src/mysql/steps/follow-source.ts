// Makes a standby follow the primary, or fetch transactions from another standby.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Source } from '../../core/synchronous/facts/snapshot.ts';
import { synchronousStandbysFor } from '../../core/synchronous/rules/synchronous-standbys.ts';
import type { Task } from '../../io/database.ts';
import { Refusal } from '../../io/repeated-probe.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { fateAtSourceChange } from '../core/relay-log-fate.ts';
import type { MysqlInstance } from '../server/instance.ts';
import type { ServerStatus } from '../server/questions.ts';
import { isPaused } from '../server/replay-pause.ts';
import { ERRORS } from '../server/session.ts';
import { synchronousStandbyUser } from './accounts.ts';
import { askPrimary, isBeyondRepair } from './ask-primary.ts';
import { AT_ONCE, type MysqlServer } from './flavor.ts';
import { connectAsReplica, leaveSource } from './follow-as-replica.ts';
import { awaitExecution, STOP_MAX, stopReceiving } from './relay-log.ts';

/**
 * The time for which a step waits for the relay log or the primary. Hosts that decline are elected again after 2 s. A
 * status has to fit in between, or this host would never seal.
 */
const RELAY_LOG_WAIT: Duration = 500;

const FETCH_MAX: Duration = 5_000;

/**
 * Returns the host and epoch that koi has told the server to follow, or undefined if there is none. If the server
 * receives from another source, returns that address without an epoch.
 */
export function sourceOf(
  { flags, isReadReplica }: MysqlInstance,
  serverStatus: ServerStatus | undefined,
): Source | undefined {
  const source = flags.get('source');
  const channel = serverStatus?.isReadOnly ? serverStatus.channel : undefined;
  if (channel !== undefined && channel.receives !== 'no' && channel.address !== source?.address)
    return { host: channel.address, epoch: undefined };
  // A former read replica has not left its source as a standby does, which ends the delay.
  if (source === undefined && !isReadReplica && channel?.delay)
    return { host: channel.address, epoch: undefined };
  return source && { host: source.host, epoch: source.epoch };
}

/**
 * Returns the user with which this host shall follow the master: koi-HOST for a synchronous standby, and otherwise koi.
 */
export function wantedUser({ invocation }: MysqlInstance): string {
  const { inSync, master, host } = invocation;
  const confirms =
    inSync !== undefined &&
    synchronousStandbysFor(invocation, inSync, master?.name).hosts.includes(host);
  return confirms ? synchronousStandbyUser(host) : 'koi';
}

/**
 * Stops receiving, executes and then deletes the relay log, and points replication at the source. Resolves with whether
 * the server follows now: false, with the log kept, if it is still executing, or if the source lacks some of its
 * transactions.
 */
async function connectTo(
  server: MysqlServer,
  { host, epoch }: Source,
  user: string,
  task: Task,
): Promise<boolean> {
  const { instance } = server;
  const { flags, dialect } = instance;
  await stopReceiving(server, task);
  const execution = await awaitExecution(instance, RELAY_LOG_WAIT, task);
  // The source need not be asked yet.
  if (execution === 'busy') return false;
  const [serverStatus, source] = [await instance.serverStatus(), await instance.peerStatus(host)];
  const { executed, received } = instance.progressOf(serverStatus);
  const fate = fateAtSourceChange(dialect.gtids, {
    execution,
    received,
    source: { ...source, executed: instance.progressOfPeer(source).executed },
  });
  if (fate === 'keep') return false;
  if (fate === 'refetch') {
    task.say(
      `cannot execute the relay log, so it will be fetched from ${host} again: ${serverStatus.channel?.executeError}`,
    );
    flags.set('refetchedAt', executed);
    flags.set('isRelayLogComplete', false);
  } else if (instance.isRelayLogComplete) {
    flags.set('isRelayLogComplete', true);
  }
  flags.set('roleChange', undefined);
  const own = instance.role?.own ?? dialect.gtids.lastOf(executed, serverStatus.writer);
  // A standby confirms only the commits of a primary.
  await instance.changeRole({ own, ...(epoch !== undefined && { source: host }) });
  const address = instance.addressOf(host);
  await server.forgetSource(task);
  flags.set('source', { host, address, epoch });
  await server.startFollowing({ address, user, source }, executed, AT_ONCE);
  return true;
}

/**
 * Waits up to `limit` until this standby has received all that `host` has now, and then sets the flag
 * `isRelayLogComplete`. `host` has every commit that this server has confirmed. A timeout is no error.
 */
export async function completeRelayLog(
  instance: MysqlInstance,
  host: string,
  limit: Duration,
  { signal }: Task,
) {
  if (instance.isRelayLogComplete) return;
  const { received } = instance.progressOf(await instance.serverStatus());
  const wanted = instance.progressOfPeer(await instance.peerStatus(host), received);
  const hasAll = async () =>
    instance.contains(instance.progressOf(await instance.serverStatus()).received, wanted.received);
  if (await becomesTrue(hasAll, { limit, signal, every: 20 }))
    instance.flags.set('isRelayLogComplete', true);
}

/**
 * Points replication at `source`, which deletes the relay log, or stops receiving if there is none. Returns without
 * setting the new source if the master takes no writes yet, or if this server still needs its relay log.
 */
export async function follow(
  server: MysqlServer,
  source: Source | undefined,
  task: Task,
): Promise<void> {
  const { instance } = server;
  const { isReadReplica } = instance;
  if (source === undefined)
    return await (isReadReplica ? leaveSource(server, task) : stopReceiving(server, task));
  const timeout =
    instance.invocation.action === 'master-changed' ? 2 * RELAY_LOG_WAIT : RELAY_LOG_WAIT;
  if ((await askPrimary(instance, timeout, task)).primary === undefined) return;
  if (isReadReplica) await connectAsReplica(server, source, wantedUser(instance), task);
  else if (await connectTo(server, source, wantedUser(instance), task))
    await completeRelayLog(instance, source.host, RELAY_LOG_WAIT, task);
}

/**
 * Follows the same primary in a new epoch, with the relay log that it has. The connection is replaced, since TCP may
 * wait long after an outage. It changes nothing if the relay log cannot stay.
 */
export async function followAgain(
  instance: MysqlInstance,
  source: Source,
  task: Task,
): Promise<void> {
  const { replica } = instance.dialect;
  // Until the primary continues, an attempt to connect would wait for its timeout.
  await askPrimary(instance, RELAY_LOG_WAIT, task);
  const { channel } = await instance.serverStatus();
  const address = instance.addressOf(source.host);
  // Once both threads have stopped, MariaDB would delete the relay log when one of them starts.
  if (channel?.address !== address || (!channel.executes && channel.receives === 'no')) return;
  task.signal.throwIfAborted();
  instance.flags.set('source', { ...source, address });
  if (channel.executes)
    await instance.execute([`stop ${replica} io_thread`, `start ${replica} io_thread`], STOP_MAX);
}

/**
 * Starts to replicate from `host` without confirming commits, to fetch missing transactions. Keeps an existing
 * connection: after a switchover the old primary is still sending the rest. Throws if the source cannot be changed in
 * time.
 */
export async function fetchFrom(server: MysqlServer, host: string, task: Task): Promise<void> {
  const { instance } = server;
  const { channel } = await instance.serverStatus();
  if (channel?.receives === 'yes' && channel.address === instance.addressOf(host)) return;
  const connects = () => connectTo(server, { host, epoch: undefined }, 'koi', task);
  if (!(await becomesTrue(connects, { limit: FETCH_MAX, signal: task.signal, every: 100 })))
    throw new Error(
      'one of the two servers is still executing its relay log, or has changes that the other does not have',
    );
}

/**
 * Fetches from `host` the transactions that this standby's relay log may have lost, and then stops receiving. Resolves
 * with the error that prevented this, if one is known. Undefined does not mean success: `isRelayLogComplete` shows
 * that.
 */
export async function catchUp(
  server: MysqlServer,
  host: string,
  task: Task,
): Promise<string | undefined> {
  const { instance } = server;
  const trouble = await instance.peerStatus(host).then(() => undefined, messageOf);
  if (trouble !== undefined) return trouble;
  await completeRelayLog(instance, host, 0, task);
  if (
    instance.isRelayLogComplete ||
    !(await connectTo(server, { host, epoch: undefined }, 'koi', task))
  )
    return undefined;
  await completeRelayLog(instance, host, FETCH_MAX, task);
  const error = (await instance.serverStatus()).channel?.receiveError;
  await stopReceiving(server, task);
  return error?.text;
}

/**
 * Whether a standby that should follow the master must connect again: its replication is missing or has stopped, or has
 * the wrong account or delay. False if it is paused or only a copy helps. `confirms`: semi-sync is enabled on it.
 */
export function needsReconnection(
  instance: MysqlInstance,
  serverStatus: ServerStatus,
  confirms: boolean,
): boolean {
  const { channel } = serverStatus;
  if (channel === undefined) return true;
  if (instance.isReadReplica && instance.flags.get('isChangingSource')) return true;
  // The administrator may be changing its delay, to get to a certain transaction.
  if (isPaused(instance, serverStatus)) return false;
  const error = channel.receiveError?.number;
  if (error === instance.dialect.lacksLog || isBeyondRepair(instance, serverStatus)) return false;
  const hasStopped = channel.receives === 'no' || channel.executeError !== undefined;
  const hasWrongLogin =
    channel.user !== wantedUser(instance) || confirms !== (channel.user !== 'koi');
  const hasWrongDelay = channel.delay !== instance.delay;
  return hasStopped || hasWrongLogin || hasWrongDelay || error === ERRORS.denied;
}

/** The result of trying this host's replication accounts on the primary. */
export interface Admission {
  /** The user that could log in, or undefined if the primary does not let this host in. */
  readonly user: string | undefined;
  /** Why it has refused the account with which this host confirms commits. */
  readonly refusal: string | undefined;
}

/**
 * Tries to log in at `host` with this host's wanted replication user, and then as koi. Returns the first user that
 * works, and why koi-HOST was refused. The primary creates a new synchronous standby's account only a moment later.
 */
export async function tryReplicationLogins(
  instance: MysqlInstance,
  host: string,
): Promise<Admission> {
  let refusal: string | undefined;
  for (const user of new Set([wantedUser(instance), 'koi'])) {
    try {
      (await instance.openPeer(host, user)).close();
      return { user, refusal };
    } catch (error) {
      // If the primary is out of reach, the checks `follows` and `logs-in-to-peers` say so.
      if (!(error instanceof Refusal)) break;
      if (user !== 'koi') refusal = messageOf(error.cause ?? error);
    }
  }
  return { user: undefined, refusal };
}

/**
 * Restarts replication from `source` as `user`, an account that the primary admits. Keeps the relay log if it can. Does
 * nothing while the primary takes no writes, or if a working connection is better left alone for now.
 */
export async function reconnect(
  server: MysqlServer,
  source: Source,
  user: string,
  task: Task,
): Promise<void> {
  const { instance } = server;
  if ((await askPrimary(instance, 0, task)).primary === undefined) return;
  if (instance.isReadReplica) return await connectAsReplica(server, source, user, task);
  const serverStatus = await instance.serverStatus();
  const { channel } = serverStatus;
  const isSound =
    channel !== undefined && channel.executeError === undefined && channel.delay === 0;
  const keepsLogin = isSound && channel.user === user && channel.receiveError === undefined;
  if (keepsLogin && channel.receives !== 'no' && user !== wantedUser(instance)) return;
  if (keepsLogin && channel.executes) {
    // The relay log can stay, too.
    const { replica } = instance.dialect;
    return await instance.execute([
      `stop ${replica} io_thread`,
      `set global rpl_semi_sync_${replica}_enabled = ${Number(user !== 'koi')}`,
      `start ${replica} io_thread`,
    ]);
  }
  if (isSound && channel.receives === 'yes') {
    // It would receive nothing while it executes the rest. So it waits for a better moment, as after a dump.
    const { received } = instance.progressOf(serverStatus);
    const keepsUp = async () =>
      instance.contains(instance.progressOf(await instance.serverStatus()).executed, received);
    if (!(await becomesTrue(keepsUp, { limit: RELAY_LOG_WAIT, signal: task.signal, every: 20 })))
      return;
  }
  await connectTo(server, source, user, task);
}
