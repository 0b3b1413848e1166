// Starts the server with the cluster's data, or with those of a replica that was made without koi.
import type { Duration } from '@koi/lib/base/time';
import { adoptionOf, mayTakeBack } from '../../core/mysql/binary-log-fate.ts';
import { newRole } from '../../core/mysql/role-text.ts';
import { newCopyIn, removeTree } from '../../io/data-directory.ts';
import type { Task } from '../../io/database.ts';
import { pause } from '../../io/waiting.ts';
import { isPauseNoted } from '../server/replay-pause.ts';
import { askPrimary } from './ask-primary.ts';
import { stopServer } from './end-server.ts';
import { launchServer } from './launch-server.ts';
import { awaitExecution } from './relay-log.ts';
import type { SqlServer } from './sql-server.ts';

/** A longer relay log is executed while the server stands by. */
const executionMax: Duration = 2_000;

export async function startStandby(server: SqlServer, task: Task): Promise<void> {
  const { instance } = server;
  await pause(instance.crashes.delay, task.signal);
  await removeTree(newCopyIn(instance.data));
  const role = instance.role?.role;
  const { master } = instance.assignment;
  const takesBack =
    mayTakeBack(instance.dialect.name, instance.role) &&
    (await askPrimary(instance, 0, task)).primary !== undefined;
  if (takesBack) {
    // It is not whole until it has fetched the confirmed ones from that primary.
    instance.run.remove('whole');
    await instance.changeRole({ source: master?.name ?? '' });
  }
  await launchServer(server, takesBack, task);
  if (role === 'copied') await server.adoptData('copy');
  await instance.changeRole({ role: 'standby' });
  const { isReplica } = instance;
  if (isReplica && isPauseNoted(instance)) await server.keepRelayLog(task);
  // It may have confirmed transactions that it has not executed yet.
  else await server.executeRelayLog(await instance.look(), task);
  instance.run.remove('unprepared', 'changing');
  if (!isReplica) await awaitExecution(instance, executionMax, task);
}

/** Why the replica cannot continue under koi. */
async function objectionTo(server: SqlServer, task: Task): Promise<string | undefined> {
  const { instance } = server;
  const { data, assignment, dialect } = instance;
  const look = await instance.look();
  const { primary, detail } = await askPrimary(instance, 0, task);
  if (primary === undefined)
    return `koi cannot compare ${data} with the primary yet: ${detail ?? 'it is read-only'}`;
  const remedy = 'move its data away to get a copy';
  const adoption = adoptionOf(dialect.gtids, look, primary);
  if (adoption.kind === 'adopt') return undefined;
  if (adoption.kind === 'no-gtids') return `the replica in ${data} has no GTIDs: ${remedy}`;
  const { lacked } = adoption;
  return `the replica in ${data} has changes that ${assignment.master?.name} does not have (${lacked}): ${remedy}`;
}

export async function takeOverReplica(server: SqlServer, task: Task): Promise<void> {
  const { instance } = server;
  task.say(`takes over the replica in ${instance.data}`);
  await launchServer(server, false, task);
  const objection = await objectionTo(server, task);
  if (objection !== undefined) {
    await stopServer(instance, instance.assignment.timeLimit / 3, task);
    throw new Error(objection);
  }
  await instance.writeRole(newRole(instance.assignment.value, 'standby'));
  await server.adoptData('replica');
  await server.forgetSource(task);
  instance.run.remove('unprepared');
}
