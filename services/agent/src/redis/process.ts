// Starts and ends the server's process.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { uptime } from 'node:os';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { covers } from '../core/rules/listening.ts';
import type { Task } from '../io/database.ts';
import { startAddresses } from '../io/needed-addresses.ts';
import { signalQuietly } from '../io/server-processes.ts';
import { limitedCommand, variablesOfUnit } from '../io/server-unit.ts';
import { becomesTrue } from '../io/waiting.ts';
import {
  configurationIn,
  configurationText,
  configuredAddresses,
  hasOwnLog,
} from './configuration.ts';
import { LEFT_OUT, QUOTING_LINE } from './core/public-texts.ts';
import { lastWarnings } from './data-files.ts';
import { hasEnded, type RedisInstance, statOf } from './instance.ts';
import { ServerError } from './session.ts';

/** After this time, koi asks a server why it has not ended. */
const ENDS_WITHIN: Duration = 1_000;

/**
 * The shell command that starts Redis once its configuration is in the pipe. Without a configuration Redis would start
 * too, and take writes.
 */
const LAUNCH = 'read -r _ && exec setpriv --no-new-privs -- "$0" -';

/** For a server that writes to koi's log. The filter is in its process group, and so outlives the agent. */
const FILTERED_LAUNCH = `${LAUNCH} > >(exec sed -uE "$1")`;
const FILTER = `\\%${QUOTING_LINE}%Ic ${LEFT_OUT}`;

/** Returns the addresses for the server's `bind`: those that koi needs, and the configured ones. */
async function bindOf(
  { invocation }: RedisInstance,
  written: readonly string[],
  task: Task,
): Promise<readonly string[]> {
  const configured = written.map((one) => one.replace(/^-/, ''));
  const { words, addresses, added } = await startAddresses(configured, false, invocation, task);
  return [
    // Redis 6.2 connects to its master from the first address. The hyphen lets the server start after a hand-back too,
    // when the host may lack a virtual address.
    ...added.map((one) => `-${one}`),
    ...words.flatMap((all, index) =>
      all.map((one) => (written[index]?.startsWith('-') ? `-${one}` : one)),
    ),
    // koi itself connects there.
    ...(covers([...addresses, ...added], '127.0.0.1') ? [] : ['127.0.0.1']),
  ];
}

/**
 * Starts Redis as a replica without a master, and records its process. Does not wait until it answers. A server that
 * still runs is killed first.
 */
export async function startServer(
  instance: RedisInstance,
  writesAof: boolean,
  task: Task,
): Promise<void> {
  const { run, settings, agent } = instance;
  await stopServer(instance, 0, task);
  const configuration = configurationIn(settings.configuration);
  const bind = await bindOf(instance, configuredAddresses(configuration), task);
  const text = configurationText(settings, writesAof, bind);
  await using errors = await open(run.pathOf('errors'), 'w');
  task.signal.throwIfAborted();
  const words = hasOwnLog(configuration)
    ? [LAUNCH, settings.program]
    : [FILTERED_LAUNCH, settings.program, FILTER];
  // With a socket as its input, bash would read the user's start file.
  const server = spawn(...limitedCommand(run, ['/bin/bash', '--norc', '-c', ...words], task), {
    // The unit's PATH could lead to another server than the one that koi has checked.
    env: { ...process.env, ...variablesOfUnit(run), PATH: process.env['PATH'] },
    detached: true,
    stdio: ['pipe', 'inherit', errors.fd],
  });
  await once(server, 'spawn');
  server.once('exit', () => agent.wake());
  // If the server ends before it has read everything, the next observation notices that.
  server.stdin?.on('error', () => {});
  try {
    const id = server.pid ?? 0;
    run.write('password', settings.password);
    run.write('loaded', `${Math.round(uptime() * 1_000)} ${writesAof ? 'yes' : 'no'}\n`);
    // From here on, a shell can find and kill it.
    run.write('server', `${id} ${statOf(id)?.start} ${id}\n`);
    server.stdin?.write(`\n${text}`);
  } finally {
    server.stdin?.end();
  }
}

/**
 * Whether a process group has a live process. If the group exists, all processes are searched, since its members may
 * all be zombies.
 */
function hasMembers(group: number): boolean {
  try {
    process.kill(-group, 0);
  } catch (error) {
    if (hasCode(error, 'ESRCH')) return false;
    throw error;
  }
  const stats = readdirSync('/proc').map(Number).filter(Number.isInteger).map(statOf);
  return stats.some((stat) => stat?.group === group && !hasEnded(stat.state));
}

/**
 * Asks the server to save and end, and waits for that. If it cannot save, it ignores SIGTERM for good, and only its
 * answer to SHUTDOWN tells that from a slow save.
 */
async function shutDown(instance: RedisInstance, id: number, timeout: Duration, task: Task) {
  const { signal } = task;
  let hasRefused = false;
  const isOver = () => hasRefused || instance.process?.state === undefined;
  signalQuietly(id, 'SIGTERM');
  const first = Math.min(timeout, ENDS_WITHIN);
  if (await becomesTrue(isOver, { limit: first, signal })) return;
  using connection = instance.newConnection(instance.endpoint);
  connection
    .connect()
    .then(() => connection.logIn(instance.login))
    .then(() => connection.send('SHUTDOWN'))
    .catch((error: unknown) => {
      // This error has no code of its own. After any other one, the server may still save.
      hasRefused = error instanceof ServerError && error.message.startsWith('ERR Errors trying');
    });
  await becomesTrue(isOver, { limit: timeout - first, signal });
  if (hasRefused)
    task.say('the server cannot save its data, so koi is killing it: see its log for the cause');
}

/**
 * Stops the server in order, kills its process group after `timeout` (at once if that is 0), and removes its run
 * files. Rejects if a process survives.
 */
export async function stopServer(
  instance: RedisInstance,
  timeout: Duration,
  task: Task,
): Promise<void> {
  const { signal } = task;
  const { process: server, run, invocation } = instance;
  instance.connection.close();
  if (server?.state !== undefined && timeout > 0)
    await shutDown(instance, server.id, timeout, task);
  if (server !== undefined && !server.isReplaced) {
    // A process that saves the data outlives a server that was killed.
    signalQuietly(-server.group, 'SIGKILL');
    const waiting = { limit: invocation.timeLimit * 0.4, signal };
    const isGone = () => instance.process?.state === undefined && !hasMembers(server.group);
    if (!(await becomesTrue(isGone, waiting))) {
      throw new Error(`process ${server.id} is still running after SIGKILL`);
    }
  }
  run.remove('server', 'loaded', 'password', 'old-password', 'errors');
}

/** Copies the server's last warnings and errors to koi's log. */
export function logServerErrors({ settings, run }: RedisInstance, task: Task): void {
  const configuration = configurationIn(settings.configuration);
  for (const line of lastWarnings(configuration, run.pathOf('errors'))) task.say(line);
}
