// Describes the commands that bring back the files that were set aside.
import type { KoiCommand } from '@koi/lib/terminal/koi-command';
import { InvalidArgumentError, Option } from 'commander';
import { DRY_RUN, REACH } from '../hosts/setup-options.ts';
import type { Source } from './restore-plan.ts';

function readSource(text: string): Source {
  const [, host, directory] = /^([^:/]+):((?:\/+(?!\.\.?(?:\/|$))[^/]+)+)\/*$/.exec(text) ?? [];
  if (host === undefined || directory === undefined)
    throw new InvalidArgumentError(
      'must be a host and an absolute path, in the form that --dry-run prints',
    );
  return { host, directory };
}

/** Registers `restore-files` and its hidden helper command with the command-line parser. */
export function registerRestoreFiles(program: KoiCommand): void {
  program
    .command('restore-files')
    .description(
      'restore files to the master that koi has set aside (saved instead of ' +
        'overwriting them), for example after a failover',
    )
    .argument(
      '[service]',
      "restore only this service's files (default: all services that use the files agent)",
    )
    .option(
      '--all',
      'restore all files that were set aside, not only the last ones that a failed master wrote',
    )
    .addOptions([
      new Option('--from <host:directory>', 'restore from this location, which --dry-run lists')
        .argParser(readSource)
        .conflicts('all'),
      new Option('--replace', 'also replace live files that differ, after listing them'),
      new Option(
        '--dismiss',
        'restore nothing, and let koi delete the files within a week',
      ).conflicts(['from', 'replace']),
      new Option('--yes', 'do not ask for confirmation'),
      ...REACH,
      DRY_RUN,
    ])
    .details(`
By default, the command restores only the files that a failed master wrote last
and that are missing on the current master. It leaves all other files where
they are, and explains why. The application can keep running.`)
    .examples('restore-files', 'restore-files --all --dry-run', 'restore-files --dismiss')
    .runs(() => import('./restore-files.ts'));
  program
    .command('restore-files-step <request>', { hidden: true })
    .runs(() => import('./restore-step.ts'));
}
