// `koi-setup take-passwords FILE...`: writes the files from `pack-passwords` that this host lacks.
import { lstatSync } from 'node:fs';
import { GuardedPath } from '@koi/lib/config/guarded-path';
import { refused } from '@koi/lib/terminal/command-failure';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { Run } from '@koi/lib/terminal/terminal';
import { replaceFile } from '../pki/pki-directory.ts';
import { pipedLine } from './earlier-release.ts';
import { accountOf, copyFailure, type PackedPassword, PackedPasswords } from './pack-passwords.ts';

export const run: Run = async (session, files) => {
  const passwords = parseMessage(PackedPasswords, await pipedLine(), 'the copy of the passwords');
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
