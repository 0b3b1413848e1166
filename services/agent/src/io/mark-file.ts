// The file DATA.koi next to the data. Its first line is their state, which is all that earlier releases read. A second
// line has their role, such as "primary 7".
import { rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Mark } from '../core/facts/snapshot.ts';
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

const STATES = ['first', 'good', 'astray', 'rewound', 'broken'] as const;
const ROLES = ['standby', 'primary', 'by-hand'] as const;

export function markIn(text: string | undefined): Mark {
  if (text === undefined) return { state: 'none' };
  const [first, second = ''] = text.split('\n');
  const [word, number = ''] = second.split(' ');
  const role = ROLES.find((one) => one === word);
  return {
    state: STATES.find((one) => one === first) ?? 'broken',
    ...(role && { role }),
    ...(/^\d{1,15}$/.test(number) && { history: Number(number) }),
  };
}

/** `isFirstHost`: the setting first-host may have changed since this host was marked as the first. */
export function readMark(data: string, isFirstHost: boolean): Mark {
  const mark = markIn(textOf(`${data}.koi`));
  return mark.state === 'first' && !isFirstHost ? { state: 'none' } : mark;
}

/** The mark is on disk when this resolves. */
export async function writeMark(
  data: string,
  { state, role, history }: Mark,
  task: Task,
): Promise<void> {
  const file = `${data}.koi`;
  const second = [role, history].filter((word) => word !== undefined).join(' ');
  task.signal.throwIfAborted();
  if (!mayAccess(dirname(file), 'write')) {
    // Next to a mount point such as /pgdata, only root may write.
    if (!(await task.asRoot('write-mark', data, state, second)))
      throw new Error(`${file} cannot be written`);
  } else if (state === 'none') {
    await removeDurably(file);
  } else {
    await replaceLines(file, second === '' ? `${state}\n` : `${state}\n${second}\n`);
  }
}

/** T1: tries the disk of the mark as a promotion would, if it is not that of the data. Root's step is not tried. */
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
    throw new Refusal(`a promotion has to write ${file}: ${messageOf(error)}`);
  }
}
