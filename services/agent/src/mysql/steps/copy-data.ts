// Replaces this host's data by a copy of the primary's. The old data are removed only when the copy is complete.
import { join } from 'node:path';
import type { JobTask } from '../../io/background-job.ts';
import { checkCopyCount, countCopy } from '../../io/copy-count.ts';
import { isHalfPlaced, newCopyIn, removeTree, syncFileSystems } from '../../io/data-directory.ts';
import { writeSynced } from '../../io/owned-files.ts';
import { newRole, roleText } from '../core/role-text.ts';
import { askPrimary } from './ask-primary.ts';
import type { MysqlServer } from './flavor.ts';
import { checkEngines } from './mysql-clone.ts';
import { checkLostTable } from './postpone-copy.ts';
import { checkReplaceable, layoutOf, replaceData, saveLocalWrites } from './replace-data.ts';

/**
 * Fetches a full copy of the primary's data and replaces this host's data with it, or finishes an interrupted
 * replacement. No server with these data may run.
 */
export async function copyPrimary(server: MysqlServer, task: JobTask): Promise<void> {
  const { instance } = server;
  const { data, run, flags, places } = instance;
  const { master, host, value } = instance.invocation;
  const name = master?.name ?? '';
  const layout = await layoutOf(instance);
  const isNew = !isHalfPlaced(data);
  if (isNew) {
    const { primary, detail = 'koi is waiting until it does' } = await askPrimary(
      instance,
      3_000,
      task,
    );
    if (primary === undefined) throw new Error(`${name} does not accept writes yet: ${detail}`);
    await checkLostTable(instance, name);
    checkCopyCount(run, { host, master: name, cause: `${places.log} may show the cause` });
    const copy = newCopyIn(data);
    await removeTree(copy);
    checkReplaceable(layout);
    if (instance.dialect.name === 'MySQL') await checkEngines(instance, name);
    await saveLocalWrites(instance, layout, task);
    task.say(`koi now copies all data from ${name} to ${copy}`);
    task.progress(`is copying the data from ${name}`);
    await server.fetchCopy(name, copy, task).catch(async (error) => {
      // The unfinished copy may have filled the disk.
      await removeTree(copy);
      throw error;
    });
    await writeSynced(join(copy, 'koi.role'), roleText(newRole(value, 'copied')), 'w', 0o644);
    await syncFileSystems([copy]);
  }
  task.progress('is moving the copy into place');
  countCopy(run, 'complete');
  // Only now are the names in the copy known.
  if (isNew) checkReplaceable(layout);
  flags.set('isRelayLogComplete', false);
  flags.set('refetchedAt', undefined);
  await replaceData(layout, task);
}
