// Lets the agent's program take a step on the configuration, as the database's user. Root itself only replaces the
// files that this user cannot (A1).
import { lstatSync } from 'node:fs';
import { GuardedPath } from '@koi/lib/config/guarded-path';
import {
  type CopiedService,
  CopyAnswer,
  type CopyRequest,
  type RootChange,
} from '@koi/lib/services/configuration-copy';
import { replaceKeepingFormer } from '@koi/lib/services/former-file';
import { refused } from '@koi/lib/terminal/command-failure';
import { askProgram, ownerOf } from '../own-host/agent-program.ts';

/**
 * Runs a configuration step (pack, compare, take or reload) in the agent's program on this host, as the database's
 * user, and returns its answer.
 */
export function askAgent(
  request: Pick<CopyRequest, 'step' | 'service'> & Partial<CopyRequest>,
): Promise<CopyAnswer> {
  return askProgram('configuration', request, CopyAnswer);
}

/**
 * Replaces a configuration file as root, and keeps the former version next to it. A file of the database's user keeps
 * its owner. Any other file must be one that this user could not influence. Throws if it is not, or if the file has
 * changed meanwhile.
 */
export async function replaceAsRoot(change: RootChange, service: CopiedService): Promise<void> {
  const { path, before, after, mode, isRoots, hasRootsGroup } = change;
  const user = ownerOf(service);
  using place = new GuardedPath(path);
  const present = lstatSync(place.pinned, { throwIfNoEntry: false });
  const isUsers = present?.isFile() === true && present.uid === user.uid;
  if (place.shared !== undefined || !(isUsers || isRoots))
    throw refused(
      `koi will not write ${path} as root, because another user can change the file or its directory`,
    );
  // The server has to read the file.
  const isPublic = (mode & 0o004) !== 0;
  const replacement = isUsers
    ? { mode, owner: present }
    : {
        mode: (mode | 0o040) & 0o644,
        owner: { uid: 0, gid: isPublic && hasRootsGroup ? 0 : user.gid },
      };
  if (!(await replaceKeepingFormer(place.pinned, { before, after, ...replacement })))
    throw refused(`${path} changed while koi was working on it`);
}
