// Finds the commit of the sources, which each program then reports next to its version.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Returns the first 12 digits of the commit in the directory `root`, with "-dirty" if a tracked file has changed.
 * Without git, as in an unpacked archive, the variable KOI_COMMIT can supply it. Empty if neither does.
 */
export function sourceCommit(root: string, env = process.env): string {
  const given = env['KOI_COMMIT'];
  if (given !== undefined) return given;
  // Otherwise git would describe a repository that merely contains these sources.
  if (!existsSync(join(root, '.git'))) return '';
  const words = ['describe', '--always', '--abbrev=12', '--dirty', '--exclude=*'];
  const git = spawnSync('git', words, { cwd: root, env, encoding: 'utf8' });
  if (git.status === 0) return git.stdout.trim();
  const cause = git.error?.message ?? git.stderr.trim();
  console.error(
    `build: the programs will not know their commit, unless you set KOI_COMMIT: ${cause}`,
  );
  return '';
}
