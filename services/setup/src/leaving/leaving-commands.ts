// Describes the commands that hand a service back to systemd.
import type { KoiCommand } from '@koi/lib/terminal/koi-command';
import { STEPS } from '../hosts/setup-options.ts';

/** Registers `hand-back` and its hidden helper command with the command-line parser. */
export function registerHandBack(program: KoiCommand): void {
  program
    .command('hand-back')
    .description('hand services back to systemd, running')
    .argument('[service...]', 'only these services (default: all)')
    .option('--keep-standbys', 'the standbys keep following (default: they are stopped)')
    .option('--yes', 'do not ask for confirmation')
    .addOptions(STEPS)
    .details(`
The command checks, shows its plan and asks. Each server restarts once. The
primary then starts at each boot, and its commits wait for no standby. Nothing
takes over if it fails. A DRBD volume stays mounted there, without DRBD.`)
    .examples('hand-back --dry-run', 'hand-back', 'hand-back postgresql --keep-standbys')
    .runs(() => import('./hand-back-command.ts'));
  program
    .command('hand-back-step <request>', { hidden: true })
    .runs(() => import('./hand-back-step.ts'));
}
