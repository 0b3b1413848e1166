// Describes the commands that bring back the files that were set aside.
import type { KoiCommand } from '@koi/lib/terminal/koi-command';
import { InvalidArgumentError, Option } from 'commander';
import { DRY_RUN, REACH } from '../hosts/setup-options.ts';
import type { Source } from './restore-plan.ts';

function readSource(text: string): Source {
  const [, host, directory] = /^([^:/]+):((?:\/+(?!\.\.?(?:\/|$))[^/]+)+)\/*$/.exec(text) ?? [];
  if (host === undefined || directory === undefined)
    throw new InvalidArgumentError('must be a host and an absolute path, as --dry-run shows them');
  return { host, directory };
}

/** Registers `restore-files` and its hidden helper command with the command-line parser. */
export function registerRestoreFiles(program: KoiCommand): void {
  program
    .command('restore-files')
    .description('bring the files that hosts have set aside to the master')
    .argument('[service]', 'only this one (default: all with the agent files)')
    .option('--all', "also take the files that are not a failed master's last ones")
    .addOptions([
      new Option('--from <host:directory>', 'take the files from a place that --dry-run names')
        .argParser(readSource)
        .conflicts('all'),
      new Option('--replace', 'also replace live files that differ, after showing them'),
      new Option(
        '--dismiss',
        'restore nothing, and let koi delete the files within a week',
      ).conflicts(['from', 'replace']),
      new Option('--yes', 'do not ask for confirmation'),
      ...REACH,
      DRY_RUN,
    ])
    .details(`
Without options, the command only adds the last files of a failed master that
the present master lacks. It leaves everything else where it is, and says why.
The application can keep running.`)
    .examples('restore-files', 'restore-files --all --dry-run', 'restore-files --dismiss')
    .runs(() => import('./restore-files.ts'));
  program
    .command('restore-files-step <request>', { hidden: true })
    .runs(() => import('./restore-step.ts'));
}
