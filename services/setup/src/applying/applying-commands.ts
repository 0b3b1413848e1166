// Describes the commands that keep a cluster in a directory.
import type { KoiCommand } from '@koi/lib/terminal/koi-command';
import { Option } from 'commander';
import { REACH, repeated, SHORTEN_DELAY, TIMEOUT } from '../hosts/setup-options.ts';

const DIRECTORY = 'the directory with cluster.yaml and services';

/** The options from which the plan follows. `diff` and `apply` have the same, so that they show the same plan. */
const PLANNING = [
  new Option(
    '--package <file>',
    'install koi from this .deb, .rpm or .tar.gz file on each host that has another package',
  ),
  new Option(
    '--remove <name>',
    'remove this host or service, which the directory no longer has (repeatable)',
  ).argParser(repeated),
  new Option(
    '--create <name>',
    'create this database or cluster although another one exists (repeatable)',
  ).argParser(repeated),
  SHORTEN_DELAY,
  ...REACH,
];

/** Registers `export`, `diff` and `apply` with the command-line parser. */
export function registerApply(program: KoiCommand): void {
  program
    .command('export')
    .description('describe the running cluster in a directory, for example to keep it in Git')
    .argument('<directory>', 'the directory in which to write cluster.yaml and services')
    .option('--yes', 'replace files without asking')
    .addOptions(REACH)
    .details(`
The command writes no secrets, never deletes files, and asks before it replaces
one that differs.`)
    .examples('export shop', 'export shop --via ops@a')
    .runs(() => import('./export-cluster.ts'));
  program
    .command('diff')
    .description('show how the cluster differs from a directory, and what apply would do')
    .argument('[directory]', DIRECTORY)
    .addOptions(PLANNING)
    .details(`
The command changes nothing.
Exit codes: 0 no difference, 4 the cluster differs, 1 the comparison failed.`)
    .examples('diff shop', 'diff shop --package koi.deb', 'diff shop -o json')
    .runs(() => import('./show-diff.ts'));
  program
    .command('apply')
    .description('create or change the cluster so that it matches a directory, or upgrade koi')
    .argument('[directory]', `${DIRECTORY} (not needed for an upgrade)`)
    .option('--yes', 'do not ask for confirmation')
    .addOptions([...PLANNING, TIMEOUT])
    .details(`
The command shows the same plan as diff, and asks you to confirm. It changes
one host at a time, ends with the master, and stops if the verdict gets worse.
It removes a host or a service only if you name it with --remove.`)
    .examples(
      'apply shop --package koi.deb',
      'apply shop',
      'apply shop --remove c',
      'apply --package koi.deb',
    )
    .runs(() => import('./apply.ts'));
}
