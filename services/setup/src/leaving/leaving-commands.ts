// Describes the commands that hand a service back to systemd.
import type { KoiCommand } from '@koi/lib/terminal/koi-command';
import { STEPS } from '../hosts/setup-options.ts';

/** Registers `hand-back` and its hidden helper command with the command-line parser. */
export function registerHandBack(program: KoiCommand): void {
  program
    .command('hand-back')
    .description('stop managing services with koi, and let systemd run them')
    .argument('[service...]', 'hand back only these services (default: all)')
    .option('--keep-standbys', 'keep the standbys replicating (default: stop them)')
    .option('--yes', 'do not ask for confirmation')
    .addOptions(STEPS)
    .details(`
The command runs its checks, shows its plan, and asks you to confirm. Each
server restarts once. From then on, the primary starts at boot, its commits do
not wait for a standby, and no other host takes over if it fails. The disk of a
DRBD volume stays mounted on that host, without DRBD.`)
    .examples('hand-back --dry-run', 'hand-back', 'hand-back postgresql --keep-standbys')
    .runs(() => import('./hand-back-command.ts'));
  program
    .command('hand-back-step <request>', { hidden: true })
    .runs(() => import('./hand-back-step.ts'));
}
