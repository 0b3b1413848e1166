// `koi-setup pack-passwords FILE...`: prints password files as one line of JSON, for `take-passwords` on another host.
import { spawnSync } from 'node:child_process';
import { messageOf } from '@koi/lib/base/caught-error';
import { ForeignLinkError, GuardedPath } from '@koi/lib/config/guarded-path';
import { type Failure, refused } from '@koi/lib/terminal/command-failure';
import type { Run } from '@koi/lib/terminal/terminal';
import * as v from 'valibot';

export const PackedPasswords = v.array(
  v.object({
    base64: v.string(),
    mode: v.number(),
    /** Names, since the numbers differ between hosts. Empty: the number has no name. */
    user: v.string(),
    group: v.string(),
  }),
);

export type PackedPassword = v.InferOutput<typeof PackedPasswords>[number];

export const run: Run = async (session, files) => {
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

/** A user or a group of this host, by its name or its number. */
export function accountOf(kind: 'passwd' | 'group', key: string) {
  const { status, stdout } = spawnSync('getent', [kind, '--', key], { encoding: 'utf8' });
  if (status !== 0) return undefined;
  const [name = '', , number] = stdout.split(':');
  return { name, number: Number(number) };
}

export function copyFailure(file: string, error: unknown): Failure {
  const remedy = 'put the file into a directory of root, such as /etc/koi, and change the setting';
  const hints = error instanceof ForeignLinkError ? [remedy] : [];
  return refused(`cannot copy ${file}: ${messageOf(error)}`, ...hints);
}
