// Describes the commands that add a service.
import { GROUP_NAME } from '@koi/lib/base/group-name';
import type { KoiCommand } from '@koi/lib/terminal/koi-command';
import { InvalidArgumentError } from 'commander';
import { STEPS } from '../hosts/setup-options.ts';

/** Validates a service name. It must not start like `10-`, which would be read as the priority. */
function readName(text: string): string {
  if (/^\w[\w@-]{0,63}$/.test(text) && !/^\d{1,2}-/.test(text)) return text;
  throw new InvalidArgumentError('must be letters, digits, - and _, without a priority before it');
}

function readGroup(text: string): string {
  if (GROUP_NAME.test(text)) return text;
  throw new InvalidArgumentError('must be letters, digits, - and _');
}

function readPriority(text: string): number {
  if (/^\d{1,2}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('must be a number from 0 to 99');
}

/** Registers `add-service` and its hidden helper command with the command-line parser. */
export function registerAddService(program: KoiCommand): void {
  program
    .command('add-service')
    .description('add a database or another service to all hosts, and wait until it is protected')
    .argument('<agent>', 'such as postgresql: `koi-admin agents` lists them')
    .argument('[setting...]', 'SETTING=VALUE; for a list, repeat the setting')
    .option(
      '--name <name>',
      "the service's name (default: from its agent or its program)",
      readName,
    )
    .option('--group <group>', 'put it into this group, which has its own master', readGroup)
    .option('--priority <number>', 'lower numbers start first (default: usually 50)', readPriority)
    .option('--keep-config', "new standbys keep their own configuration, not the primary's")
    .option(
      '--yes',
      'do not ask before clients are locked out, accounts are discarded or a device is written',
    )
    .addOptions(STEPS)
    .details(`
For a database, it finds the host with the data, installs missing packages, and
makes a password. It checks all hosts before the service starts on any. Then the
server with the data restarts once, and the other hosts copy it.

For a unit or for files, it proposes the packages and the paths in /etc that
must be the same on all hosts. same.packages=NAME and same.paths=PATH add to
these, and same=none declines them.

For drbd, it creates a volume on an empty device of two hosts, and moves the
master's directory onto it while the application is stopped. Run the same
command again to prepare a standby's replaced disk.

Each unit= begins a service of its own, with the settings that follow it.`)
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
