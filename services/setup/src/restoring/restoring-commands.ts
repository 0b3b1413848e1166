// Describes the commands that bring back the files that were set aside.
import type { KoiCommand } from '@koi/lib/terminal/koi-command';
import { DRY_RUN, REACH } from '../hosts/setup-options.ts';

/** Registers `restore-files` and its hidden helper command with the command-line parser. */
export function registerRestoreFiles(program: KoiCommand): void {
  program
    .command('restore-files')
    .description('bring the files that hosts have set aside to the master')
    .argument('[service]', 'only this one (default: all with the agent files)')
    .addOptions([...REACH, DRY_RUN])
    .details(`
Adds missing files and replaces older ones, while the application runs. A newer
file stays. The command keeps each other version, and prints where.`)
    .examples('restore-files --dry-run', 'restore-files')
    .runs(() => import('./restore-files.ts'));
  program
    .command('restore-files-step <request>', { hidden: true })
    .runs(() => import('./restore-step.ts'));
}
