// Clears pg_wal of what would mislead or stop a standby's replay. It removes no record that the server could replay.
import { rm, stat, truncate } from 'node:fs/promises';
import { syncPath } from '@koi/lib/base/files';
import { clusterIdentityIn } from '../../core/stored/stored-value.ts';
import type { Task } from '../../io/database.ts';
import { namesIn } from '../../io/owned-files.ts';
import { continuesFrom } from '../core/replay-path.ts';
import { discardedFiles } from '../core/spare-files.ts';
import { SEGMENT_NAME } from '../core/wal-names.ts';
import { readControl } from '../server/control-data.ts';
import type { Instance } from '../server/instance.ts';
import type { ServerStatus } from '../server/questions.ts';
import { reachedIn, timelineOnDisk, walFilesIn } from '../server/wal-files.ts';

async function removeDiscarded(
  instance: Instance,
  own: number,
  mayEnter: (timeline: number) => boolean,
  task: Task,
): Promise<void> {
  const names = discardedFiles(namesIn(instance.inData('pg_wal')), own, mayEnter);
  if (names.length === 0) return;
  task.say(`removing the files of a discarded timeline from pg_wal, such as ${names[0]}`);
  for (const name of names) {
    for (const path of [`archive_status/${name}.ready`, `archive_status/${name}.done`, name])
      await rm(instance.inData('pg_wal', path), { force: true });
  }
  await syncPath(instance.inData('pg_wal'));
}

/** Removes the files of timelines that a running standby cannot enter. Its primary sends a needed one again. */
export async function tidyWalOfStandby(
  instance: Instance,
  serverStatus: ServerStatus | undefined,
  task: Task,
): Promise<void> {
  if (!serverStatus?.isStandby || serverStatus.replayed === null) return;
  const { timeline, replayed, segmentBytes } = serverStatus;
  const { historyOf } = walFilesIn(instance.data, segmentBytes);
  const position = { history: timeline, offset: replayed };
  await removeDiscarded(
    instance,
    timeline,
    (one) => continuesFrom(historyOf(one) ?? '', position),
    task,
  );
}

/**
 * Before a start: removes the files of discarded timelines and empty segments, and fills short ones with zeros. The
 * server would receive WAL into such a segment, but could not read its last page.
 */
export async function tidyWalOnDisk(instance: Instance, task: Task): Promise<void> {
  const { data, places, invocation } = instance;
  const control = await readControl(places);
  if (control === undefined) return;
  const { historyOf } = walFilesIn(data, control.segmentBytes);
  const latest = clusterIdentityIn(invocation.value)?.history ?? 0;
  const mayEnter = (one: number) =>
    one <= latest && continuesFrom(historyOf(one) ?? '', reachedIn(control));
  await removeDiscarded(instance, timelineOnDisk(data, control), mayEnter, task);
  // The archive must not get such a segment as a complete one.
  const waiting = new Set(namesIn(instance.inData('pg_wal/archive_status')));
  for (const name of namesIn(instance.inData('pg_wal'))) {
    if (!SEGMENT_NAME.test(name) || waiting.has(`${name}.ready`)) continue;
    const path = instance.inData('pg_wal', name);
    const { size } = await stat(path);
    if (size === 0) await rm(path);
    else if (size < control.segmentBytes) await truncate(path, control.segmentBytes);
  }
}
