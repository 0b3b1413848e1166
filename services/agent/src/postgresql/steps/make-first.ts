// The first primary: its empty database if the host has none, and its start under koi.

import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import {
  isHalfPlaced,
  makeDirectory,
  newCopyIn,
  oldNamesIn,
  placeCopy,
} from '../../io/data-directory.ts';
import { Declined, type Task } from '../../io/database.ts';
import { outputOf } from '../../io/programs.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { checkWorkNames } from '../server/data-survey.ts';
import type { Instance } from '../server/instance.ts';
import type { ServerStatus } from '../server/questions.ts';
import { flush } from './flush.ts';
import { makeRole } from './koi-role.ts';
import { launch, prepareStart } from './start-server.ts';
import { stopServer } from './stop-server.ts';
import { disableDebianStart, objectionToTakeover, whySilent } from './take-over.ts';
import { removeUnfinishedCopy } from './unfinished-copy.ts';

/** The time for the checkpoints before the restart. A large server writes for minutes before it can stop quickly. */
const FLUSH_MAX: Duration = 1_800_000;

/** Creates an empty database, completely or not at all. */
export async function createData(instance: Instance, task: Task): Promise<void> {
  const { data } = instance;
  checkWorkNames(data);
  if (!isHalfPlaced(data)) {
    task.say(`creating an empty database in ${data}`);
    await makeDirectory(data, task);
    await removeUnfinishedCopy(data);
    if (oldNamesIn(data).length > 0)
      throw new Error(
        `${data} contains files that do not belong to a database: move them elsewhere`,
      );
    const options = [
      '-k',
      '--auth-local=peer',
      '--auth-host=scram-sha-256',
      '-E',
      'UTF8',
      '--locale=C.UTF-8',
    ];
    await outputOf(instance.program('initdb'), ['-D', newCopyIn(data), ...options], {
      signal: task.signal,
    });
  }
  await placeCopy(data, 'PG_VERSION', []);
}

/**
 * Returns another host that admits the role koi, if any, although no primary has created it as far as the electors
 * know.
 */
async function hostOfForgottenCluster(
  instance: Instance,
  serverStatus: ServerStatus | undefined,
): Promise<string | undefined> {
  const { invocation } = instance;
  // Its own standbys have the role, too, if an earlier attempt has created it.
  const others = invocation.members.filter(({ name, address }) => {
    return (
      name !== invocation.host &&
      !serverStatus?.senders.some((sender) => sender.address === address)
    );
  });
  const logins = await Promise.allSettled(
    others.map(({ name }) => instance.withPeer(name, 2_000, async () => {})),
  );
  return others.find((_, index) => logins[index]?.status === 'fulfilled')?.name;
}

/** Makes two checkpoints, so that during the restart clients wait only for what the server writes after them. */
async function flushBeforeRestart(instance: Instance, task: Task): Promise<void> {
  const { timeLimit } = instance.invocation;
  const hasTime = await task.needTime(FLUSH_MAX);
  try {
    // The second one writes what has come during the first.
    for (const _ of [1, 2]) await flush(instance, hasTime ? FLUSH_MAX * 0.45 : timeLimit / 4, task);
  } catch (error) {
    task.signal.throwIfAborted();
    task.say(`the server did not complete a checkpoint before its restart: ${messageOf(error)}`);
  }
  await task.needTime(timeLimit);
}

/**
 * Stops any running server, and starts it as a primary with koi's configuration. Declines if koi cannot take it over.
 */
async function startUnderKoi(
  instance: Instance,
  serverStatus: ServerStatus | undefined,
  task: Task,
): Promise<void> {
  const { timeLimit } = instance.invocation;
  // An interrupted call has begun to stop it, so it can no longer be asked.
  if (instance.postmaster?.status === 'stopping' && instance.run.has('postgresql.conf'))
    await stopServer(instance, { timeout: timeLimit / 2, serverStatus }, task);
  const objection = await objectionToTakeover(instance);
  if (objection !== undefined) throw new Declined(objection);
  const other = await hostOfForgottenCluster(instance, serverStatus);
  if (other !== undefined)
    throw new Declined(
      `${other} has data from a cluster that koi's electors no longer have a record of`,
    );
  await disableDebianStart(instance, task);
  const settings = await prepareStart(instance, task, serverStatus?.isStandby === false);
  if (instance.postmaster !== undefined) {
    task.say(`restarting the server in ${instance.data} under koi's control`);
    await flushBeforeRestart(instance, task);
  }
  await stopServer(instance, { timeout: timeLimit / 2, serverStatus }, task);
  if (!(await task.hasLease()))
    throw new Error('the lease expired before the first primary could be started');
  await launch(instance, settings, task);
}

/**
 * Makes this host's server the first primary, with its present data, and creates the role koi. A running server is
 * restarted under koi. Rejects with `Declined` if koi cannot take the server over.
 */
export async function makeFirstPrimary(
  instance: Instance,
  serverStatus: ServerStatus | undefined,
  task: Task,
): Promise<void> {
  const { timeLimit } = instance.invocation;
  // Only this step starts the first data, so an interrupted call has got that far (A11).
  const isStarted = instance.run.has('up') && instance.postmaster !== undefined;
  if (!isStarted) await startUnderKoi(instance, serverStatus, task);
  const isOver = () => !['', 'starting'].includes(instance.postmaster?.status ?? 'gone');
  await becomesTrue(isOver, { limit: timeLimit * 0.7, signal: task.signal });
  const silence = await whySilent(instance);
  if (silence !== undefined)
    throw new Error(`the first primary is not responding (check ${instance.log}): ${silence}`);
  await makeRole(instance).catch((error) => {
    throw new Error(`cannot create the role koi: ${messageOf(error)}`);
  });
}
