// Gives the agent the new data, or the old ones again, and removes the old ones in the end. Each step can be repeated.
import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { syncPath } from '@koi/lib/base/files';
import type { Duration } from '@koi/lib/base/time';
import {
  commandOf,
  type Layout,
  type Upgrade,
  type UpgradeAnswer,
} from '@koi/lib/services/major-upgrade';
import { removeTree } from '../../io/data-directory.ts';
import { readMark, writeMark } from '../../io/mark-file.ts';
import { createDurably, namesIn, removeDurably } from '../../io/owned-files.ts';
import { killAllIn } from '../../io/server-processes.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { isAnotherDatabase, whyNoWayBack } from '../core/upgrade-removal.ts';
import { SEGMENT_NAME } from '../core/wal-names.ts';
import { readControl } from '../server/control-data.ts';
import { readHold, removeHold, writeHold } from '../server/hold-file.ts';
import { hasData, parsePlaces } from '../server/places.ts';
import { PROCESS_NAMES } from '../server/postmaster.ts';
import { decodePath } from './byte-paths.ts';
import { requireOwnNext } from './next-claim.ts';
import { copyHostFiles, dropUnknownSettings } from './next-configuration.ts';
import { emptyNext, moveWal, removeNext, syncHost } from './next-data.ts';
import { removeFromTablespaces, removeOld } from './old-files.ts';
import { privateSocketDirectory } from './private-server.ts';
import { STANDALONE_TASK, shutDown, type UpgradedHost } from './upgraded-host.ts';
import { identifyData, partsInTablespaces, tablespacesOf } from './version-files.ts';

/** How long to wait until the agent uses the new data. koi-runner reads its services every ten seconds. */
const SWITCH_MAX: Duration = 30_000;

/**
 * pg_upgrade gives this name to the control file of data that share their tables with newer ones. No server starts
 * then.
 */
const DISABLED = 'global/pg_control.old';
const CONTROL = 'global/pg_control';

async function renameControl({ data }: Layout, from: string, to: string): Promise<void> {
  if (!existsSync(join(data, from))) return;
  await rename(join(data, from), join(data, to));
  await syncPath(join(data, 'global'));
}

/**
 * Marks the data `from` as replaced by `to`, so that the agent reports them as stopped and does not start them again.
 */
async function markReplaced({ run }: UpgradedHost, from: Layout, to: Layout): Promise<void> {
  const text =
    `${to.data} has replaced ${from.data}, but the service is still configured for PostgreSQL ${from.version}: ` +
    `update its settings for ${to.version}, or run koi-setup upgrade-postgresql again`;
  await writeHold(from.data, 'replaced', text);
  if (parsePlaces(run.read('places'))?.data !== from.data) return;
  run.remove('up');
  run.forgetData();
}

/**
 * Hands the new version's data to the agent, and marks the old data as replaced. Disables old data that share their
 * tables with the new ones, and removes the old files in tablespaces. Incomplete new data are removed and their
 * directory is marked as broken, so that the agent copies the next primary.
 */
export async function openNext(host: UpgradedHost, { end }: Upgrade): Promise<void> {
  const { old, next } = host;
  // A stored upgrade can repeat this step after the old data, and the directory of their hold, have been removed.
  if (host.isOpen && !hasData(old.data)) return;
  if (!host.isOpen && host.has('complete')) {
    await renameControl(old, CONTROL, DISABLED);
    await writeMark(next.data, { state: 'good', role: 'standby' }, STANDALONE_TASK);
  } else if (!host.isOpen) {
    await emptyNext(host);
    // The later copy of the primary keeps these files.
    await copyHostFiles(host);
    await dropUnknownSettings(host);
    await moveWal(host);
    await syncHost(host);
    await writeMark(next.data, { state: 'broken' }, STANDALONE_TASK);
  }
  // A copy needs empty tablespaces, and a rewind those of one version. These old data are not the way back.
  if (tablespacesOf(old).size > 0) {
    await writeMark(old.data, { state: 'broken' }, STANDALONE_TASK);
    await removeFromTablespaces(host, end);
    await syncHost(host);
  }
  await markReplaced(host, old, next);
}

/**
 * Makes this host the way back: writes a hold file, so that the agent leaves the old data stopped and untouched for a
 * rollback.
 */
export async function keepOld({ old }: UpgradedHost, upgrade: Upgrade): Promise<void> {
  const text =
    `this host is the rollback standby: it keeps the PostgreSQL ${old.version} data from ${upgrade.openedAt}, ` +
    `and cannot take over. Once you are satisfied with the upgrade, run: ${commandOf(upgrade, '--finish')}`;
  await writeHold(old.data, 'held', text);
}

/**
 * Rejects unless this host's old data are intact, so that a rollback could make them the primary. `end` is the text of
 * the old primary's shutdown checkpoint.
 */
export async function checkWayBack({ old }: UpgradedHost, end: string | undefined): Promise<void> {
  const spaces = [...tablespacesOf(old).values()];
  const wal = join(old.data, 'pg_wal');
  const refusal = whyNoWayBack({
    isAnother: isAnotherDatabase(identifyData(old), old.version, end),
    isUsable:
      (await readControl(old)) !== undefined && readMark(old.data, false).state !== 'broken',
    emptied: [
      ...(namesIn(wal).some((name) => SEGMENT_NAME.test(name)) ? [] : [wal]),
      ...spaces.filter((space) => partsInTablespaces([space], old).length === 0).map(decodePath),
    ],
  });
  if (refusal === undefined) return;
  throw new Error(
    `koi cannot go back to the old data in ${old.data}: ${refusal}. Put the old data back, or restore a backup`,
  );
}

/** Whether this upgrade has given the new data to the agent. An earlier attempt may have left its mark, too. */
function hasOpened(host: UpgradedHost): boolean {
  return host.isOpen && (existsSync(host.work) || readHold(host.old.data) !== undefined);
}

/**
 * Aborts the upgrade on this host: kills a conversion that still runs, removes the new data, and lets the agent start
 * the old data again. Rejects if a server of koi may have run with the new data; otherwise the tables are as they were.
 * pg_upgrade has added WAL to the old primary's data. If that host is promoted, its standbys replay these records, and
 * otherwise the agent rewinds it.
 */
export async function releaseOld(host: UpgradedHost): Promise<void> {
  const { old } = host;
  if (existsSync(host.work) || hasOpened(host)) {
    requireOwnNext(host);
    if (host.has('converting')) {
      // Only pg_upgrade's servers have run here since, and it may have outlived its command.
      await killAllIn(
        privateSocketDirectory(host),
        ['pg_upgrade', 'pg_ctl'],
        STANDALONE_TASK.signal,
      );
      await killAllIn(old.data, PROCESS_NAMES, STANDALONE_TASK.signal);
      await removeDurably(host.inWork('converting'));
    }
    await emptyNext(host);
    await renameControl(old, DISABLED, CONTROL);
  }
  await removeHold(old.data);
}

/**
 * Stops the new version's server, marks its data as replaced by the old ones, and removes the work directory. The new
 * data stay, since they may have writes that somebody wants to save. Old data that share their tables with them are
 * marked as broken, so that a copy replaces them.
 */
async function abandonNext(host: UpgradedHost): Promise<void> {
  const { old, next } = host;
  await markReplaced(host, next, old);
  await shutDown(next);
  if (existsSync(next.data)) await createDurably(join(next.data, 'standby.signal'));
  if (existsSync(join(old.data, DISABLED)))
    await writeMark(old.data, { state: 'broken' }, STANDALONE_TASK);
  await removeTree(host.work);
}

/**
 * Returns this host to the old version. New data that the agent never had are removed. Otherwise their server is
 * stopped and they stay, old data that share their tables are marked as broken, and the answer's notes tell the
 * administrator what to remove.
 */
export async function undoUpgrade(host: UpgradedHost): Promise<UpgradeAnswer> {
  const { old, next } = host;
  if (!hasOpened(host)) {
    await releaseOld(host);
    await removeNext(host);
    return { notes: [] };
  }
  await abandonNext(host);
  await removeHold(old.data);
  const kept =
    `the PostgreSQL ${next.version} data remains in ${next.data}. ` +
    `Remove that directory and ${next.configuration} before the next attempt`;
  const spaces = [...tablespacesOf(old).values()].map(decodePath).join(' and ');
  const blocked = `koi can only copy into empty tablespaces: save what you need, and then empty ${spaces}`;
  return { notes: [kept, ...(spaces === '' ? [] : [blocked])] };
}

/**
 * Waits until the agent uses the new data, then removes the old version's files. Resolves with what was removed and
 * kept. Rejects if the agent has not switched in time.
 */
export async function cleanOld(host: UpgradedHost, { end }: Upgrade): Promise<UpgradeAnswer> {
  const { next, run } = host;
  const hasSwitched = () => parsePlaces(run.read('places'))?.data === next.data;
  if (
    !host.isOpen ||
    !(await becomesTrue(hasSwitched, { limit: SWITCH_MAX, signal: STANDALONE_TASK.signal }))
  )
    throw new Error(`koi is not using ${next.data} yet, so the old data has been kept`);
  const removal = await removeOld(host, end);
  await rm(run.pathOf('upgrade'), { recursive: true, force: true });
  return { notes: [], removal };
}
