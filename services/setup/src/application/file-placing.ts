// Puts files that have arrived in their places, as root. The application's user may put a link there at any moment, so
// tar writes only into a draft directory of root's, and each entry is then renamed into an open directory (A1).
import { mkdirSync, renameSync, rmdirSync, unlinkSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { flushFileSystemsNow } from '@koi/lib/base/files';
import { bytesOf } from '@koi/lib/base/raw-path';
import type { CopyPart } from '@koi/lib/installation/installation-request';
import { shownPath } from '@koi/lib/installation/manifest';
import { refused } from '@koi/lib/terminal/command-failure';
import { runOrThrow } from '../own-host/local-programs.ts';
import { openBelow, statusOf } from '../own-host/user-files.ts';
import { copyEntries } from './file-archive.ts';

/** Surveys leave out this name. */
const DRAFT = '.koi-draft';

function openDirectory(place: string, top = '') {
  const directory = openBelow(top, `${place}/.`);
  if (directory !== undefined) return directory;
  throw refused(`${shownPath(place)} was removed or replaced during the copy`);
}

/**
 * Replaces the entry at `place` with `draft`, or removes it if there is no draft. Returns false, and changes nothing,
 * if both are directories.
 */
function replace(place: string, draft: string | undefined): boolean {
  using parent =
    draft === undefined ? openBelow('', `${dirname(place)}/.`) : openDirectory(dirname(place));
  // Another path or service may have led to the same removal.
  if (parent === undefined) return true;
  const pinned = `${parent.path}/${basename(place)}`;
  const [present, wanted] = [statusOf(pinned), draft === undefined ? undefined : statusOf(draft)];
  if (present?.isDirectory() && wanted?.isDirectory()) return false;
  try {
    if (present?.isDirectory()) rmdirSync(bytesOf(pinned));
    else if (present && (wanted?.isDirectory() ?? true)) unlinkSync(bytesOf(pinned));
    if (draft !== undefined) renameSync(bytesOf(draft), bytesOf(pinned));
    return true;
  } catch (error) {
    throw refused(`${shownPath(place)} cannot be changed (${Object(error).code})`);
  }
}

/**
 * Makes the changes of one part, and syncs them. `arrivals` has the master's entries under their paths on the master.
 */
export function placePart({ source, target, changes }: CopyPart, arrivals: string): void {
  // A rename cannot leave its file system.
  const staysDirectory = changes.every(
    ({ below, after }) => below !== '' || after?.kind === 'directory',
  );
  using draftParent = openDirectory(
    staysDirectory && statusOf(target)?.isDirectory() ? target : dirname(target),
  );
  const removeDraft = () =>
    runOrThrow(['rm', '-rf', '--one-file-system', `${draftParent.path}/${DRAFT}`]);
  removeDraft();
  mkdirSync(`${draftParent.path}/${DRAFT}`, 0o700);
  try {
    using draft = openDirectory(DRAFT, draftParent.path);
    if (statusOf(`${draft.path}/.`)?.uid !== 0n)
      throw refused(`another user has replaced ${DRAFT}`);
    const written = changes.filter(({ after }) => after).map(({ below }) => below);
    if (written.length > 0)
      copyEntries(
        arrivals,
        written.map((below) => source + below),
        draft.path,
      );
    flushFileSystemsNow(draft.path);
    for (const { below, after } of changes.toReversed())
      if (!after) replace(target + below, undefined);
    const moved = new Set<string>();
    for (const below of written) {
      const [from, to] = [source + below, target + below];
      if (moved.has(dirname(to)) || replace(to, draft.path + from)) {
        moved.add(to);
      } else {
        using wanted = openDirectory(from, draft.path);
        using present = openDirectory(to);
        copyEntries(wanted.path, [''], present.path);
      }
    }
  } finally {
    removeDraft();
  }
  flushFileSystemsNow(draftParent.path);
}
