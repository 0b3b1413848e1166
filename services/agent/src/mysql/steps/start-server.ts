// Starts the server as a standby that follows nobody. It gets a session of its own, and outlives the agent.

import { spawn } from 'node:child_process';
import { closeSync, existsSync, openSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import { plainAddress } from '@koi/lib/base/host-addresses';
import type { Duration } from '@koi/lib/base/time';
import { copyAdvice, rebuildCommand } from '../../core/rules/copy-advice.ts';
import type { Task } from '../../io/database.ts';
import { findFullDirectory } from '../../io/disk-probe.ts';
import { startAddresses } from '../../io/needed-addresses.ts';
import { textOf, writeSynced } from '../../io/owned-files.ts';
import { runProgram } from '../../io/programs.ts';
import { Refusal } from '../../io/repeated-probe.ts';
import { untilFindable } from '../../io/server-processes.ts';
import { isSettingLimits, limitedCommand, variablesOfUnit } from '../../io/server-unit.ts';
import { now } from '../../io/waiting.ts';
import { redactLogLine } from '../core/server-errors.ts';
import {
  defaultOptions,
  leavesLogUnnamed,
  logWarning,
  type ServerOption,
} from '../core/server-options.ts';
import { addressesIn } from '../server/bind-addresses.ts';
import { logDirectoryOf } from '../server/data-facts.ts';
import { MYSQL } from '../server/dialect.ts';
import { type MysqlInstance, OWN_OPTION } from '../server/instance.ts';
import { earlierLogNames } from '../server/kept-log-name.ts';
import { defaultsFileArguments, optionsOf } from '../server/places.ts';
import { textOfStatement } from '../server/session.ts';
import { hasRunWithoutKoi, removeTrace, START_TRACE } from '../server/start-trace.ts';
import {
  type AccountName,
  accountStatementsAtStart,
  accountsAtStart,
  areAccountsAsSet,
  noteAccounts,
  setAccounts,
} from './accounts.ts';
import type { MysqlServer } from './flavor.ts';
import { endAllServers, waitWithExtraTime } from './stop-server.ts';
import { wantedVariables } from './variables.ts';

/** Returns the bind address for the start: the configured addresses, and those that koi needs. */
async function bindAddress(
  { places, dialect, invocation }: MysqlInstance,
  task: Task,
): Promise<string> {
  const configured = addressesIn(places.bind, dialect);
  const { words, added, refused } = await startAddresses(
    configured,
    dialect !== MYSQL,
    invocation,
    task,
  );
  // In a list, localhost has always meant IPv4 alone, and the clients' accounts may depend on that.
  const own = words
    .flat()
    .map((one) => (one === 'localhost' && added.length > 0 ? '127.0.0.1' : one));
  return (
    [...own.filter((one) => !refused.includes(plainAddress(one))), ...added].join() || '127.0.0.1'
  );
}

/** Returns the options with which koi starts a read-only server. The command line overrides all configuration files. */
async function commandLineOf(
  server: MysqlServer,
  rollsBackUnconfirmed: boolean,
  task: Task,
): Promise<readonly string[]> {
  const { instance } = server;
  const { places, settings, dialect, run } = instance;
  return [
    `--port=${settings.port}`,
    `--bind-address=${await bindAddress(instance, task)}`,
    `--socket=${places.socket}`,
    `--log-error=${places.log}`,
    `--init-file=${run.pathOf('init.sql')}`,
    `--server-id=${instance.hostId}`,
    '--read-only=1',
    '--skip-networking=0',
    OWN_OPTION,
    '--relay-log-recovery=0',
    `--skip-${dialect.replica}-start`,
    `--log-${dialect.replica}-updates=1`,
    ...(places.binaryLog === '' ? ['--log-bin=koi-bin'] : []),
    ...(places.keptLog ? [`--log-bin=${places.keptLog}`] : []),
    ...server.options(rollsBackUnconfirmed),
    `--${dialect.semiSync}_enabled=0`,
    ...Object.entries(wantedVariables(server, false)).map(([name, value]) => `--${name}=${value}`),
  ];
}

/**
 * Writes the init file: the statements that create koi's accounts, followed by the configured `init_file`. So koi needs
 * no password of root, and cannot be locked out.
 */
async function writeInitFile(
  instance: MysqlInstance,
  accounts: readonly AccountName[],
): Promise<void> {
  const { places, run, dialect } = instance;
  const statements = [
    "set sql_mode = ''",
    dialect.unlimited,
    ...dialect.unlogged,
    ...accountStatementsAtStart(instance, accounts).map(textOfStatement),
  ];
  const own =
    places.initFile === '' ? '' : textOf(resolve(instance.data, places.initFile), 'latin1');
  if (own === undefined) throw new Error(`the init_file ${places.initFile} does not exist`);
  const text = Buffer.from(
    [...statements, 'set sql_mode = default'].map((one) => `${one};\n`).join(''),
  );
  await writeSynced(run.pathOf('init.sql'), `${text.toString('latin1')}${own}`);
}

/**
 * Copies the last errors from the server's log to koi's, without their statements. Returns a sentence with the last
 * error, if any, and the log's path.
 */
export async function logServerErrors(
  { places: { log } }: MysqlInstance,
  task: Task,
): Promise<string> {
  const { out } = await runProgram('tail', ['-c', '200000', log], { signal: task.signal });
  const errors = out
    .split('\n')
    .filter((line) => line.includes('[ERROR]') && !line.endsWith('Aborting'))
    .map(redactLogLine);
  for (const line of errors.slice(-5)) task.say(line);
  const last = errors.at(-1)?.replace(/^.*?\[ERROR\]\s*/, '');
  return last === undefined ? `see ${log} for the cause` : `${last}. See ${log} for details`;
}

/** How long a start on a full disk may take. The server may first remove its temporary files, and so make room. */
const FULL_START_MAX: Duration = 5_000;

/**
 * Waits until the started server admits koi, and throws with its last error if it does not. Recovery after a crash, or
 * an upgrade, takes as long as the data need.
 */
async function untilAnswers(instance: MysqlInstance, task: Task): Promise<void> {
  let trouble: unknown;
  let full: string | undefined;
  const patientUntil = now() + FULL_START_MAX;
  const isOver = async () => {
    trouble = await instance.stepSession.get().then(
      () => undefined,
      (error) => error,
    );
    const hasEnded = instance.process === undefined;
    if (trouble === undefined || trouble instanceof Refusal) return true;
    if (hasEnded || now() > patientUntil)
      full = await findFullDirectory([instance.data, logDirectoryOf(instance)]);
    return hasEnded || full !== undefined;
  };
  await waitWithExtraTime(instance, isOver, task);
  if (trouble === undefined) return;
  const cause = await logServerErrors(instance, task);
  const hasEnded = instance.process === undefined;
  if (hasEnded) {
    instance.flags.set('isStarted', false);
    instance.crashes.note(cause);
  }
  if (full !== undefined)
    throw new Error(`the server cannot start until the disk that holds ${full} has room: ${cause}`);
  if (!hasEnded) throw new Error(`the server is not responding: ${messageOf(trouble)}. ${cause}`);
  throw new Error(`the server failed to start: ${cause}. ${copyAdvice(instance)}`);
}

/**
 * Throws if a server has run on the cluster's data without koi. Whatever its configuration says, an option or a session
 * may have turned the binary log off. No other host has such writes, so only an administrator may order the copy that
 * removes them.
 */
function refuseUnloggedWrites(instance: MysqlInstance): void {
  const { role, invocation, data } = instance;
  if (role?.cluster !== invocation.value || !hasRunWithoutKoi(instance)) return;
  throw new Error(
    `a server has run in ${data} without koi, and may have changes that no other host has. ` +
      `If nothing was changed there, run: rm ${instance.inData(START_TRACE)}; koi-admin recover ` +
      `${invocation.host}. Otherwise dump what you need, and run ${rebuildCommand(invocation.host)}`,
  );
}

/** Throws if the host has a new name, and koi cannot tell which of several binary logs is the server's. */
function refuseUnclearLog({ places }: MysqlInstance, configured: readonly ServerOption[]): void {
  const names = leavesLogUnnamed(configured) ? earlierLogNames(places) : [];
  if (names.length < 2) return;
  throw new Error(
    `${places.data} has binary logs from several earlier host names: ${names.join(', ')}. ` +
      "Set log_bin in the server's configuration to the name that it used most recently",
  );
}

/**
 * Ends any server with these data, and starts one that is read-only and does not replicate. Resolves when it answers
 * and has koi's accounts. With `rollsBackUnconfirmed`, MariaDB rolls back unconfirmed commits.
 */
export async function launchServer(
  server: MysqlServer,
  rollsBackUnconfirmed: boolean,
  task: Task,
): Promise<void> {
  const { instance } = server;
  const { places, settings, dialect, run, flags } = instance;
  await endAllServers(instance, task);
  // systemd removes this directory with the unit.
  if (
    !existsSync(dirname(places.socket)) &&
    !(await task.asRoot('make-socket-directory', dirname(places.socket)))
  )
    throw new Error(`${dirname(places.socket)} does not exist: create it for the user mysql`);
  // MySQL takes a killed server for a running one until its parent has collected it.
  await rm(`${places.socket}.lock`, { force: true });
  const options = await commandLineOf(server, rollsBackUnconfirmed, task);
  const [configured, hasLog] = [await optionsOf(settings, dialect), places.binaryLog !== ''];
  const warning = logWarning(configured, hasLog);
  if (warning !== undefined && instance.role === undefined) task.say(`warning: ${warning}`);
  refuseUnloggedWrites(instance);
  refuseUnclearLog(instance, configured);
  await server.beforeStart(options, task);
  const accounts = accountsAtStart(instance);
  await writeInitFile(instance, accounts);
  await removeTrace(instance);
  task.signal.throwIfAborted();
  flags.set('received', undefined);
  flags.set('writableIn', undefined);
  flags.set('roleChange', undefined);
  flags.set('isUnprepared', true);
  flags.set('isStarted', true);
  // The server has to read the same options as koi.
  const { MYSQL_HOME, MARIADB_HOME, MYSQL_GROUP_SUFFIX, ...variables } = variablesOfUnit(run);
  const output = openSync(places.log, 'a', 0o660);
  const words = [
    ...defaultsFileArguments(settings),
    ...defaultOptions(configured, hasLog),
    ...options,
  ];
  const child = spawn(...limitedCommand(run, [instance.program(dialect.program), ...words], task), {
    env: { ...process.env, ...variables },
    cwd: '/',
    detached: true,
    stdio: ['ignore', output, output],
  });
  closeSync(output);
  child.once('exit', () => instance.agent.wake()).once('error', (error) => task.say(error.message));
  // koi finds the server by its name.
  await untilFindable(child, () => !isSettingLimits(child.pid), {
    limit: 10_000,
    signal: task.signal,
  });
  await untilAnswers(instance, task);
  run.remove('init.sql');
  instance.accounts.clear();
  if (dialect.opensForAccounts) await noteAccounts(instance, accounts);
  if (!(await areAccountsAsSet(instance))) await setAccounts(server, task);
}
