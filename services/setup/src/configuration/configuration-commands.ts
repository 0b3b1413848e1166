// Describes the commands that copy the configuration of a database or an application.
import type { KoiCommand } from '@koi/lib/terminal/koi-command';
import { STEPS } from '../hosts/setup-options.ts';

/** Registers `copy-config` and its hidden helper commands with the command-line parser. */
export function registerCopyConfig(program: KoiCommand): void {
  program
    .command('copy-config')
    .description("copy the master's configuration files to the other hosts")
    .argument('[service]', 'only this one (default: all that have such files)')
    .option('--yes', 'do not ask for confirmation')
    .addOptions(STEPS)
    .details(`
Shows the difference and asks.

For a database or PgBouncer, each host keeps its addresses, paths and
certificates, and what the service's setting differs names. Each server's own
program checks the files first. The command says what needs koi-admin restart.

For an application, it copies the paths in the service's key same, and removes
the files that the master lacks. Each host keeps what runner.differs names, and
saves its former files in /var/lib/koi-former.`)
    .examples('copy-config', 'copy-config postgresql --dry-run', 'copy-config apache2')
    .runs(() => import('./copy-config.ts'));

  // The hidden commands, which a step runs on a host to read or change that host's files.
  const hidden = (name: string) => program.command(name, { hidden: true });
  const steps = () => import('./own-configuration.ts');
  hidden('installation-step <request>').runs(() => import('../application/installation-step.ts'));
  hidden('list-config').runs(async () => ({ run: (await steps()).list }));
  hidden('pack-config <service> [text]').runs(async () => ({ run: (await steps()).pack }));
  hidden('compare-config')
    .option('--new')
    .option('--keep')
    .runs(async () => ({ run: (await steps()).compare }));
  hidden('take-config')
    .option('--new')
    .option('--keep')
    .option('--expect <digest>')
    .runs(async () => ({ run: (await steps()).take }));
  hidden('reload-config <service>').runs(async () => ({ run: (await steps()).reload }));
}
