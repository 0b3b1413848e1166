// Starts the server with the cluster's data, or with those of a replica that was made without koi.
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Duration } from '@koi/lib/base/time';
import { newCopyIn, removeTree } from '../../io/data-directory.ts';
import type { Task } from '../../io/database.ts';
import { NoAnswer, pause, within } from '../../io/waiting.ts';
import {
  decideAdoption,
  mayRollBackAtStart,
  type RelayLogContents,
} from '../core/binary-log-fate.ts';
import { newRole } from '../core/role-text.ts';
import { gtidsIn, Unreadable } from '../server/binary-log.ts';
import { earlierRelayLogsOf } from '../server/data-facts.ts';
import type { MysqlInstance } from '../server/instance.ts';
import type { ServerStatus } from '../server/questions.ts';
import { isPauseNoted } from '../server/replay-pause.ts';
import { askPrimary } from './ask-primary.ts';
import type { MysqlServer } from './flavor.ts';
import { awaitExecution } from './relay-log.ts';
import { launchServer } from './start-server.ts';
import { stopServer, waitWithExtraTime } from './stop-server.ts';

/** The time for which a start waits for the relay log. A longer one is executed while the server stands by. */
const EXECUTION_MAX: Duration = 2_000;

const GTIDS_AT_ONCE = 1_000;

/**
 * Starts the server as a read-only standby that follows nobody yet, and lets it execute its relay log unless it is a
 * paused read replica. First deletes any unfinished copy, and ends any server with these data. A former MariaDB primary
 * rolls back its unconfirmed commits if another primary takes writes.
 */
export async function startStandby(server: MysqlServer, task: Task): Promise<void> {
  const { instance } = server;
  await pause(instance.crashes.delay, task.signal);
  await removeTree(newCopyIn(instance.data));
  const role = instance.role?.role;
  const { master } = instance.invocation;
  const rollsBackUnconfirmed =
    mayRollBackAtStart(instance.dialect.name, instance.role) &&
    (await askPrimary(instance, 0, task)).primary !== undefined;
  if (rollsBackUnconfirmed) {
    // Its relay log is not complete until it has fetched the confirmed commits from that primary.
    instance.flags.set('isRelayLogComplete', false);
    await instance.changeRole({ source: master?.name ?? '' });
  }
  await launchServer(server, rollsBackUnconfirmed, task);
  if (role === 'copied') await server.adoptData('copy');
  await instance.changeRole({ role: 'standby' });
  const { isReadReplica } = instance;
  if (isReadReplica && isPauseNoted(instance)) await server.keepRelayLog(task);
  // The standby may have confirmed transactions that it has not executed yet.
  else await server.executeRelayLog(await instance.serverStatus(), task);
  instance.flags.set('isUnprepared', false);
  instance.flags.set('isChangingSource', false);
  if (!isReadReplica) await awaitExecution(instance, EXECUTION_MAX, task);
}

/**
 * Reads the GTIDs in the relay log files of a replica from before koi. Under koi the relay log has another name, so the
 * server does not report what the earlier one has.
 */
async function readRelayLog(
  instance: MysqlInstance,
  { channel }: ServerStatus,
  signal: AbortSignal,
): Promise<RelayLogContents> {
  const { gtids } = instance.dialect;
  let lists = [channel?.retrieved ?? ''];
  try {
    for await (const gtid of gtidsIn(earlierRelayLogsOf(instance))) {
      signal.throwIfAborted();
      if (lists.push(gtid) > GTIDS_AT_ONCE) lists = [gtids.merge(lists)];
    }
  } catch (error) {
    if (!(error instanceof Unreadable)) throw error;
    const isExecuted =
      Boolean(channel?.readTo.file) && deepEqual(channel?.readTo, channel?.executedTo);
    return { unread: error.message, isExecuted };
  }
  return { received: gtids.merge(lists) };
}

/** Returns why the replica cannot continue under koi, or undefined if it can. */
async function objectionTo(server: MysqlServer, task: Task): Promise<string | undefined> {
  const { instance } = server;
  const { data, invocation, dialect } = instance;
  const serverStatus = await instance.serverStatus();
  const reading = readRelayLog(instance, serverStatus, task.signal);
  // A long relay log needs more time than a start has.
  const isRead = () =>
    within(10, reading).then(
      () => true,
      (error) => !(error instanceof NoAnswer),
    );
  await waitWithExtraTime(instance, isRead, task);
  const relayLog = await reading;
  const { primary, detail } = await askPrimary(instance, 0, task);
  if (primary === undefined)
    return `koi cannot compare ${data} with the primary yet: ${detail ?? 'it is read-only'}`;
  const remedy = 'move its data away so that it gets a new copy';
  const adoption = decideAdoption(dialect.gtids, serverStatus, relayLog, primary);
  const [replica, master] = [`the replica in ${data}`, invocation.master?.name];
  const execute = 'Start it without koi, and let it execute its relay log';
  switch (adoption.kind) {
    case 'adopt':
      return undefined;
    case 'no-gtids':
      return `${replica} has no GTIDs: ${remedy}`;
    case 'ahead':
      return `${replica} has changes that ${master} does not have (${adoption.lacked}): ${remedy}`;
    case 'has-received-more':
      return (
        `${replica} has received changes that ${master} does not have (among ${adoption.received}): ` +
        `save them from its relay log, and ${remedy}`
      );
    case 'unread':
      return `koi cannot tell what ${replica} has received: ${adoption.why}. ${execute}, or ${remedy}`;
  }
}

/**
 * Restarts a replica that was made without koi as a standby of this cluster. It keeps its data, but loses its relay
 * log, and in MariaDB its binary logs. Stops it and throws instead if koi cannot show that the primary has all its
 * transactions.
 */
export async function takeOverReplica(server: MysqlServer, task: Task): Promise<void> {
  const { instance } = server;
  task.say(`taking over the replica in ${instance.data}`);
  await launchServer(server, false, task);
  const objection = await objectionTo(server, task);
  if (objection !== undefined) {
    await stopServer(instance, instance.invocation.timeLimit / 3, task);
    throw new Error(objection);
  }
  await instance.writeRole(newRole(instance.invocation.value, 'standby'));
  await server.adoptData('replica');
  await server.forgetSource(task);
  instance.flags.set('isUnprepared', false);
}
