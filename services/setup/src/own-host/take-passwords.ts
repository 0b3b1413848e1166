// `koi-setup take-passwords FILE...`: writes the files from `pack-passwords` that this host lacks.
import { lstatSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { GuardedPath } from '@koi/lib/config/guarded-path';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Run } from '@koi/lib/terminal/terminal';
import { replaceFile } from '../pki/pki-directory.ts';
import { accountOf, copyFailure, type PackedPassword } from './pack-passwords.ts';

export const run: Run = async (session, files) => {
  const passwords = passwordsIn(await text(process.stdin));
  for (const [index, file] of files.entries()) {
    const password = passwords[index];
    if (password === undefined) throw refused(`${file} has not arrived`);
    try {
      take(file, password, (remark) => session.terminal.out(`${remark}\n`));
    } catch (error) {
      throw copyFailure(file, error);
    }
  }
};

/** A login may print other lines before it. */
function passwordsIn(input: string): readonly PackedPassword[] {
  try {
    return JSON.parse(input.trimEnd().split('\n').at(-1) ?? '');
  } catch {
    // The parser's message would repeat a part of its input.
    throw refused('the passwords have not arrived whole');
  }
}

function take(file: string, password: PackedPassword, say: (remark: string) => void): void {
  using place = new GuardedPath(file, { makesDirectories: true });
  const found = lstatSync(place.pinned, { throwIfNoEntry: false });
  // An earlier release may have left an empty file, if its copy was cut short.
  if (found !== undefined && (!found.isFile() || found.size > 0)) return;
  const { base64, mode, user, group } = password;
  const [uid, gid] = [accountOf('passwd', user)?.number, accountOf('group', group)?.number];
  if (uid === undefined) say(`this host has no user ${user}, so ${file} belongs to root`);
  replaceFile(place.pinned, Buffer.from(base64, 'base64'), mode, { uid: uid ?? 0, gid: gid ?? 0 });
}
