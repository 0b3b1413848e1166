// Reads and writes the mark of the data: the file DATA.koi next to them.
import { rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Mark } from '../core/facts/mark.ts';
import { markIn, markLines } from '../core/stored/mark-text.ts';
import type { Task } from './database.ts';
import {
  isFull,
  mayAccess,
  overwriteLines,
  removeDurably,
  replaceLines,
  textOf,
  writeSynced,
} from './owned-files.ts';
import { Refusal } from './repeated-probe.ts';

/**
 * Reads the mark, koi's record of the state of a data directory, from the file next to the directory. A mark `first`
 * counts as none unless `isFirstHost`: the setting first-host may have changed since it was written.
 */
export function readMark(data: string, isFirstHost: boolean): Mark {
  const mark = markIn(textOf(`${data}.koi`));
  return mark.state === 'first' && !isFirstHost ? { state: 'none' } : mark;
}

/**
 * Writes the mark, koi's record of the state of a data directory, or removes its file for the state `none`. The change
 * is on disk when this resolves.
 */
export async function writeMark(data: string, mark: Mark, task: Task): Promise<void> {
  const file = `${data}.koi`;
  const [state, second] = markLines(mark);
  task.signal.throwIfAborted();
  if (!mayAccess(dirname(file), 'write')) {
    // Next to a mount point such as /pgdata, only root may write.
    if (!(await task.asRoot('write-mark', data, state, second)))
      throw new Error(`cannot write ${file}`);
  } else if (mark.state === 'none') {
    await removeDurably(file);
  } else {
    await replaceLines(file, second === '' ? `${state}\n` : `${state}\n${second}\n`);
  }
}

/**
 * Tests whether a promotion could write the mark file next to the data directory, and rejects with a `Refusal` if not
 * (T1). Does nothing if that file is on the data's file system, or if root has to write it.
 */
export async function rehearseMark(data: string): Promise<void> {
  const [file, trial] = [`${data}.koi`, `${data}.koi-trial`];
  try {
    const [own, around] = await Promise.all([stat(data), stat(dirname(file))]);
    if (own.dev === around.dev) return;
    if (around.uid !== process.getuid?.() && !mayAccess(dirname(file), 'write')) return;
    await writeSynced(trial, 'koi tries this disk\n')
      .finally(() => rm(trial, { force: true }))
      .catch((error) =>
        isFull(error) ? overwriteLines(file, textOf(file, 'latin1') ?? '') : Promise.reject(error),
      );
  } catch (error) {
    throw new Refusal(`a promotion would need to write ${file}, but cannot: ${messageOf(error)}`);
  }
}
