// Starts a copy from a backup, by the command in the setting `restore`: the primary sends only what is newer.

import { existsSync } from 'node:fs';
import { appendFile, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { otherMembers } from '../../core/facts/invocation.ts';
import type { JobTask } from '../../io/background-job.ts';
import { makeDirectory, syncFileSystems } from '../../io/data-directory.ts';
import { namesIn, replaceDurably, textOf, writtenAt } from '../../io/owned-files.ts';
import { outputOf, runProgram } from '../../io/programs.ts';
import { logRule } from '../../io/rule-log.ts';
import { childrenOf, killAllIn } from '../../io/server-processes.ts';
import { limitedCommand } from '../../io/server-unit.ts';
import { now, pause, unlessAborted } from '../../io/waiting.ts';
import { type BackupFacts, decideBackup } from '../core/backup-rules.ts';
import { fatalMessagesIn } from '../core/harmless-text.ts';
import { forkSegments } from '../core/wal-names.ts';
import { AUTO_FILE } from '../server/auto-settings.ts';
import { type Instance, OUTPUT_MODE } from '../server/instance.ts';
import { withLocal } from '../server/local-session.ts';
import { conninfoOf } from '../server/peer-connection.ts';
import type { Places } from '../server/places.ts';
import { PROCESS_NAMES, postmasterOf, signalServer } from '../server/postmaster.ts';
import { type PrimaryLog, SERVER_STATUS, textsFrom } from '../server/questions.ts';
import { USES_ARCHIVE } from '../server/run-files.ts';
import {
  conninfoPrefix,
  serverVariables,
  untranslatedVariables,
} from '../server/server-variables.ts';
import { historyOf } from './compare.ts';
import { configurationText, walMax } from './configure.ts';
import { argumentsOf, commandLineOf, raisedSettings } from './start-server.ts';

const AUTO_SETTINGS = textsFrom(
  `select encode(pg_read_binary_file('postgresql.auto.conf'), 'hex')`,
);

/**
 * Keeps the segments in which timelines end away from the replay: the primary sends them, up to the fork. If the
 * archive does not have the first segment of a timeline yet, PostgreSQL would take the same segment of the timeline
 * before, and replay it beyond the fork.
 */
async function hideForkSegments(instance: Instance, copy: string, log: PrimaryLog): Promise<void> {
  const names = forkSegments(historyOf(log), log.segmentBytes);
  instance.run.write('forks', names.map((name) => `${name}\n`).join(''));
  for (const name of names) await rm(join(copy, 'pg_wal', name), { force: true });
}

/**
 * Returns the arguments of the temporary server that replays a backup. It has no clients, archives nothing, and does
 * not count as a standby. It follows whichever host is the primary.
 */
async function replayArguments(
  instance: Instance,
  places: Places,
  task: JobTask,
): Promise<readonly string[]> {
  const { run, invocation } = instance;
  const others = otherMembers(invocation);
  const prefix = conninfoPrefix(serverVariables({ run, places }));
  run.write('restoring.conf', configurationText(instance, places, walMax(places.data), ''));
  run.write(USES_ARCHIVE);
  const all = new Map([
    ...(await commandLineOf(instance, places, run.pathOf('restoring.conf'), task)),
    ...(await raisedSettings(instance, places, task)),
    ['unix_socket_directories', places.data],
    ['listen_addresses', ''],
    ['archive_mode', 'off'],
    ['primary_slot_name', ''],
    ['recovery_min_apply_delay', '0'],
    ['logging_collector', 'off'],
    ['log_destination', 'stderr'],
    [
      'primary_conninfo',
      `${prefix}${conninfoOf(instance.peerSettings, others)} target_session_attrs=read-write application_name=koi.new`,
    ],
  ]);
  const restore = all.get('restore_command');
  if (restore !== undefined)
    all.set('restore_command', `grep -qxF %f ${run.pathOf('forks')} && exit 1; ${restore}`);
  return argumentsOf(places.data, all);
}

/** Returns a text that changes whenever the replay gets WAL or writes data. */
function traceOf(copy: string, replayed: bigint | null | undefined): string {
  const wal = namesIn(join(copy, 'pg_wal')).filter((name) => name.length === 24);
  const files = ['global/pg_control', ...wal.map((name) => `pg_wal/${name}`)];
  return `${replayed} ${Math.max(...files.map((file) => writtenAt(join(copy, file))))}`;
}

/** Watches the replay until backup-rules.ts keeps or removes the backup. Resolves with whether it is kept. */
async function watchReplay(
  instance: Instance,
  copy: string,
  ending: () => Pick<BackupFacts, 'hasEnded' | 'hasForked'>,
  task: JobTask,
): Promise<boolean> {
  let [trace, changedAt] = ['', now()];
  for (let receiver: number | undefined; ; await pause(1_000, task.signal)) {
    // The server answers only once its data are consistent.
    const address = { ...instance.address, sockets: copy };
    const serverStatus = await withLocal(address, 5_000, (one) => one.ask(SERVER_STATUS)).catch(
      () => undefined,
    );
    const present = traceOf(copy, serverStatus?.replayed);
    if (present !== trace) [trace, changedAt] = [present, now()];
    const server = postmasterOf(copy);
    const { rule, move } = decideBackup({
      ...ending(),
      isStreaming:
        serverStatus?.receiver?.isStreaming === true && serverStatus.receiver.id === receiver,
      stillFor: now() - changedAt,
      runsRestoreCommand:
        server !== undefined && childrenOf(server.id).some((child) => childrenOf(child).length > 0),
    });
    receiver = serverStatus?.receiver?.id;
    if (move === 'wait') continue;
    logRule(task, rule, move);
    return move === 'keep';
  }
}

/**
 * A backup of a primary ends in the timeline in which it has begun. A replay that leaves this timeline before it is
 * consistent never finds that end, and PostgreSQL follows the primary for ever without a complaint. Returns a function
 * that takes the server's lines, and says whether that has happened.
 */
function watchForMissedEnd(copy: string): (line: string) => boolean {
  const label = textOf(join(copy, 'backup_label')) ?? '';
  const [, own] = /^BACKUP FROM: primary$.*^START TIMELINE: (\d+)$/ms.exec(label) ?? [];
  let isConsistent = false;
  return (line) => {
    isConsistent ||= line.includes('consistent recovery state reached');
    const [, streamed] = /started .*streaming .* on timeline (\d+)/.exec(line) ?? [];
    return !isConsistent && Number(streamed) > Number(own);
  };
}

/**
 * Appends `errors` to the server's log, and returns an error that refers to it. The output of the administrator's
 * commands may have their keys, so only that log gets it.
 */
async function loggedFailure({ output }: Instance, cause: string, errors: string): Promise<Error> {
  await appendFile(output, `koi could not use a backup:\n${errors}\n`, { mode: OUTPUT_MODE });
  return new Error(`${cause}. See ${output} for details`);
}

/** Runs a temporary server on the restored backup until it streams from the primary. Rejects if it never does. */
async function replay(instance: Instance, copy: string, task: JobTask): Promise<void> {
  // The configuration may be in the data directory.
  const inCopy = existsSync(instance.places.rules)
    ? {}
    : { rules: join(copy, 'pg_hba.conf'), configuration: copy };
  const { run } = instance;
  const places = { ...instance.places, data: copy, ...inCopy };
  const words = await replayArguments(instance, places, task);
  const command = limitedCommand(run, [instance.program('postgres'), ...words], task);
  const environment = untranslatedVariables({ run, places });
  let [hasEnded, hasForked] = [false, false];
  const missesEnd = watchForMissedEnd(copy);
  const takesLine = (line: string) => {
    hasForked ||= line.includes(' forked ') || missesEnd(line);
    return line.includes(' LOG: ');
  };
  const running = runProgram(...command, { takesLine, environment }).finally(() => {
    hasEnded = true;
  });
  try {
    const isKept = await watchReplay(instance, copy, () => ({ hasEnded, hasForked }), task);
    signalServer(copy, isKept ? 'SIGINT' : 'SIGQUIT');
    const { succeeded, errors } = await unlessAborted(running, task.signal);
    if (!isKept || !succeeded) {
      const cause =
        fatalMessagesIn(errors).at(-1) ?? 'replaying the backup did not catch up with the primary';
      throw await loggedFailure(instance, cause, errors);
    }
  } finally {
    await killAllIn(copy, PROCESS_NAMES, new AbortController().signal);
  }
}

/**
 * Restores a backup into the directory `copy` with the command in the setting `restore`, and replays it until it
 * streams from the primary. Its WAL goes to `wal` if that is given. Rejects with why the backup is of no use.
 */
export async function restoreBackup(
  instance: Instance,
  { copy, wal }: { readonly copy: string; readonly wal: string | undefined },
  log: PrimaryLog,
  task: JobTask,
): Promise<void> {
  const { restore } = instance.settings;
  task.say(`restoring a backup to ${copy}`);
  task.progress('is restoring a backup');
  await makeDirectory(copy, task);
  const words = ['-c', `exec >&2; ${restore} "$0"`, copy];
  // A tool that obeys PGDATA must not write over the old data.
  const environment = { ...serverVariables(instance), PGDATA: copy };
  const { succeeded, errors } = await runProgram('/bin/sh', words, {
    signal: task.signal,
    environment,
  });
  if (!succeeded)
    throw await loggedFailure(instance, 'the command in the "restore" setting failed', errors);
  if (wal !== undefined) {
    await outputOf('mv', [join(copy, 'pg_wal'), wal]);
    await symlink(wal, join(copy, 'pg_wal'));
  }
  await rm(join(copy, 'recovery.signal'), { force: true });
  await writeFile(join(copy, 'standby.signal'), '');
  await hideForkSegments(instance, copy, log);
  task.progress('is replaying the WAL written since the backup');
  await replay(instance, copy, task);
  // The tool has left its own settings there.
  const master = instance.invocation.master?.name ?? '';
  const [settings = ''] = await instance.withPeer(master, 5_000, (session) =>
    session.ask(AUTO_SETTINGS),
  );
  await replaceDurably(join(copy, AUTO_FILE), Buffer.from(settings, 'hex').toString('latin1'));
  const spaces = namesIn(join(copy, 'pg_tblspc')).map((name) => join(copy, 'pg_tblspc', name));
  await syncFileSystems([copy, join(copy, 'pg_wal'), ...spaces]);
}
