// Takes over data that an administrator has converted with pg_upgrade. koi cannot prove what the other hosts have then,
// so they copy these data.
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { UpgradeAnswer } from '@koi/lib/services/major-upgrade';
import { syncFileSystems } from '../../io/data-directory.ts';
import { writeMark } from '../../io/mark-file.ts';
import { namesIn, writeSynced } from '../../io/owned-files.ts';
import { readHold, removeHold } from '../server/hold-file.ts';
import { writeOrigin } from '../server/origin-file.ts';
import { FIRST_USER_OBJECT, hasData, hasDatabases } from '../server/places.ts';
import { copyConfiguration, dropUnknownSettings } from './next-configuration.ts';
import { controlOf, STANDALONE_TASK, shutDown, type UpgradedHost } from './upgraded-host.ts';
import { identifyData } from './version-files.ts';

/** Whether a data directory has a user's databases or tables. A package may have created an empty database there. */
function hasUserObjects(data: string): boolean {
  const base = join(data, 'base');
  const files = namesIn(base).flatMap((database) => namesIn(join(base, database)));
  return hasDatabases(data) || files.some((name) => Number(name) >= FIRST_USER_OBJECT);
}

/** Rejects unless the new version's data directory has readable data with a user's databases or tables. */
export async function checkConverted({ next }: UpgradedHost): Promise<void> {
  const remedy =
    "Convert the old primary's data into that directory, or specify your own directory with data: in the service file";
  if (!hasData(next.data)) throw new Error(`there is no data in ${next.data}. ${remedy}`);
  await controlOf(next);
  if (!hasUserObjects(next.data))
    throw new Error(`${next.data} contains no user databases or tables. ${remedy}`);
}

/**
 * Returns the system identifier of the data in the new version's directory, and whether koi manages them. Undefined if
 * they have no database or table of a user.
 */
export function userDataIn(host: UpgradedHost): UpgradeAnswer['found'] {
  const { next } = host;
  if (!hasUserObjects(next.data)) return undefined;
  // After a way back the hold remains, and the data may have writes that somebody wants to save.
  const isManaged = host.isOpen && readHold(next.data) === undefined;
  return { system: identifyData(next).system ?? '', isManaged };
}

/**
 * Hands the new version's data directory to the agent, after an administrator's own pg_upgrade. koi has stopped the
 * service; a server that still runs in that directory is shut down. `identity`, the identifier of the cluster's
 * database, is given only on the host with the converted data; other hosts mark their data as broken, so that a copy
 * replaces them. Resolves with notes on the configuration, if it had to be copied.
 */
export async function adoptConverted(
  host: UpgradedHost,
  identity: string | undefined,
): Promise<UpgradeAnswer> {
  const { next, run } = host;
  await shutDown(next);
  await mkdir(next.data, { recursive: true, mode: 0o700 });
  const lacksConfiguration = !existsSync(join(next.configuration, 'postgresql.conf'));
  const copies = lacksConfiguration && next.configuration !== next.data;
  const notes = copies
    ? [...(await copyConfiguration(host)), ...(await dropUnknownSettings(host))]
    : [];
  if (identity !== undefined) {
    await writeSynced(join(next.data, 'standby.signal'), '');
    await writeOrigin(next.data, (await controlOf(next)).identity, identity);
  }
  await syncFileSystems([next.data, next.configuration]);
  // The agent takes unmarked data of the cluster's database from the distribution, and then marks them.
  await writeMark(
    next.data,
    { state: identity === undefined ? 'broken' : 'none' },
    STANDALONE_TASK,
  );
  await removeHold(next.data);
  run.remove('places');
  run.forgetData();
  return { notes };
}
