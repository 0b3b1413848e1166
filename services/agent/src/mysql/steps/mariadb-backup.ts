// Copies a MariaDB primary with mariadb-backup, which has to run on its host. The standby listens on its server's port,
// and asks for the copy with a statement that the primary's agent finds in the process list. The statement contains the
// shared key for TLS.

import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import * as v from 'valibot';
import type { JobTask } from '../../io/background-job.ts';
import { textOf } from '../../io/owned-files.ts';
import { runProgram } from '../../io/programs.ts';
import { pause, unlessAborted } from '../../io/waiting.ts';
import { MARIADB_GTIDS } from '../core/mariadb-gtids.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { type Connection, connectionsOf, replicationOf } from '../server/questions.ts';
import { literal, Text } from '../server/session.ts';
import { forwardBackup } from './backup-stream.ts';
import { waitsWithoutSynchronousStandby, withoutWriters } from './waiting-commits.ts';

/** The last file of a copy. */
const COMPLETE = 'koi.complete';

/** With a shared key instead of certificates, TLS needs a cipher with this hash. */
const CIPHERS = 'TLS_AES_128_GCM_SHA256';

const DAY: Duration = 86_400_000;
const SILENCE_MAX: Duration = 600_000;

const REQUEST = /^do 'koi copy (\S+) (\d{1,5}) ([0-9a-f]{64})'/;

/** Waits for a child process to end. Resolves with whether it has succeeded, and with the end of its error output. */
async function endOf(child: ChildProcess) {
  let text = '';
  child.stderr?.setEncoding('utf8').on('data', (more: string) => {
    text = `${text}${more}`.slice(-4_000);
  });
  const [code] = await once(child, 'close').catch((error) => [messageOf(error)]);
  return { succeeded: code === 0, text: text.trim() || `${code}` };
}

/** The file in which mariadb-backup has noted the binary log, the offset in it, and the GTIDs of a copy. */
export function positionFileIn(directory: string): string {
  const newer = join(directory, 'mariadb_backup_binlog_info');
  return existsSync(newer) ? newer : join(directory, 'xtrabackup_binlog_info');
}

/**
 * Replaces the GTIDs in a copy's position file with the full list from the primary. The backup's own list lacks each
 * domain in which the primary has written nothing itself.
 */
async function completePosition(
  instance: MysqlInstance,
  host: string,
  directory: string,
): Promise<void> {
  const file = positionFileIn(directory);
  const [log = '', offset = ''] = (textOf(file) ?? '').split('\t');
  const query = `select binlog_gtid_pos(${literal(log)}, ${Number(offset)}) list`;
  const peer = await instance.openPeer(host);
  const { list } = await peer.use((session) =>
    session.row(query, v.object({ list: Text }), 60_000),
  );
  if (list === '') throw new Error(`${host} removed ${log} during the copy`);
  await writeFile(file, `${log}\t${offset}\t${MARIADB_GTIDS.merge([list])}\n`);
}

/** Extracts the backup from the socket into `directory`. Throws if the copy is incomplete. */
async function unpack(
  socket: TLSSocket,
  host: string,
  directory: string,
  task: JobTask,
): Promise<void> {
  const unpacker = spawn('mbstream', ['-x', '-C', directory], {
    stdio: ['pipe', 'ignore', 'pipe'],
  });
  const end = endOf(unpacker);
  socket.setTimeout(SILENCE_MAX, () => socket.destroy());
  const timer = setInterval(() => {
    task.progress(`is copying the data from ${host}`, { done: socket.bytesRead, total: undefined });
  }, 500);
  // Whatever has ended the stream, the last file tells whether it is complete.
  await pipeline(socket, unpacker.stdin, { signal: task.signal }).catch(() => {});
  clearInterval(timer);
  const { succeeded, text } = await end;
  const [first = ''] = text.split('\n');
  if (existsSync(join(directory, COMPLETE))) return;
  if (succeeded || first.includes('xb_stream_read_chunk'))
    throw new Error(
      `the copy from ${host} is incomplete: koi-runner's log on that host may show the cause`,
    );
  throw new Error(`mbstream cannot write the copy from ${host} to ${directory}: ${first}`);
}

/**
 * Asks the MariaDB primary on `host` for a backup, receives it over TLS into the new `directory`, and prepares it for a
 * start. Throws if the copy is incomplete or unusable.
 */
export async function receiveCopy(
  instance: MysqlInstance,
  host: string,
  directory: string,
  task: JobTask,
) {
  const { port } = instance.settings;
  const key = randomBytes(32);
  await mkdir(directory, { mode: 0o700 });
  const listener = createServer({ ciphers: CIPHERS, pskCallback: () => key });
  const request = await instance.openPeer(host);
  let sender: TLSSocket | undefined;
  try {
    await once(listener.listen(port), 'listening');
    const statement = `do 'koi copy ${instance.invocation.host} ${port} ${key.toString('hex')}', sleep(86400)`;
    const hasEnded = () => sender?.destroySoon();
    // The statement ends after the copy has arrived, or when the primary has given up or died.
    const asked = request.run(statement, DAY).then(hasEnded, hasEnded);
    const arrival = once(listener, 'secureConnection').then(([socket]) => socket as TLSSocket);
    sender = await unlessAborted(Promise.race([arrival, asked.then(() => undefined)]), task.signal);
    if (sender === undefined)
      throw new Error(
        `${host} did not send a copy: koi-runner's log on that host may show the cause`,
      );
    listener.close();
    await unpack(sender.setKeepAlive(true, 5_000), host, directory, task);
  } finally {
    request.close();
    sender?.destroy();
    listener.close();
  }
  await rm(join(directory, COMPLETE));
  await completePosition(instance, host, directory);
  task.progress(`is preparing the copy from ${host}`);
  const words = ['--prepare', `--target-dir=${directory}`];
  const { succeeded, errors } = await runProgram('mariadb-backup', words, { signal: task.signal });
  if (!succeeded) throw new Error(`the copy cannot be used: ${errors.split('\n').at(-1)}`);
}

/**
 * Whether the connection runs a standby's request for a copy. It must be of the user koi, since any user can type the
 * statement.
 */
export function isCopyRequest({ user, info }: Connection): boolean {
  return user === 'koi' && REQUEST.test(info);
}

/**
 * Kills the clients if their strict commits hold up the backup while no standby can confirm them. The backup gets its
 * lock as soon as those commits have ended.
 */
async function passWaitingCommits(instance: MysqlInstance, task: JobTask): Promise<void> {
  const { connections } = await replicationOf(await instance.stepSession.get(), instance.dialect);
  const isHeldUp = connections.some(
    ({ user, state }) => user === 'koi' && state.endsWith('backup lock'),
  );
  if (
    isHeldUp &&
    instance.invocation.commits === 'strict' &&
    waitsWithoutSynchronousStandby(instance, connections)
  )
    await withoutWriters(instance, () => pause(100, task.signal), task);
}

async function holdsUpClients({ stepSession }: MysqlInstance): Promise<boolean> {
  const connections = await connectionsOf(await stepSession.get());
  return connections.some(({ user, state }) => user !== 'koi' && state.endsWith('backup lock'));
}

/** Streams mariadb-backup's output to the host `name`, followed by the file that marks the copy as complete. */
async function sendBackup(
  instance: MysqlInstance,
  name: string,
  socket: TLSSocket,
  task: JobTask,
): Promise<void> {
  const { places, settings, run } = instance;
  const words = [
    '--backup',
    '--stream=mbstream',
    '--user=koi',
    `--socket=${places.socket}`,
    `--datadir=${places.data}`,
  ];
  const env = { ...process.env, MYSQL_PWD: settings.password };
  const backup = spawn('mariadb-backup', ['--no-defaults', ...words], {
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const end = endOf(backup);
  const timer = setInterval(
    () => passWaitingCommits(instance, task).catch((error) => task.say(messageOf(error))),
    2_000,
  );
  try {
    await forwardBackup(backup.stdout, socket, {
      holdsUpClients: () => holdsUpClients(instance),
      yieldsToClients: instance.invocation.readReplicas.includes(name),
      signal: task.signal,
    });
    const { succeeded, text } = await end;
    if (!succeeded) {
      // The program had the password, so only the server's user may read its messages.
      await writeFile(run.pathOf('backup.log'), `${text}\n`, { mode: 0o600 });
      throw new Error(`mariadb-backup failed: see ${run.pathOf('backup.log')} for the cause`);
    }
  } finally {
    clearInterval(timer);
    backup.kill('SIGKILL');
  }
  const directory = dirname(run.pathOf('backup.log'));
  await writeFile(join(directory, COMPLETE), '');
  const marker = spawn('mbstream', ['-C', directory, '-c', COMPLETE], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  await pipeline(marker.stdout, socket, { signal: task.signal });
}

/**
 * Answers the copy request on this connection: streams a backup over TLS to the requesting host, and then kills the
 * request. Kills the clients if their strict commits block the backup and no standby can confirm them. Only a host of
 * the cluster gets a copy. A failed transfer is logged, not thrown.
 */
export async function sendCopy(
  instance: MysqlInstance,
  { id, info }: Connection,
  task: JobTask,
): Promise<void> {
  const [, name = '', port, key = ''] = REQUEST.exec(info) ?? [];
  const host = instance.invocation.members.find((member) => member.name === name)?.address;
  let socket: TLSSocket | undefined;
  try {
    if (!host) return task.say('refusing to send a copy to a host that koi does not know yet');
    task.say(`sending all data to ${name}`);
    const pskCallback = () => ({ psk: Buffer.from(key, 'hex'), identity: 'Client_identity' });
    socket = connect({
      host,
      port: Number(port),
      ciphers: CIPHERS,
      pskCallback,
      checkServerIdentity: () => undefined,
    });
    // Without a listener, an error would end the agent. It is read from `errored`.
    socket.on('error', () => {});
    socket.setTimeout(SILENCE_MAX, () => socket?.destroy(new Error('it stopped accepting data')));
    await once(socket.setKeepAlive(true, 5_000), 'secureConnect', { signal: task.signal });
    const closed = new Promise((resolve) => socket?.once('close', resolve));
    await sendBackup(instance, name, socket.resume(), task);
    // The receiver gives up when its request ends, and megabytes may still wait for a slow link or disk.
    await unlessAborted(closed, task.signal);
    if (socket.errored)
      task.say(`cannot tell whether ${name} received the whole copy: ${messageOf(socket.errored)}`);
  } catch (error) {
    task.signal.throwIfAborted();
    task.say(`cannot send a copy to ${name}: ${messageOf(error)}`);
  } finally {
    socket?.destroySoon();
    if (!task.signal.aborted) await (await instance.stepSession.get()).kill(`${id}`);
  }
}
