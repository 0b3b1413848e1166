// Moves displaced files out of the served directory, to SHELF/TIME/PATH, where PATH is their absolute path.
import { mkdir, rename, rm, rmdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import { flushFileSystems } from '@koi/lib/base/files';
import { bytesOf, rawOf } from '@koi/lib/base/raw-path';
import type { Duration, WallTime } from '@koi/lib/base/time';
import { shelfEntryAt } from '@koi/lib/services/file-directories';
import { roomAt } from '@koi/lib/services/spare-room';
import { namesIn } from '../io/owned-files.ts';
import { outputOf } from '../io/programs.ts';
import type { RawPath } from './core/paths.ts';
import { entriesOf, filesBelow, statusOf } from './open-directory.ts';

const KEEPS_FOR: Duration = 7 * 86_400_000;

/** The time in the name of the latest entry on a shelf. Each entry needs a different one. */
let lastTime: WallTime = 0;

/** Removes the directories without any file below them. Returns whether that includes this one. */
export async function removeIfEmpty(directory: RawPath): Promise<boolean> {
  let isEmpty = true;
  for (const entry of entriesOf(directory))
    if (!entry.isDirectory() || !(await removeIfEmpty(`${directory}/${entry.name}`)))
      isEmpty = false;
  if (isEmpty) await rmdir(bytesOf(directory));
  return isEmpty;
}

/**
 * Moves everything from `source` that `target` does not have yet, and removes the directories that this leaves empty.
 */
export async function mergeInto(target: RawPath, source: RawPath): Promise<void> {
  for (const entry of [...entriesOf(source)]) {
    const [from, to] = [`${source}/${entry.name}`, `${target}/${entry.name}`];
    const present = statusOf(to);
    if (present === undefined) await rename(bytesOf(from), bytesOf(to));
    else if (present.isDirectory() && entry.isDirectory()) await mergeInto(to, from);
  }
  await removeIfEmpty(source);
}

/**
 * Moves `files`, which come from `directory`, to a shelf. They appear there at once, and whole. Returns their new
 * place, or undefined if the shelf has no room.
 */
export async function shelve(
  files: string,
  directory: RawPath,
  shelf: string,
  signal: AbortSignal,
  suffix = '',
): Promise<string | undefined> {
  lastTime = Math.max(Date.now(), lastTime + 1);
  const top = `${shelf}/${shelfEntryAt(lastTime)}${suffix}`;
  const target = `${top}${bytesOf(directory)}`;
  const move = async (from: string) => {
    await mkdir(dirname(target), { recursive: true, mode: 0o700 });
    await rename(from, target);
  };
  try {
    await move(files);
  } catch (error) {
    if (!hasCode(error, 'EXDEV')) throw error;
    await removeIfEmpty(rawOf(top));
    // Until it is renamed, this has only copies.
    const draft = `${shelf}.new`;
    await rm(draft, { recursive: true, force: true });
    let room = roomAt(shelf);
    for await (const file of filesBelow(files)) room -= 512 * (statusOf(file)?.blocks ?? 0);
    if (room < 0) return undefined;
    await outputOf('nice', ['cp', '--archive', '--no-target-directory', files, draft], { signal });
    await flushFileSystems([draft], signal);
    await move(draft);
    await flushFileSystems([shelf], signal);
    await rm(files, { recursive: true });
  }
  return target;
}

/**
 * Deletes the entries that have been on the shelf `kept` for a week, and then the oldest of the rest while `needsRoom`
 * returns true. Only entries that are named after a time are deleted. koi 0.2.0 stored such files in `superseded`.
 */
export async function clearKept(
  stateDirectory: string,
  needsRoom = () => roomAt(stateDirectory) <= 0,
): Promise<void> {
  for (const shelf of [`${stateDirectory}/superseded`, `${stateDirectory}/kept`])
    for (const name of namesIn(shelf)
      .filter((one) => /^[\d-]+T[\d.]+Z$/.test(one))
      .toSorted())
      if (name < shelfEntryAt(Date.now() - KEEPS_FOR) || needsRoom())
        await rm(`${shelf}/${name}`, { recursive: true, force: true });
}
