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
  'the ssh user, who must be root or have passwordless sudo',
);

/** Collects the values of an option that may be repeated. */
export const repeated = (name: string, earlier: readonly string[] = []) => [...earlier, name];

export const SHORTEN_DELAY = new Option(
  '--shorten-delay <host>',
  'let this delayed replica get a shorter delay or none, and lose its earlier state (repeatable)',
).argParser(repeated);

/** The options that select the cluster and the login. */
export const REACH = [
  new Option(
    '--via <host>',
    'reach the cluster through this host, if this machine is not a member (remembered for later commands)',
  ),
  new Option('--cluster <name>', 'the cluster to use, if koi-setup remembers several'),
  USER,
];

export const DRY_RUN = new Option(
  '--dry-run',
  'run the checks and print the steps, but change nothing',
);

export const TIMEOUT = new Option(
  '--timeout <duration>',
  'how long to wait for a step before giving up (default: 10m)',
).argParser(readLimit);

/** The options of the commands that take steps on the hosts of a cluster. */
export const STEPS = [...REACH, DRY_RUN, TIMEOUT];
