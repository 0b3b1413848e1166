// koi empties directories such as `services.new` and `services.old`, but administrators use these names, too. A mark
// beside the directory shows that it is koi's.
import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { refused } from '@koi/lib/terminal/command-failure';
import type { CommandRun } from '@koi/lib/terminal/terminal';

/**
 * Reserves a path for koi by writing a mark file beside it, so that koi may empty it later. An existing directory
 * without that mark is renamed first. Does not create the directory.
 */
export function claimDirectory({ terminal }: CommandRun, path: string): void {
  if (existsSync(markOf(path))) return;
  if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) {
    const aside = `${path}.kept.${Math.floor(terminal.wall() / 1_000)}`;
    renameSync(path, aside);
    terminal.out(`moves ${path} to ${aside}, because it may not belong to koi\n`);
  }
  writeFileSync(markOf(path), `koi-setup may empty ${path}\n`);
}

/** Claims the directory for koi, and replaces its contents by the tar archive on standard input. */
export function unpackClaimed(session: CommandRun, path: string): void {
  claimDirectory(session, path);
  rmSync(path, { recursive: true, force: true });
  mkdirSync(path, { mode: 0o755 });
  const { status, error } = spawnSync('tar', ['-x', '-p', '-C', path], { stdio: 'inherit' });
  if (status !== 0) throw refused(`tar failed${error === undefined ? '' : `: ${error.message}`}`);
}

/** Removes a claimed directory with all its contents, and its mark file. */
export function removeClaimed(path: string): void {
  rmSync(path, { recursive: true });
  rmSync(markOf(path), { force: true });
}

function markOf(path: string): string {
  return `${path}.koi`;
}
