// Describes the command that replaces a standby's data by a new copy.
import type { KoiCommand } from '@koi/lib/terminal/koi-command';
import { DRY_RUN, REACH } from '../hosts/setup-options.ts';

/** Registers `rebuild-standby` and its hidden helper command with the command-line parser. */
export function registerRebuildStandby(program: KoiCommand): void {
  program
    .command('rebuild-standby')
    .description("replace a standby's database with a new copy of the primary's")
    .argument('<host>', 'the standby or read replica')
    .argument('[service]', 'the database to rebuild, if the host has several')
    .option('--yes', 'do not ask for confirmation')
    .addOptions([...REACH, DRY_RUN])
    .details(`
The command works for PostgreSQL, MariaDB, MySQL, Redis and Valkey, even if the
standby's server does not start. Another host must be serving as the primary.

It shows what will happen, and asks you to confirm. Then it stops the standby,
starts it with a new copy, and waits until it replicates again. The old data
stays on disk until the copy is complete, so the host needs room for both.`)
    .examples('rebuild-standby b', 'rebuild-standby b shop-db --dry-run')
    .runs(() => import('./rebuild-standby.ts'));
  program
    .command('rebuild-standby-step <request>', { hidden: true })
    .runs(() => import('./rebuild-step.ts'));
}
