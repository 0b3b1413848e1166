// Describes the commands that add a service.
import { GROUP_NAME } from '@koi/lib/base/group-name';
import type { KoiCommand } from '@koi/lib/terminal/koi-command';
import { InvalidArgumentError } from 'commander';
import { STEPS } from '../hosts/setup-options.ts';

/** Validates a service name. It must not start like `10-`, which would be read as the priority. */
function readName(text: string): string {
  if (/^\w[\w@-]{0,63}$/.test(text) && !/^\d{1,2}-/.test(text)) return text;
  throw new InvalidArgumentError(
    'may contain only letters, digits, - and _, and must not start with a priority such as 10-',
  );
}

function readGroup(text: string): string {
  if (GROUP_NAME.test(text)) return text;
  throw new InvalidArgumentError('may contain only letters, digits, - and _');
}

function readPriority(text: string): number {
  if (/^\d{1,2}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('must be a number from 0 to 99');
}

/** Registers `add-service` and its hidden helper command with the command-line parser. */
export function registerAddService(program: KoiCommand): void {
  program
    .command('add-service')
    .description('add a database or another service to all hosts, and wait until it can fail over')
    .argument(
      '<agent>',
      'the kind of service, such as postgresql (run `koi-admin agents` for a list)',
    )
    .argument(
      '[setting...]',
      "the agent's settings, as SETTING=VALUE; repeat a setting to give a list",
    )
    .option(
      '--name <name>',
      'the name of the service (default: derived from its agent or program)',
      readName,
    )
    .option('--group <group>', 'put the service in this group, which has its own master', readGroup)
    .option(
      '--priority <number>',
      'the start order: lower numbers start first (default: usually 50)',
      readPriority,
    )
    .option(
      '--keep-config',
      "let new standbys keep their own configuration instead of copying the primary's",
    )
    .option(
      '--yes',
      'do not ask before locking out clients, discarding accounts or overwriting a device',
    )
    .addOptions(STEPS)
    .details(`
The command never moves existing services. The first service of a group makes
the host on which it runs the master, and later ones start on that master.

For a database, koi finds the host that has the data, installs missing
packages, and generates a password. It checks every host before it starts the
service anywhere. The server with the data then restarts once, and the other
hosts copy its data.

For a systemd unit or for files, koi proposes a list of packages and paths in
/etc that must be the same on all hosts. Add to the list with
same.packages=NAME and same.paths=PATH, or decline it with same=none.

For drbd, koi creates a mirrored volume on an empty device on each of two
hosts. It stops the application while it moves the master's directory onto the
volume. After replacing a standby's disk, run the same command again to prepare
it.

Each unit= creates a separate service, and the settings that follow it apply to
that service.`)
    .examples(
      'add-service postgresql --dry-run',
      'add-service postgresql synchronous=strict',
      'add-service virtual-ip address=192.0.2.10/32',
      'add-service systemd-unit unit=nginx',
      'add-service systemd-unit unit=php8.4-fpm unit=apache2',
      'add-service systemd-timer unit=certbot',
      'add-service drbd device=/dev/vg0/app directory=/var/lib/app',
    )
    .runs(() => import('./add-service.ts'));
  program
    .command('add-service-step <request>', { hidden: true })
    .runs(() => import('./add-service-step.ts'));
  program
    .command('volume-step <request>', { hidden: true })
    .runs(() => import('../volumes/volume-step.ts'));
}
