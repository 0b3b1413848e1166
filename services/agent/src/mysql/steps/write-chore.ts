// Does the chores that concern a server's writes. `dueWriteChore` decides which one is due.
import type { Task } from '../../io/database.ts';
import type { WriteChore } from '../core/chore-rules.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { allowWrites } from './change-role.ts';

/** Makes a read-only primary writable again, or records in koi.role that a standby's own statements changed no data. */
export async function doWriteChore(
  instance: MysqlInstance,
  chore: WriteChore,
  task: Task,
): Promise<void> {
  if (chore.name === 'notes-harmless-statements')
    return await instance.changeRole({ harmless: chore.last });
  task.say('setting read_only to 0, because koi controls this setting');
  await allowWrites(instance, task);
}
