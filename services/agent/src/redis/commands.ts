// The steps that are commands to this host's server.
import { createHash } from 'node:crypto';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { Declined, type Task } from '../io/database.ts';
import { isFull } from '../io/owned-files.ts';
import { becomesTrue, unlessAborted } from '../io/waiting.ts';
import { typedPasswordOf } from './core/decided-settings.ts';
import { NOBODY } from './core/snapshot.ts';
import type { RedisStep } from './core/step.ts';
import { type Promotion, promotionText } from './core/value.ts';
import type { RedisInstance } from './instance.ts';
import { ignoreErrorReply, type RedisConnection } from './session.ts';

const ANSWER_MAX: Duration = 5_000;
const ASK_EVERY: Duration = 20;

/**
 * Records the promotion in a run file. A full /run stops only a promotion that would endanger the data of another host
 * (T2).
 */
function notePromotion({ run }: RedisInstance, promotion: Promotion, task: Task): void {
  try {
    run.write('promotion', promotionText(promotion));
  } catch (error) {
    if (!isFull(error) || promotion.passedOver.length > 0) throw error;
    task.say(`koi cannot record the promotion, but is continuing: ${messageOf(error)}`);
  }
}

/**
 * Records the promotion, ends any client pause, and makes the local server a master. Throws `Declined` if the lease has
 * ended.
 */
export async function promote(
  instance: RedisInstance,
  promotion: Promotion,
  task: Task,
): Promise<void> {
  const { connection, run } = instance;
  if (!(await task.hasLease())) throw new Declined('its lease expired before the promotion');
  notePromotion(instance, promotion, task);
  await connection.use(ANSWER_MAX, async (own) => {
    task.signal.throwIfAborted();
    // Redis 7 does not show a pause, which would hold all writes. The check has-rights reports a refusal.
    await Promise.all([
      own.send('CLIENT', 'UNPAUSE').catch(ignoreErrorReply),
      own.send('REPLICAOF', 'NO', 'ONE'),
    ]);
  });
  run.remove('loaded', 'foreign', 'writable');
}

/**
 * Disconnects the server's ordinary clients and its subscribers. A replica without a master sends subscribers nothing,
 * and they would not notice.
 */
export async function dropClients(own: Pick<RedisConnection, 'send'>): Promise<void> {
  await Promise.all(['normal', 'pubsub'].map((type) => own.send('CLIENT', 'KILL', 'TYPE', type)));
}

/**
 * Makes the local server a read-only replica that follows nobody, disconnects its clients, and ends any client pause.
 */
export async function demote(
  { connection }: RedisInstance,
  timeout: Duration,
  { signal }: Task,
): Promise<void> {
  const work = async (own: RedisConnection) => {
    // Without the command CONFIG, nobody can have changed it.
    await own.send('CONFIG', 'SET', 'replica-read-only', 'yes').catch(ignoreErrorReply);
    await own.send('REPLICAOF', NOBODY.address, `${NOBODY.port}`);
    // Its clients connect to the next master.
    await Promise.all([dropClients(own), own.send('CLIENT', 'UNPAUSE')]);
  };
  await unlessAborted(connection.use(timeout, work), signal);
}

/**
 * Records in the run files where the server's data come from: koi's cluster, a foreign server, or clients' writes to a
 * replica.
 */
export function noteOrigin(
  { run }: RedisInstance,
  { origin }: Extract<RedisStep, { kind: 'note-origin' }>,
): void {
  if (origin === 'cluster') run.remove('loaded', 'foreign');
  else run.write(origin === 'foreign' ? 'foreign' : 'writable');
}

/**
 * Gives the replica a new replication ID, so that its next sync is a full copy, and records its data as foreign. It
 * makes the server a master and then a replica of nobody in one transaction, so no client can write meanwhile.
 */
export async function dropHistory({ connection, run }: RedisInstance): Promise<void> {
  const commands = [
    ['REPLICAOF', 'NO', 'ONE'],
    ['REPLICAOF', NOBODY.address, `${NOBODY.port}`],
  ];
  await connection.use(ANSWER_MAX, async (own) => {
    await own.send('MULTI');
    const queued = commands.map((words) => own.send(...words));
    await Promise.all([...queued, own.send('EXEC')]);
  });
  run.write('foreign');
  run.remove('writable');
}

/** Disconnects the replicas that are connected to the local server from these IP addresses. */
export async function dropReplicas(
  { connection }: RedisInstance,
  addresses: readonly string[],
): Promise<void> {
  const list = String(await connection.send('CLIENT', 'LIST', 'TYPE', 'replica'));
  for (const [, id = '', address = ''] of list.matchAll(/^id=(\d+) addr=\[?([^\s\]]+)\]?:\d+ /gm))
    if (addresses.includes(address)) await connection.send('CLIENT', 'KILL', 'ID', id);
}

/** Adds the configured password, both as filed and as typed, to those that the server accepts for koi's user. */
async function acceptPassword({ connection, settings }: RedisInstance): Promise<void> {
  const forms = new Set([settings.password, typedPasswordOf(settings)]);
  // An empty password would let everybody in.
  forms.delete('');
  const rules = [...forms].map((form) => `#${createHash('sha256').update(form).digest('hex')}`);
  await connection.send('ACL', 'SETUSER', settings.user || 'default', ...rules);
}

/**
 * Makes the server also accept the password as people type it: without the byte-order mark or Windows line end of its
 * file. Logs advice if the server refuses the command.
 */
export async function giveTypedPassword(instance: RedisInstance, task: Task): Promise<void> {
  await acceptPassword(instance).catch((error: unknown) => {
    ignoreErrorReply(error);
    const file = instance.settings.passwordFile;
    task.say(
      `the password includes a byte-order mark or a Windows line ending from ${file}: remove it`,
    );
  });
}

/**
 * Makes the running server accept the new password from the password file, and use it to log in to its master. The old
 * password stays valid.
 */
export async function givePassword(instance: RedisInstance, task: Task): Promise<void> {
  const { connection, settings, run } = instance;
  const { password, passwordFile } = settings;
  await acceptPassword(instance);
  // Without the command CONFIG, the server logs in to its master with the old password until its restart.
  await connection.send('CONFIG', 'SET', 'masterauth', password).catch(ignoreErrorReply);
  run.write('old-password');
  run.write('password', password);
  task.say(`giving the server the new password from ${passwordFile}`);
}

/**
 * Kills the running Lua script or function. Only one of the two commands applies to it, and Redis 6.2 has only the
 * first.
 */
export async function endScript({ connection }: RedisInstance): Promise<void> {
  await connection
    .send('SCRIPT', 'KILL')
    .catch((error: unknown) =>
      connection.send('FUNCTION', 'KILL').catch(() => Promise.reject(error)),
    );
}

/**
 * Makes the server rewrite its append-only file, and waits for the end. Throws if the rewrite fails or exceeds
 * `timeout`.
 */
export async function writeAof(
  { connection }: RedisInstance,
  timeout: Duration,
  { signal }: Task,
): Promise<void> {
  const ask = () => connection.use(ANSWER_MAX, (own) => own.ask());
  await connection.send('BGREWRITEAOF');
  const isDone = await becomesTrue(async () => !(await ask()).isRewritingAof, {
    limit: timeout,
    signal,
    every: ASK_EVERY,
  });
  if (!isDone || (await ask()).hasRewriteFailed)
    throw new Error('the server cannot write its append-only file');
}
