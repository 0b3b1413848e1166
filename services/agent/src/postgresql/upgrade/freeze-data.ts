// Brings the old servers to a standstill, and proves which standbys have exactly the primary's data.
import type { Duration } from '@koi/lib/base/time';
import { commandOf, type Upgrade, type UpgradeAnswer } from '@koi/lib/services/major-upgrade';
import { readMark } from '../../io/mark-file.ts';
import { namesIn } from '../../io/owned-files.ts';
import { killAllIn, signalQuietly } from '../../io/server-processes.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { lsnOf } from '../core/wal-names.ts';
import { readControl } from '../server/control-data.ts';
import { writeHold } from '../server/hold-file.ts';
import { PROCESS_NAMES, postmasterOf } from '../server/postmaster.ts';
import { booleanFrom } from '../server/questions.ts';
import { backgroundProcessOf } from '../server/server-processes.ts';
import { controlOf, STANDALONE_TASK, shutDown, type UpgradedHost } from './upgraded-host.ts';

/**
 * How long the archiver may continue after the shutdown. This limit and the next two are short, because clients wait
 * meanwhile.
 */
const ARCHIVE_MAX: Duration = 3_000;
const LAST_FILE_MAX: Duration = 10_000;
const REPLAY_MAX: Duration = 5_000;

/** Ends all client sessions. The server stops next anyway, and a query could hold up its replay. */
const END_QUERIES = `select pg_terminate_backend(pid) from pg_stat_activity
  where backend_type = 'client backend' and application_name <> 'koi-agent'`;

/** Writes the hold file that keeps the agent from starting, sealing or promoting the old data during the upgrade. */
export async function holdOld({ old }: UpgradedHost, upgrade: Upgrade): Promise<void> {
  const remedy = `If the upgrade command is no longer running, run it again: ${commandOf(upgrade)}`;
  await writeHold(
    old.data,
    'held',
    `the server is being kept stopped for a major upgrade. ${remedy}`,
  );
}

/**
 * Returns a text that identifies the old data's shutdown checkpoint: LSN, timeline, system identifier and use of
 * checksums. Two servers with the same text have the same tables, since the last record of each is the same shutdown of
 * the same primary. Undefined if the server has not shut down cleanly at that checkpoint, or its data are not koi's.
 */
export async function shutdownCheckpointOf({ old }: UpgradedHost): Promise<string | undefined> {
  const control = await readControl(old);
  const { state, role } = readMark(old.data, false);
  const isDown = control?.isShutDown || control?.isStandbyShutDown;
  if (!isDown || state !== 'good' || role === 'by-hand' || postmasterOf(old.data)) return undefined;
  const { identity, checkpoint, minimum, hasChecksums } = control;
  // A standby names only its last checkpoint here, and may have replayed more. The record itself is shorter than this.
  if (minimum !== undefined && minimum.offset > checkpoint.offset + 256n) return undefined;
  const checksums = hasChecksums ? 'with' : 'without';
  return `${lsnOf(checkpoint.offset)} in timeline ${checkpoint.history} of ${identity}, ${checksums} checksums`;
}

/**
 * Ends the remaining processes of the old primary. koi has demoted it, so at most its archiver still runs, which gets
 * some seconds to finish. Resolves with the shutdown checkpoint as `end`, and a note if the archive lacks WAL. Rejects
 * if the shutdown was not clean.
 */
export async function freezePrimary(host: UpgradedHost): Promise<UpgradeAnswer> {
  const { old } = host;
  if (!(await controlOf(old)).isShutDown)
    throw new Error("the primary did not shut down cleanly: see koi-runner's log for the reason");
  const isGone = () => postmasterOf(old.data) === undefined;
  await becomesTrue(isGone, { limit: ARCHIVE_MAX, signal: STANDALONE_TASK.signal });
  // A kill would cut a file short in the archive. After SIGTERM the archiver begins no other.
  const server = postmasterOf(old.data);
  const archiver = server && backgroundProcessOf(server.id, 'archiver');
  if (archiver !== undefined) signalQuietly(archiver.id, 'SIGTERM');
  await becomesTrue(isGone, { limit: LAST_FILE_MAX, signal: STANDALONE_TASK.signal });
  await killAllIn(old.data, PROCESS_NAMES, STANDALONE_TASK.signal);
  const left = namesIn(`${old.data}/pg_wal/archive_status`).filter((one) => one.endsWith('.ready'));
  const gap =
    `the last ${left.length} WAL files of PostgreSQL ${old.version} have not been archived. ` +
    `They will remain in ${old.data}/pg_wal, even after --finish`;
  return { end: await shutdownCheckpointOf(host), notes: left.length === 0 ? [] : [gap] };
}

/**
 * Lets a standby replay up to the primary's shutdown, then stops it and keeps the agent from restarting it. Resolves
 * with its shutdown checkpoint as `end`, for a comparison with the primary's. Does nothing if the agent has the new
 * data already.
 */
export async function freezeStandby(host: UpgradedHost, upgrade: Upgrade): Promise<UpgradeAnswer> {
  const { old, run } = host;
  if (host.isOpen) return { notes: [] };
  if (postmasterOf(old.data)?.status === 'ready') {
    await host.withServer(old, 2 * REPLAY_MAX, async (session) => {
      if (!(await session.ask(booleanFrom('pg_is_in_recovery()'))))
        throw new Error('its server has become a primary in the meantime');
      await session.run(END_QUERIES);
      const hasReplayed = booleanFrom('pg_last_wal_replay_lsn() > $1::pg_lsn');
      const last = upgrade.end?.split(' ')[0] ?? '0/0';
      // A standby that is too slow reports another `end` than the primary.
      await becomesTrue(() => session.ask(hasReplayed, [last]), {
        limit: REPLAY_MAX,
        signal: STANDALONE_TASK.signal,
      });
    });
  }
  await holdOld(host, upgrade);
  run.remove('up');
  await shutDown(old);
  return { end: await shutdownCheckpointOf(host), notes: [] };
}
