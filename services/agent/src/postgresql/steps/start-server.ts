// Starts the server with koi's configuration. It gets a session of its own, and outlives the agent.

import { spawn } from 'node:child_process';
import { closeSync, existsSync, openSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Variables } from '@koi/lib/services/unit-variables';
import { copyAdvice } from '../../core/rules/copy-advice.ts';
import { isReadReplica } from '../../core/rules/read-replica.ts';
import type { Source } from '../../core/synchronous/facts/snapshot.ts';
import type { Task } from '../../io/database.ts';
import { findFullDirectory } from '../../io/disk-probe.ts';
import { bindableAmong, neededAddresses } from '../../io/needed-addresses.ts';
import { isSameFile, namesIn, textOf } from '../../io/owned-files.ts';
import { runProgram } from '../../io/programs.ts';
import { untilFindable } from '../../io/server-processes.ts';
import { limitedCommand } from '../../io/server-unit.ts';
import { pause } from '../../io/waiting.ts';
import { fatalMessagesIn } from '../core/harmless-text.ts';
import {
  addressesIn,
  DELAY,
  FIXED,
  HOST_SETTINGS,
  MIRRORED,
  overridesOf,
  type ServerSettings,
  STANDBY_NAMES_SETTING,
  settingsBelow,
  storedCommand,
} from '../core/server-settings.ts';
import { spareHistories } from '../core/spare-files.ts';
import { unarchivedFiles } from '../server/archive-marks.ts';
import { autoSetting, editAutoSetting } from '../server/auto-settings.ts';
import { readControl } from '../server/control-data.ts';
import { noteOwnStart } from '../server/foreign-start.ts';
import { type Instance, OUTPUT_MODE } from '../server/instance.ts';
import { askSetting, type Places } from '../server/places.ts';
import { USES_ARCHIVE } from '../server/run-files.ts';
import { conninfoPrefix, serverVariables } from '../server/server-variables.ts';
import { socketOf } from '../server/settings.ts';
import { admitPeers } from './admit.ts';
import { keepUnarchivedWal } from './archive.ts';
import { follow, writeConfiguration } from './configure.ts';
import { saveUnloggedRows } from './keep-unlogged.ts';
import { returnSavedWal } from './saved-wal.ts';
import { killServer, removePidFile } from './stop-server.ts';
import { tidyWalOnDisk } from './tidy-wal.ts';
import { removeUnfinishedCopy } from './unfinished-copy.ts';

/** How long a start waits for the pid file. The main process writes it before it reads any data. */
const APPEAR_MAX: Duration = 25_000;

/** So many bytes at the end of the server's log are searched for errors. */
const LOG_TAIL = 100_000;

/**
 * Returns the settings for the command line of a server with this configuration file: koi's fixed ones, and overrides
 * of the host's unsafe values. Also stores the host's restore commands and limits in koi's run directory. Rejects if
 * PostgreSQL refuses the file.
 */
export async function commandLineOf(
  instance: Instance,
  places: Places,
  file: string,
  task: Task,
): Promise<ServerSettings> {
  const { invocation, settings, run } = instance;
  const answers = await Promise.all(
    HOST_SETTINGS.map(
      async (name) => [name, await askSetting(places.bin, name, places.data, file)] as const,
    ),
  );
  // Earlier versions do not know all of them.
  const own = new Map(
    answers.flatMap(([name, { succeeded, out }]) => (succeeded ? [[name, out] as const] : [])),
  );
  if (own.size === 0)
    throw new Error(`PostgreSQL rejects its configuration: ${answers[0]?.[1].errors}`);
  const overrides = overridesOf({
    own,
    commits: invocation.commits,
    host: invocation.host,
    addresses: await neededAddresses(invocation),
    hostCount: invocation.members.length,
    isReadReplica: isReadReplica(invocation),
    archiveSwitch: run.pathOf(USES_ARCHIVE),
    commandFile: run.pathOf('restore-command'),
    endCommandFile: run.pathOf('end-command'),
  });
  run.write('restore-command', storedCommand(own.get('restore_command') ?? ''), 0o600);
  run.write('end-command', storedCommand(own.get('recovery_end_command') ?? ''), 0o600);
  for (const note of overrides.notes) task.say(note);
  const mirrored = MIRRORED.map((name) => [
    name,
    overrides.settings.get(name) ?? own.get(name) ?? '',
  ]);
  run.setFlags({ hostSettings: Object.fromEntries(mirrored) });
  return new Map([
    ['config_file', file],
    ['hba_file', places.rules],
    ['port', `${settings.port}`],
    ['unix_socket_directories', settings.sockets],
    ...FIXED,
    ...(places.version <= 15 ? [['promote_trigger_file', ''] as const] : []),
    ...overrides.settings,
  ]);
}

/**
 * Returns and logs the limits, such as max_connections, that a standby must start with because its primary had higher
 * values than the host's own configuration.
 */
export async function raisedSettings(
  { run }: Instance,
  places: Places,
  task: Task,
): Promise<ServerSettings> {
  const own = run.hostSettings;
  const raised = settingsBelow((await readControl(places))?.least ?? new Map(), own);
  for (const [name, value] of raised) {
    task.say(
      `the server runs with ${name} = ${value} instead of ${own.get(name)}: ` +
        "a standby's value cannot be lower than its primary's",
    );
  }
  return raised;
}

/** Returns the arguments of `postgres`: `-D data`, and `-c name=value` for each setting. */
export function argumentsOf(data: string, settings: ServerSettings): readonly string[] {
  return ['-D', data, ...[...settings].flatMap(([name, value]) => ['-c', `${name}=${value}`])];
}

/**
 * Copies the server's last fatal errors to koi's log, except answers to clients that connected during its start or
 * stop. Resolves with a sentence about the likely cause of its end: the last error, and any full disk.
 */
export async function logServerErrors(instance: Instance, task: Task): Promise<string> {
  const { out } = await runProgram('tail', ['-c', `${LOG_TAIL}`, instance.log], {
    signal: task.signal,
  });
  // The first line may be the rest of a statement.
  const lines = out.slice(Buffer.byteLength(out) < LOG_TAIL ? 0 : out.indexOf('\n'));
  const errors = fatalMessagesIn(lines).filter((text) => !text.includes('the database system is'));
  for (const text of errors.slice(-5)) task.say(`the server logged: ${text}`);
  const last = errors.at(-1);
  const said =
    last === undefined
      ? `see ${instance.log} for the reason`
      : `${last}. See ${instance.log} for details`;
  // The server's words for a full disk may be "wrote only 4096 of 8192 bytes".
  const full = await findFullDirectory(
    [instance.data, instance.inData('pg_wal')].filter(existsSync),
  );
  if (full === undefined) return said;
  const cause = `the disk that holds ${full} is full`;
  task.say(cause);
  return `${cause}: ${said}`;
}

/**
 * Returns the next server's environment variables, and stores the prefix of primary_conninfo that they need. A later
 * edit of the variables must not change its connection to the primary.
 */
function takeVariables(instance: Instance): Variables {
  const variables = serverVariables(instance);
  const prefix = conninfoPrefix(variables);
  if (prefix === '') instance.run.remove('conninfo-prefix');
  else instance.run.write('conninfo-prefix', prefix);
  return variables;
}

/**
 * Writes koi's configuration and its lines in pg_hba.conf, and returns the settings for the server's command line. This
 * is the slow part of a start, and can happen while an old server still runs.
 */
export async function prepareStart(
  instance: Instance,
  task: Task,
  isPrimary = false,
): Promise<ServerSettings> {
  instance.run.forgetServer();
  takeVariables(instance);
  writeConfiguration(instance);
  await admitPeers(instance, task, isPrimary);
  return await commandLineOf(
    instance,
    instance.places,
    instance.run.pathOf('postgresql.conf'),
    task,
  );
}

/** This directory exists if systemd runs. agents/resident/unit-guards writes its drop-ins there. */
const UNITS = '/run/systemd/system';

/** Keeps systemd from starting or stopping a server with these data. */
async function takeFromSystemd({ places, settings, run }: Instance, task: Task): Promise<void> {
  if (places.unit !== '' && !(await task.asRoot('disable-unit', places.unit))) {
    throw new Error(`koi cannot disable ${places.unit}, which would also start this server`);
  }
  const unit = places.unit || `postgresql@${settings.cluster.replace('/', '-')}`;
  // When Debian's server has ended, its unit runs `pg_ctlcluster stop`, which would stop the new one. This waits for
  // it.
  if (
    !run.has('settings') &&
    isSameFile(places.configuration, `/etc/postgresql/${settings.cluster}`)
  ) {
    await task.asRoot('stop-unit', unit);
  }
  // Commits may wait for this start, so a unit that has its guard costs no step.
  if (existsSync(UNITS) && !existsSync(`${UNITS}/${unit}.service.d/zz-koi-refusal.conf`))
    await task.asRoot('guard-units');
}

async function removeLeftovers(instance: Instance): Promise<void> {
  const { data } = instance;
  await removePidFile(instance);
  // Another server may have that socket by now. A power cut may leave the lock empty, and then no server starts.
  const socket = socketOf(instance.settings);
  const lock = textOf(`${socket}.lock`);
  if (lock === '' || lock?.split('\n')[1] === data) {
    for (const file of [socket, `${socket}.lock`]) await rm(file, { force: true });
  }
  await removeUnfinishedCopy(data);
  const inWal = (name: string) => instance.inData('pg_wal', name);
  for (const name of spareHistories(namesIn(inWal('')), (one) => textOf(inWal(one)) ?? ''))
    await rm(inWal(name));
  // ALTER SYSTEM would override the primary and the delay that koi has set.
  for (const name of ['primary_conninfo', DELAY]) await editAutoSetting(data, name);
  instance.run.remove(USES_ARCHIVE);
}

function openOutput({ output }: Instance): number {
  try {
    return openSync(output, 'a', OUTPUT_MODE);
  } catch (error) {
    const remedy = `Make ${output} writable by postgres, or specify another file in the "log" setting`;
    throw new Error(`postgres cannot open the server's log: ${messageOf(error)}. ${remedy}`);
  }
}

/**
 * Starts postgres with these settings: as a standby if the data have a standby.signal. First disables its systemd unit,
 * kills any remaining server processes, and removes leftovers such as an unfinished copy. Resolves when the postmaster
 * runs, perhaps before it accepts connections. Rejects if it does not start.
 */
export async function launch(
  instance: Instance,
  settings: ServerSettings,
  task: Task,
): Promise<void> {
  const { run, data } = instance;
  await takeFromSystemd(instance, task);
  // PostgreSQL skips an address that it cannot bind.
  await bindableAmong(
    addressesIn(settings.get('listen_addresses') ?? ''),
    instance.invocation,
    task,
  );
  await killServer(instance, task);
  await removeLeftovers(instance);
  await noteOwnStart(instance);
  task.signal.throwIfAborted();
  run.write('settings', [...settings].map(([name, value]) => `${name}=${value}\n`).join(''));
  const names = autoSetting(data, STANDBY_NAMES_SETTING);
  const command = limitedCommand(
    run,
    [instance.program('postgres'), ...argumentsOf(data, settings)],
    task,
  );
  const env = { ...process.env, ...takeVariables(instance) };
  const output = openOutput(instance);
  const server = spawn(...command, {
    env,
    detached: true,
    stdio: ['ignore', output, output],
  });
  closeSync(output);
  instance.standbyNames.noteWaiting(
    names && server.pid ? { server: server.pid, names, isSeen: false } : undefined,
  );
  // The file is created anew, since its age counts as the server's uptime.
  run.remove('up');
  run.write('up');
  const onEnd = () => instance.agent.wake();
  server.once('exit', onEnd).once('error', onEnd);
  const hasPidFile = () => instance.postmaster !== undefined;
  await untilFindable(server, hasPidFile, { limit: APPEAR_MAX, signal: task.signal });
  if (hasPidFile()) return;
  run.remove('up');
  const cause = await logServerErrors(instance, task);
  instance.crashes.note(cause);
  throw new Error(`the server failed to start: ${cause}. ${copyAdvice(instance)}`);
}

/**
 * Starts the server as a standby that follows `source`, or nobody. After recent crashes it waits first. Resolves when
 * the postmaster runs.
 */
export async function startStandby(
  instance: Instance,
  source: Source | undefined,
  task: Task,
): Promise<void> {
  await pause(instance.crashes.delay, task.signal);
  const settings = await prepareStart(instance, task);
  await tidyWalOnDisk(instance, task);
  await returnSavedWal(instance, task);
  await saveUnloggedRows(instance, task);
  // A chore releases this WAL, even if koi cannot archive it.
  keepUnarchivedWal(instance, unarchivedFiles(instance).length > 0);
  await follow(instance, undefined, source, task);
  const signal = instance.inData('standby.signal');
  if (!existsSync(signal)) await writeFile(signal, '');
  // A restored backup has this file, which would take effect again after a promotion.
  await rm(instance.inData('recovery.signal'), { force: true });
  await launch(
    instance,
    new Map([...settings, ...(await raisedSettings(instance, instance.places, task))]),
    task,
  );
}
