// koi empties `services.new` and `services.old`, but administrators use such names, too. A mark beside the directory
// shows that it is koi's.
import { existsSync, lstatSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import type { CommandRun } from '@koi/lib/terminal/terminal';

/** Afterwards the directory is koi's, or does not exist. One without the mark gets another name. */
export function claimDirectory({ terminal }: CommandRun, path: string): void {
  if (existsSync(markOf(path))) return;
  if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) {
    const aside = `${path}.kept.${Math.floor(terminal.wall() / 1_000)}`;
    renameSync(path, aside);
    terminal.out(`moves ${path} to ${aside}, since it may not be koi's\n`);
  }
  writeFileSync(markOf(path), `koi-setup may empty ${path}\n`);
}

export function removeClaimed(path: string): void {
  rmSync(path, { recursive: true });
  rmSync(markOf(path), { force: true });
}

function markOf(path: string): string {
  return `${path}.koi`;
}
