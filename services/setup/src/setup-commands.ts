// Describes the commands of koi-setup, in the order of the help.

import { PRESET_NAMES } from '@koi/lib/config/timing-rules';
import { GENERAL_OPTIONS, KoiCommand } from '@koi/lib/terminal/koi-command';
import { runProgram } from '@koi/lib/terminal/run-program';
import { completionScript } from '@koi/lib/terminal/shell-scripts';
import type { Run, Terminal } from '@koi/lib/terminal/terminal';
import { Argument, InvalidArgumentError, Option } from 'commander';
import { registerAddService } from './adding/adding-commands.ts';
import { registerApply } from './applying/applying-commands.ts';
import { registerCopyConfig } from './configuration/configuration-commands.ts';
import { DRY_RUN, REACH, SHORTEN_DELAY, STEPS, USER } from './hosts/setup-options.ts';
import { registerHandBack } from './leaving/leaving-commands.ts';
import { registerRebuildStandby } from './rebuilding/rebuilding-commands.ts';
import { registerRestoreFiles } from './restoring/restoring-commands.ts';

/** Runs koi-setup with these command-line arguments, and returns its exit code. */
export function run(args: readonly string[], terminal: Terminal): Promise<number> {
  return runProgram(describeSetup(terminal), args, terminal, async (...asked) =>
    (await import('./pki/certified-names.ts')).namesFor(...asked),
  );
}

/** Builds koi-setup's command-line parser, with all commands, options and help texts. */
export function describeSetup(terminal: Terminal): KoiCommand {
  const program = new KoiCommand('koi-setup')
    .description('Sets up and changes the hosts of a koi cluster over ssh.')
    .printsTo(terminal)
    .addOptions(GENERAL_OPTIONS)
    .addHelpText('after', `\n${EPILOGUE}`);
  addInit(program);
  registerAddService(program);
  addStatus(program);
  registerApply(program);
  registerCopyConfig(program);
  addHostChanges(program);
  addRoutineCommands(program);
  registerRebuildStandby(program);
  registerRestoreFiles(program);
  addUpgrade(program);
  registerHandBack(program);
  addPki(program);
  addHiddenCommands(program);
  const printScript: Run = async (_session, [shell = '']) =>
    void terminal.out(completionScript(shell, 'koi-setup'));
  program
    .command('completion')
    .description('print a shell completion script')
    .addArgument(new Argument('<bash|zsh|fish>').choices(['bash', 'zsh', 'fish']))
    .examples('completion bash > /usr/share/bash-completion/completions/koi-setup')
    .runs(async () => ({ run: printScript }));
  return program;
}

const EPILOGUE = `Examples:
  $ koi-setup init a b --witness c --package koi.deb
  $ koi-setup add-service postgresql
  $ koi-setup status

Each command runs its checks first, and prints each step before carrying it
out. If a command fails or is interrupted, run it again to continue.

Exit codes: 0 success, 1 refused or failed, 2 invalid command line.
The commands status and diff have further codes.`;

function addStatus(program: KoiCommand): void {
  program
    .command('status')
    .description("show the cluster's status, and whether it is READY for a failover")
    .addOptions(REACH)
    .details(`
Also lists any unfinished koi-setup commands, and how to finish them.
Exit codes: 0 READY, 1 BLOCKED or DOWN, 3 no host answers or there is no
leader.`)
    .examples('status', 'status --via ops@a', 'status -o json')
    .runs(() => import('./commands/show-status.ts'));
}

/** Registers the commands that add and remove hosts. */
function addHostChanges(program: KoiCommand): void {
  program
    .command('add-host')
    .description("add a host, give a host a vote, replace a dead host, or change a host's address")
    .argument('<host>', 'the host, as [USER@]NAME for ssh, NAME=ADDRESS or NAME=ADDRESS:PORT')
    .option('--vote', 'also give the host a vote (default: it votes only if it already does)')
    .option('--vote-only', 'make the host a witness, which votes but runs no services')
    .option(
      '--without <services>',
      'leave out these services (comma-separated); the host then never becomes master',
    )
    .option(
      '--keep-config',
      "keep the host's own configuration files for databases and applications",
    )
    .option('--no-install', "do not install the master's packages")
    .option('--yes', "install the master's packages without asking")
    .option('--package <file>', 'install koi from this .deb, .rpm or .tar.gz file first')
    .addOptions(STEPS)
    .details(`
koi copies to a new host its certificate, koi.yaml, the services with their
password files, and the master's configuration files. It offers to install the
database servers and the packages listed under \`same\` in each service, in the
same versions as on the master. Install any other software yourself first.

If the list of voting hosts changes, the cluster is in maintenance for a few
seconds. The services keep running.`)
    .examples('add-host d --package koi.deb', 'add-host d --vote', 'add-host b=10.0.0.7')
    .runs(() => import('./commands/add-host.ts'));
  program
    .command('add-host-step <request>', { hidden: true })
    .runs(() => import('./joining/joining-step.ts'));
  program
    .command('remove-host <host>')
    .description('remove a host from the cluster, whether it is running or dead')
    .option('--vote-only', "remove only the host's vote, and keep its services running")
    .addOptions(STEPS)
    .details(`
If the host is the master, koi switches over first. If it holds the cluster's
certificate authority (CA), the CA moves to this host. koi deletes the removed
host's keys, but leaves its data in place. The cluster refuses the host until
add-host admits it again.`)
    .examples('remove-host c', 'remove-host d --vote-only')
    .runs(() => import('./commands/remove-host.ts'));
  program
    .command('continue-without <host...>')
    .description('continue with the remaining hosts after a majority has been lost permanently')
    .option('--yes', 'do not ask for confirmation')
    .addOptions(STEPS)
    .details(`
First make sure that the lost hosts are switched off. Otherwise you may end up
with two masters. The command lists the other risks, and asks you to confirm.`)
    .examples('continue-without a b --dry-run', 'continue-without a b')
    .runs(() => import('./commands/continue-without.ts'));
}

/** Registers the commands for routine work on a running cluster. */
function addRoutineCommands(program: KoiCommand): void {
  program
    .command('fetch-services')
    .description("download the cluster's services into a directory on this machine")
    .argument(
      '<directory>',
      'the target, such as services in a git checkout; your own agents are saved next to it',
    )
    .option('--yes', 'replace files without asking')
    .addOptions([...REACH, DRY_RUN])
    .details(`
The command never deletes files, and asks before it replaces one that differs.
Files that may contain secrets are not downloaded.`)
    .examples('fetch-services services', 'fetch-services services --dry-run')
    .runs(() => import('./commands/fetch-services.ts'));
  program
    .command('copy-services')
    .description('copy service definitions to all hosts, ending with the master')
    .argument(
      '[directory]',
      'a directory of services on this machine (default: the services installed on this host)',
    )
    .option(
      '--from <directory>',
      'copy from this directory on this host, or on the host named by --via',
    )
    .option('--delete', 'also remove services that are not in the source directory')
    .option('--yes', 'do not ask for confirmation')
    .addOptions([SHORTEN_DELAY, ...STEPS])
    .details(`
Every host checks the services before any of them takes effect. Services listed
in a host's runner.differs are not changed on that host.`)
    .examples('copy-services services --dry-run', 'copy-services services --delete')
    .runs(() => import('./commands/copy-services.ts'));
  program
    .command('set-times')
    .description("change the cluster's timeouts on all hosts, without stopping the services")
    .argument('<preset>', PRESET_NAMES.join(', '))
    .argument('[setting...]', 'individual values that override the preset, such as demoteGrace=5s')
    .addOptions(STEPS)
    .details(`
The command edits koi.yaml on each host, and restarts koi's daemons in
maintenance mode. The master does not change, but no failover is possible for a
few seconds. Earlier overrides are removed from the files unless you repeat
them.`)
    .examples('set-times virtual --dry-run', 'set-times default demoteGrace=5s')
    .runs(() => import('./commands/set-times.ts'));
  program
    .command('watchdog')
    .description('set up a watchdog on every host that runs services, without stopping them')
    .addOptions([
      new Option(
        '--device <device>',
        'the device to use: softdog, a path such as /dev/watchdog0, or identity:NAME',
      ),
      new Option('--off', 'remove the watchdog').conflicts('device'),
    ])
    .option('--yes', 'do not ask for confirmation')
    .addOptions(STEPS)
    .details(`
A watchdog resets a host that has lost the right to be master (its lease) but
cannot stop its services. On each host, koi chooses an unused device that is
known to fire on time, and falls back to softdog. It then edits koi.yaml and
restarts koi-runner.`)
    .examples('watchdog --dry-run', 'watchdog', 'watchdog --device softdog', 'watchdog --off')
    .runs(() => import('./commands/set-watchdog.ts'));
  program
    .command('notify')
    .description('choose where notifications go, on all hosts, and send a test message')
    .argument(
      '[receiver]',
      "a webhook's URL, the full path of a program, none, or - to read it from the standard input (default: ask)",
    )
    .addOptions(STEPS)
    .details(`
koi keeps a webhook's URL in /etc/koi/webhook, which only root and koi can
read. If you let koi ask for the URL, it does not appear in your shell's history
either. With none, koi stops warning that nobody is notified.`)
    .examples('notify', 'notify /etc/koi/notify', 'notify none')
    .runs(() => import('./commands/set-notify.ts'));
  program
    .command('renew-certificates')
    .description(
      'give all hosts certificates that last a hundred years, and keep the CA on several hosts',
    )
    .addOptions(STEPS)
    .details(`
No daemon or service is restarted, and the certificates of administrators and
readers stay valid. It also works if the certificates have already expired.`)
    .examples('renew-certificates --dry-run', 'renew-certificates')
    .runs(() => import('./commands/renew-certificates.ts'));
  program
    .command('replace-ca')
    .description('replace the CA and every key, to lock out a stolen key or a person who has left')
    .addOptions(STEPS)
    .details(`
No daemon or service is restarted. All hosts must be reachable, so remove a dead
one first. The command ends by testing that each elector refuses a certificate
from the old CA. Administrators and readers are locked out until you give them
new certificates.`)
    .examples('replace-ca --dry-run', 'replace-ca')
    .runs(() => import('./commands/replace-ca.ts'));
  program
    .command('reboot')
    .description('reboot the hosts one at a time, with only one switchover')
    .argument('[host...]', 'reboot only these hosts (default: all)')
    .addOptions(STEPS)
    .details(`
Before each reboot, koi waits until all hosts are ready. If you run the command
on one of the hosts, that host is rebooted as late as possible, and its reboot
ends the command.`)
    .examples('reboot', 'reboot b c', 'reboot --via a')
    .runs(() => import('./commands/reboot.ts'));
  program
    .command('report')
    .description(
      'collect the versions, configuration, events and logs of all hosts in an archive, without secrets',
    )
    .option('--to <file>', 'the .tar.gz file to create (default: koi-report-TIME.tar.gz)')
    .option(
      '--since <time>',
      "include logs since this time, in journalctl's format (default: -24h)",
    )
    .addOptions([...REACH, DRY_RUN])
    .examples('report', 'report --since -3d --to /tmp/report.tar.gz')
    .runs(() => import('./commands/pack-report.ts'));
}

function addUpgrade(program: KoiCommand): void {
  const alone = ['wayBack', 'programs', 'adopt'];
  program
    .command('upgrade-postgresql')
    .description('upgrade PostgreSQL to a new major version on all hosts')
    .argument('<version>', 'the new version, such as 18')
    .option('--service <service>', 'the service to upgrade, if there are several')
    .option(
      '--programs <directory>',
      "the directory with the new version's binaries, if they are not from your distribution",
    )
    .option('--way-back <host>', 'the standby that keeps the old data for a rollback, or "none"')
    .addOptions([
      new Option(
        '--finish',
        'remove the old data, after which you can no longer roll back',
      ).conflicts(alone),
      new Option(
        '--go-back',
        'roll back to the old data, losing everything written since the upgrade',
      ).conflicts([...alone, 'finish']),
      new Option(
        '--adopt <host>',
        'use data that you have already upgraded yourself on this host',
      ).conflicts('wayBack'),
    ])
    .option('--yes', 'do not ask for confirmation')
    .addOptions(STEPS)
    .details(`
Install the new version on all hosts first. The command runs its checks while
the database stays online, shows its plan, and asks you to confirm. Writes then
stop for a few seconds. One standby keeps the old data until you run the
command again with --finish or --go-back.`)
    .examples(
      'upgrade-postgresql 18 --dry-run',
      'upgrade-postgresql 18',
      'upgrade-postgresql 18 --finish',
      'upgrade-postgresql 18 --service shop-db',
    )
    .runs(() => import('./commands/upgrade-postgresql.ts'));
}

/** Registers the hidden commands, which the other commands run on a host to read or change that host's files. */
function addHiddenCommands(program: KoiCommand): void {
  const hidden = (name: string) => program.command(name, { hidden: true });
  const config = () => import('./own-host/config-rewrite.ts');
  const trees = () => import('./own-host/tree-transfer.ts');
  const watchdogs = () => import('./own-host/own-watchdogs.ts');
  const staging = () => import('./own-host/staging.ts');
  const passwords = () => import('./own-host/password-copy.ts');
  hidden('write-electors <elector...>').runs(async () => ({ run: (await config()).writeElectors }));
  hidden('write-without <service...>').runs(async () => ({ run: (await config()).writeWithout }));
  hidden('write-notify <kind>').runs(async () => ({ run: (await config()).writeNotify }));
  hidden('write-settings').runs(async () => ({ run: (await config()).writeSettings }));
  hidden('write-listen <address>').runs(async () => ({ run: (await config()).writeListen }));
  hidden('write-times <preset> [setting...]')
    .option('--check')
    .runs(async () => ({ run: (await config()).writeTimes }));
  hidden('write-watchdog [device]')
    .option('--check')
    .runs(async () => ({ run: (await config()).writeWatchdog }));
  hidden('choose-watchdog [device]').runs(async () => ({ run: (await watchdogs()).choose }));
  hidden('fit-watchdog').runs(async () => ({ run: (await watchdogs()).fit }));
  hidden('try-port <trial>').runs(() => import('./own-host/port-trial.ts'));
  hidden('pack-services [directory]').runs(async () => ({ run: (await trees()).pack }));
  hidden('receive-services <digest>').runs(async () => ({ run: (await trees()).receive }));
  hidden('list-services <directory>').runs(() => import('./own-host/list-services.ts'));
  hidden('list-passwords [directory] [skipped...]').runs(
    () => import('./own-host/password-files.ts'),
  );
  hidden('pack-passwords <file...>').runs(async () => ({ run: (await passwords()).pack }));
  hidden('take-passwords <file...>').runs(async () => ({ run: (await passwords()).take }));
  hidden('list-agents <directory> [skipped...]').runs(() => import('./own-host/list-agents.ts'));
  hidden('stage-agents').runs(async () => ({ run: (await staging()).stageAgents }));
  hidden('take-agents').runs(() => import('./own-host/take-agents.ts'));
  hidden('stage-services [skipped...]').runs(async () => ({
    run: (await staging()).stageServices,
  }));
  hidden('take-services [skipped...]')
    .option('--delete')
    .runs(() => import('./own-host/take-services.ts'));
  hidden('upgrade-step <request>').runs(() => import('./own-host/upgrade-step.ts'));
  const certificates = () => import('./own-host/replace-ca-step.ts');
  hidden('replace-ca-step <request>').runs(certificates);
  hidden('drop-keys').runs(async () => ({ run: (await certificates()).dropKeys }));
  hidden('describe-postgresql').runs(() => import('./own-host/postgresql-service.ts'));
  hidden('collect')
    .option('--since <time>')
    .runs(() => import('./own-host/collect.ts'));
}

function addInit(program: KoiCommand): void {
  program
    .command('init')
    .description('set up a new cluster on hosts that you can reach over ssh')
    .argument(
      '<host...>',
      'the hosts, as [USER@]NAME for ssh or NAME=ADDRESS; the first is the preferred leader',
    )
    .option('--witness <host...>', 'additional hosts that vote but run no services')
    .option('--package <file>', 'install koi from this .deb, .rpm or .tar.gz file first')
    .option('--cluster <name>', 'the name of the cluster (default: koi)')
    .option(
      '--notify <receiver>',
      "where notifications go: a webhook's URL, the full path of a program, or none (default: ask)",
    )
    .addOptions([
      new Option(
        '--times <preset>',
        "the preset for the cluster's timeouts (default: virtual if a host is a virtual machine, otherwise default)",
      ).choices(PRESET_NAMES),
      USER,
      DRY_RUN,
    ])
    .details(`
Installs koi, creates the certificates and koi.yaml, starts the daemons, and
shows the cluster's status. koi-setup remembers the user and the hosts for
later commands. If the command fails, run it again: it skips the steps that are
already done.`)
    .examples('init a b --witness c --package koi.deb', 'init ops@a ops@b ops@c --dry-run')
    .runs(() => import('./commands/init.ts'));
}

const DIRECTORY = [
  '--directory <directory>',
  'the directory of the certificate authority (default: /etc/koi/pki)',
] as const;

function readDays(text: string): number {
  if (/^[1-9]\d{0,5}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('must be a whole number of days, such as 730');
}

/** The commands for certificates. None of them needs an elector, because the first one runs before a cluster exists. */
function addPki(program: KoiCommand): void {
  const pki = program
    .command('pki')
    .description(
      "create and renew certificates (run this on the host that holds the cluster's certificate authority, or CA)",
    )
    .addOptions(GENERAL_OPTIONS)
    .examples('pki init a b c', 'pki bundle b | ssh root@b tar -x -C /etc/koi', 'pki show');
  pki
    .command('init')
    .description("create the cluster's CA, certificates for the first hosts, and koi.yaml")
    .argument(
      '[host...]',
      'the voting hosts, as NAME, NAME=ADDRESS or NAME=ADDRESS:PORT, ' +
        'with the preferred leader first (default: those in koi.yaml)',
    )
    .option('--cluster <name>', 'the name of the cluster (default: koi)')
    .option('--name <name>', "this host's name in the list (default: its host name)")
    .option(...DIRECTORY)
    .details(`
If you give only a NAME, koi resolves it now and writes the address to
koi.yaml. If koi.yaml already exists, koi keeps it, uses the electors that it
lists, and adds a tls section if there is none.`)
    .examples('pki init a b c', 'pki init --cluster shop a=10.0.0.1 b=10.0.0.2 c=10.0.0.3:42013')
    .runs(() => import('./commands/pki-init.ts'));
  pki
    .command('issue <name>')
    .description('create a certificate for another host or for a user')
    .option('--elector', 'issue the certificate for koi-elector')
    .option('--runner', 'issue the certificate for koi-runner')
    .option('--admin', 'issue the certificate for a koi-admin user')
    .option('--reader', 'issue a read-only certificate, for monitoring')
    .option('--days <days>', "how long a user's certificates are valid (default: 365)", readDays)
    .option(...DIRECTORY)
    .details(`
If you give no role, a host in the elector list of koi.yaml gets the elector
and runner roles. Any other name gets only the runner role.`)
    .examples(
      'pki issue d',
      'pki issue alice --admin',
      'pki issue monitor --reader --days 3650',
      'pki issue d --elector --runner',
    )
    .runs(() => import('./commands/pki-issue.ts'));
  pki
    .command('bundle <node>')
    .description(
      'pack the files for one host or user into a tar archive, to be unpacked in /etc/koi',
    )
    .option('--to <file>', 'write to this new file instead of standard output')
    .option('--tls-only', 'leave out koi.yaml, for a host that already has one')
    .option(...DIRECTORY)
    .details(`
Each bundle has a new key and a new certificate, and koi keeps no copy of that
key. Earlier bundles stay valid until they expire, or until you replace the CA.`)
    .examples(
      'pki bundle b | ssh root@b tar -x -C /etc/koi',
      'pki bundle alice --to alice.tar',
      'pki bundle b --tls-only | ssh root@b tar -x -C /etc/koi',
    )
    .runs(() => import('./commands/pki-bundle.ts'));
  pki
    .command('show')
    .description('list the CA and all certificates, with their expiry dates')
    .option(...DIRECTORY)
    .examples('pki show', 'pki show -o json')
    .runs(() => import('./commands/pki-show.ts'));
  pki
    .command('renew')
    .description('renew certificates, or replace the CA in three steps')
    .argument('[node...]', 'the hosts or users whose certificates to renew (default: all)')
    .option('--new-key', 'make renew-certificates give these hosts new keys too')
    .option('--days <days>', "how long these users' certificates are valid from now on", readDays)
    .option('--ca', 'create a second CA, which signs all new certificates')
    .option('--retire', 'stop trusting the old CA')
    .option(...DIRECTORY)
    .details(`
To replace the CA, run \`koi-setup replace-ca\`. Without ssh, or if the CA is
outside the cluster, take these three steps instead. After each, copy new
bundles to all hosts and users. You do not need to restart any daemon.
  1. renew --ca      creates the new CA; both CAs are now trusted
  2. renew           lets the new CA sign the bundles from now on
  3. renew --retire  stops trusting the old CA`)
    .examples('pki renew', 'pki renew b --new-key', 'pki renew --ca', 'pki renew --retire')
    .runs(() => import('./commands/pki-renew.ts'));
}
