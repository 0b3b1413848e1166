// Copies password files from one host's standard output to another's input.

import { lstatSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { messageOf } from '@koi/lib/base/caught-error';
import { replaceFile } from '@koi/lib/base/replace-file';
import { ForeignLinkError, GuardedPath } from '@koi/lib/config/guarded-path';
import { type Failure, refused } from '@koi/lib/terminal/command-failure';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { Run } from '@koi/lib/terminal/terminal';
import * as v from 'valibot';
import { accountOf } from './local-programs.ts';

const PackedPasswords = v.array(
  v.object({
    base64: v.string(),
    mode: v.number(),
    /** The names of the owner and the group, since the numbers differ between hosts. Empty: the number has no name. */
    user: v.string(),
    group: v.string(),
  }),
);

type PackedPassword = v.InferOutput<typeof PackedPasswords>[number];

/** `pack-passwords FILE...`: prints password files as one line of JSON, for `take-passwords` on another host. */
export const pack: Run = async (session, files) => {
  session.terminal.out(`${JSON.stringify(files.map(packed))}\n`);
};

function packed(file: string): PackedPassword {
  try {
    using place = new GuardedPath(file);
    const { bytes, stats } = place.read();
    return {
      base64: bytes.toString('base64'),
      mode: stats.mode & 0o666,
      user: accountOf('passwd', `${stats.uid}`)?.name ?? '',
      group: accountOf('group', `${stats.gid}`)?.name ?? '',
    };
  } catch (error) {
    throw copyFailure(file, error);
  }
}

function copyFailure(file: string, error: unknown): Failure {
  const remedy =
    'move the file to a directory that only root can write to, such as /etc/koi, and update the setting';
  const hints = error instanceof ForeignLinkError ? [remedy] : [];
  return refused(`cannot copy ${file}: ${messageOf(error)}`, ...hints);
}

/**
 * `take-passwords FILE...`: reads the output of `pack-passwords` from standard input, and writes the password files
 * that this host lacks.
 */
export const take: Run = async (session, files) => {
  const passwords = parseMessage(
    PackedPasswords,
    await text(process.stdin),
    'the copy of the passwords',
  );
  for (const [index, file] of files.entries()) {
    const password = passwords[index];
    if (password === undefined) throw refused(`${file} was not received`);
    try {
      await store(file, password, (remark) => session.terminal.out(`${remark}\n`));
    } catch (error) {
      throw copyFailure(file, error);
    }
  }
};

/** Writes a password file with its mode and owner, unless it exists and is not empty. */
async function store(
  file: string,
  password: PackedPassword,
  say: (remark: string) => void,
): Promise<void> {
  using place = new GuardedPath(file, { makesDirectories: true });
  const found = lstatSync(place.pinned, { throwIfNoEntry: false });
  // An interrupted copy may have left an empty file.
  if (found !== undefined && (!found.isFile() || found.size > 0)) return;
  const { base64, mode, user, group } = password;
  const [uid, gid] = [accountOf('passwd', user)?.number, accountOf('group', group)?.number];
  if (uid === undefined) say(`this host has no user named ${user}, so ${file} is owned by root`);
  await replaceFile(place.pinned, Buffer.from(base64, 'base64'), {
    mode,
    owner: { uid: uid ?? 0, gid: gid ?? 0 },
  });
}
