// Describes the commands that copy the configuration of a database or an application.
import type { KoiCommand } from '@koi/lib/terminal/koi-command';
import { STEPS } from '../hosts/setup-options.ts';

/** Registers `copy-config` and its hidden helper commands with the command-line parser. */
export function registerCopyConfig(program: KoiCommand): void {
  program
    .command('copy-config')
    .description("copy the master's configuration files to the other hosts")
    .argument(
      '[service]',
      "copy only this service's files (default: all services that have configuration files)",
    )
    .option('--yes', 'do not ask for confirmation')
    .addOptions(STEPS)
    .details(`
The command shows the differences, and asks you to confirm. It copies only from
a master that has passed its checks, and has not taken over with other files.

For a database or PgBouncer, each host keeps its own addresses, paths and
certificates, and anything listed in the service's \`differs\` setting. The files
are first checked with the server's own tools. koi tells you if a change needs
\`koi-admin restart\`.

For an application, koi copies the paths listed under \`same\` in the service,
and deletes files that do not exist on the master. Each host keeps anything
listed in its runner.differs, and saves its previous files in
/var/lib/koi-former.`)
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
