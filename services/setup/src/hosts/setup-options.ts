// The options that the commands of koi-setup share.
import { readDuration } from '@koi/lib/config/config-duration';
import { InvalidArgumentError, Option } from 'commander';

function readLimit(text: string): number {
  const limit = readDuration(text);
  if (limit === undefined || limit <= 0)
    throw new InvalidArgumentError('must be a duration like 90s or 1h');
  return limit;
}

export const USER = new Option(
  '--user <name>',
  'the ssh user: root, or one with sudo without a password',
);

/** The options that select the cluster and the login. */
export const REACH = [
  new Option('--via <host>', 'a host of the cluster, if this machine is none; it is remembered'),
  new Option('--cluster <name>', 'one of several remembered clusters'),
  USER,
];

export const DRY_RUN = new Option('--dry-run', 'check, and print the steps instead of taking them');

/** The options of the commands that take steps on the hosts of a cluster. */
export const STEPS = [
  ...REACH,
  DRY_RUN,
  new Option('--timeout <duration>', 'give up a wait after this long (default: 10m)').argParser(
    readLimit,
  ),
];
