// Creates, replaces, saves and removes single files, links and directories as root, without following a link.
import {
  chmodSync,
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  lchownSync,
  lstatSync,
  mkdirSync,
  openSync,
  readlinkSync,
  renameSync,
  rmdirSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import { bytesOf } from '@koi/lib/base/raw-path';
import type { Entry } from '@koi/lib/installation/manifest';
import { readBlocks } from '@koi/lib/installation/survey';
import { refused } from '@koi/lib/terminal/command-failure';
import { accountOf } from '../own-host/local-programs.ts';
import { withPinned } from './copied-places.ts';

const { O_DIRECTORY, O_NOFOLLOW, O_NONBLOCK, O_RDONLY } = constants;

/** The name of a file until it is complete. Surveys leave it out. */
const DRAFT = '.koi-draft';

export interface Access {
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
}

/** Returns a function that gives an entry's mode and owner on this host. Throws if an account is missing. */
export function accessFinderFor(entries: readonly Entry[]): (entry: Entry) => Access {
  const numberOf = (database: 'passwd' | 'group', name: string) => {
    const number = /^\d+$/.test(name) ? Number(name) : accountOf(database, name)?.number;
    if (number !== undefined) return number;
    const account = `${database === 'passwd' ? 'user' : 'group'} ${name}`;
    throw refused(
      `the master's files belong to the ${account}, which does not exist on this host, so nothing was changed`,
      `create the ${account} on this host`,
    );
  };
  const known = new Map<string, Access>();
  const find = ({ access }: Entry) => {
    const [mode = '', user = '', group = ''] = access.split(':');
    const found = known.get(access) ?? {
      mode: Number.parseInt(mode || '777', 8),
      uid: numberOf('passwd', user),
      gid: numberOf('group', group),
    };
    known.set(access, found);
    return found;
  };
  for (const entry of entries) find(entry);
  return find;
}

function withOpen(path: string, flags: number | string, use: (file: number) => void): void {
  const file = openSync(path, flags, 0o600);
  try {
    use(file);
  } finally {
    closeSync(file);
  }
}

function setAccess(file: number, { mode, uid, gid }: Access): void {
  // A change of the owner clears the set-user-ID bit, so the mode comes last.
  fchownSync(file, uid, gid);
  fchmodSync(file, mode);
}

function copyFile(from: string, to: string, access: Access): void {
  withOpen(from, O_RDONLY | O_NOFOLLOW | O_NONBLOCK, (source) =>
    withOpen(to, 'wx', (target) => {
      readBlocks(source, (block) => writeFileSync(target, block));
      setAccess(target, access);
    }),
  );
}

/** Copies the file or link at a place to the same path below `shelf`. Returns whether there was one. */
export function saveFormer(place: string, shelf: string): boolean {
  return withPinned(place, (pinned) => {
    const stats = lstatSync(pinned, { throwIfNoEntry: false });
    if (!stats?.isFile() && !stats?.isSymbolicLink()) return false;
    const copy = join(shelf, place);
    mkdirSync(dirname(copy), { recursive: true });
    chmodSync(shelf, 0o700);
    if (stats.isFile()) copyFile(pinned, copy, { ...stats, mode: stats.mode & 0o777 });
    else symlinkSync(readlinkSync(pinned, 'buffer'), copy);
    return true;
  });
}

/** Removes a file, a link or an empty directory. A directory with files that koi does not compare stays. */
export function removeEntry(place: string): void {
  withPinned(place, (pinned) => {
    if (!lstatSync(pinned).isDirectory()) return unlinkSync(pinned);
    try {
      rmdirSync(pinned);
    } catch (error) {
      if (!hasCode(error, 'ENOTEMPTY')) throw error;
    }
  });
}

/** Gives a place the entry of the master. `source`: where the contents of a file have arrived. */
export function writeEntry(place: string, entry: Entry, access: Access, source = ''): void {
  withPinned(place, (pinned) => {
    const present = lstatSync(pinned, { throwIfNoEntry: false });
    if (entry.kind === 'directory') {
      if (present && !present.isDirectory()) unlinkSync(pinned);
      if (!present?.isDirectory()) mkdirSync(pinned, 0o700);
      return withOpen(pinned, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, (file) =>
        setAccess(file, access),
      );
    }
    const draft = join(dirname(pinned), DRAFT);
    rmSync(draft, { force: true });
    try {
      if (entry.kind === 'file') {
        copyFile(source, draft, access);
      } else {
        symlinkSync(bytesOf(entry.content), draft);
        lchownSync(draft, access.uid, access.gid);
      }
      if (present?.isDirectory()) rmdirSync(pinned);
      renameSync(draft, pinned);
    } finally {
      rmSync(draft, { force: true });
    }
  });
}
