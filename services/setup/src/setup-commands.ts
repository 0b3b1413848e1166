// Describes the commands of koi-setup, in the order of the help.

import { PRESET_NAMES } from '@koi/lib/config/timing-rules';
import { GENERAL_OPTIONS, KoiCommand } from '@koi/lib/terminal/koi-command';
import { runProgram } from '@koi/lib/terminal/run-program';
import { completionScript } from '@koi/lib/terminal/shell-scripts';
import type { Run, Terminal } from '@koi/lib/terminal/terminal';
import { Argument, Option } from 'commander';
import { registerAddService } from './adding/adding-commands.ts';
import { registerCopyConfig } from './configuration/configuration-commands.ts';
import { DRY_RUN, REACH, STEPS, USER } from './hosts/setup-options.ts';
import { registerHandBack } from './leaving/leaving-commands.ts';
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
    .description('Sets up and changes the hosts of a koi cluster, over ssh.')
    .printsTo(terminal)
    .addOptions(GENERAL_OPTIONS)
    .addHelpText('after', `\n${EPILOGUE}`);
  addInit(program);
  registerAddService(program);
  addStatus(program);
  registerCopyConfig(program);
  addHostChanges(program);
  addRoutineCommands(program);
  registerRestoreFiles(program);
  addUpgrade(program);
  registerHandBack(program);
  addPki(program);
  addHiddenCommands(program);
  const printScript: Run = async (_session, [shell = '']) =>
    void terminal.out(completionScript(shell, 'koi-setup'));
  program
    .command('completion')
    .description("print a shell's completion script")
    .addArgument(new Argument('<bash|zsh|fish>').choices(['bash', 'zsh', 'fish']))
    .examples('completion bash > /usr/share/bash-completion/completions/koi-setup')
    .runs(async () => ({ run: printScript }));
  return program;
}

const EPILOGUE = `Examples:
  $ koi-setup init a b --witness c --package koi.deb
  $ koi-setup add-service postgresql
  $ koi-setup status

Each command checks first, and prints each step before it takes it. After an
error or an interruption, type the same command again.

Exit codes: 0 done, 1 refused or failed, 2 wrong command line.`;

function addStatus(program: KoiCommand): void {
  program
    .command('status')
    .description('show the cluster, and whether it is READY for a failover')
    .addOptions(REACH)
    .details(`
It also names unfinished commands of koi-setup, and what to type.
Exit codes: 0 READY, 1 BLOCKED or DOWN, 3 no host answers or nobody leads.`)
    .examples('status', 'status --via ops@a', 'status -o json')
    .runs(() => import('./commands/show-status.ts'));
}

/** Registers the commands that add and remove hosts. */
function addHostChanges(program: KoiCommand): void {
  program
    .command('add-host')
    .description('add a host, give one a vote, replace a dead one, or change its address')
    .argument('<host>', '[USER@]NAME for ssh, NAME=ADDRESS or NAME=ADDRESS:PORT')
    .option('--vote', 'it votes, too (default: only if it does already)')
    .option('--vote-only', 'it votes, and runs no services')
    .option('--without <services>', 'it lacks these services (a,b), and never becomes master')
    .option(
      '--keep-config',
      'leave the configuration files of its databases and applications alone',
    )
    .option('--no-install', "do not install the master's packages")
    .option('--yes', "install the master's packages without asking")
    .option('--package <file>', 'install this .deb, .rpm or .tar.gz first')
    .addOptions(STEPS)
    .details(`
A new host gets a certificate, koi.yaml, the services with their password files,
and the master's configuration. The command offers to install the database
servers, and the packages that services name in their key same, in the master's
versions. Install any other programs there first.
While the elector list changes, the cluster is in maintenance for some seconds:
services go on.`)
    .examples('add-host d --package koi.deb', 'add-host d --vote', 'add-host b=10.0.0.7')
    .runs(() => import('./commands/add-host.ts'));
  program
    .command('add-host-step <request>', { hidden: true })
    .runs(() => import('./joining/joining-step.ts'));
  program
    .command('remove-host <host>')
    .description('take a host out of the cluster, alive or dead')
    .option('--vote-only', 'take only its vote: its services go on')
    .addOptions(STEPS)
    .details(`
If it is master, another host takes over first. If it has the CA, that moves to
this host. Its data stay, and its keys are removed.`)
    .examples('remove-host c', 'remove-host d --vote-only')
    .runs(() => import('./commands/remove-host.ts'));
  program
    .command('continue-without <host...>')
    .description('go on with the hosts that are left, after a majority is gone for good')
    .option('--yes', 'do not ask for confirmation')
    .addOptions(STEPS)
    .details(`
Make sure first that these hosts are off: otherwise there may be two masters.
The command says what else you risk, and asks.`)
    .examples('continue-without a b --dry-run', 'continue-without a b')
    .runs(() => import('./commands/continue-without.ts'));
}

/** Registers the commands for routine work on a running cluster. */
function addRoutineCommands(program: KoiCommand): void {
  program
    .command('fetch-services')
    .description("write the cluster's services into a directory on this machine")
    .argument('<directory>', 'such as services in a git checkout; local agents go next to it')
    .option('--yes', 'do not ask before files are replaced')
    .addOptions([...REACH, DRY_RUN])
    .details(`
It removes nothing, and asks before it replaces a file that differs. Files that
may be secret stay on the hosts.`)
    .examples('fetch-services services', 'fetch-services services --dry-run')
    .runs(() => import('./commands/fetch-services.ts'));
  program
    .command('copy-services')
    .description('copy services to all hosts, the master last')
    .argument('[directory]', "services on this machine (default: this host's live ones)")
    .option('--from <directory>', 'copy these of this host, or of the host of --via')
    .option('--delete', 'also remove the services that are not among them')
    .option('--yes', 'do not ask for confirmation')
    .addOptions(STEPS)
    .details(`
Each host checks the services before any of them goes live. Services that
runner.differs names are left alone.`)
    .examples('copy-services services --dry-run', 'copy-services services --delete')
    .runs(() => import('./commands/copy-services.ts'));
  program
    .command('set-times')
    .description('change the protocol times on all hosts, while the services go on')
    .argument('<preset>', PRESET_NAMES.join(', '))
    .argument('[setting...]', 'single times that override it, such as demoteGrace=5s')
    .addOptions(STEPS)
    .details(`
It edits each koi.yaml, and restarts koi's daemons in maintenance: the master
stays, and for some seconds there is no failover. Single times that you do not
name are removed from the files.`)
    .examples('set-times virtual --dry-run', 'set-times default demoteGrace=5s')
    .runs(() => import('./commands/set-times.ts'));
  program
    .command('watchdog')
    .description('set up a watchdog on all hosts with services, while the services go on')
    .addOptions([
      new Option('--device <device>', 'softdog, a path such as /dev/watchdog0, or identity:NAME'),
      new Option('--off', 'remove the watchdog').conflicts('device'),
    ])
    .option('--yes', 'do not ask for confirmation')
    .addOptions(STEPS)
    .details(`
A watchdog resets a host that has lost its lease and cannot take its services
down. Each host gets a free device that koi knows to be punctual, or else
softdog. The command edits each koi.yaml, and restarts each koi-runner.`)
    .examples('watchdog --dry-run', 'watchdog', 'watchdog --device softdog', 'watchdog --off')
    .runs(() => import('./commands/set-watchdog.ts'));
  program
    .command('reboot')
    .description('reboot one host after the other, with a single switchover')
    .argument('[host...]', 'only these hosts (default: all)')
    .addOptions(STEPS)
    .details(`
Before each reboot it waits until all hosts are ready. The host on which you
type the command comes last.`)
    .examples('reboot', 'reboot b c', 'reboot --via a')
    .runs(() => import('./commands/reboot.ts'));
  program
    .command('report')
    .description('pack versions, configuration, timeline and logs of all hosts, without secrets')
    .option('--to <file>', 'write this new .tar.gz file (default: koi-report-TIME.tar.gz)')
    .option('--since <time>', 'logs since then, as for journalctl (default: -24h)')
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
    .option('--programs <directory>', "its programs, if they are not the distribution's")
    .option('--way-back <host>', 'the standby that keeps the old data, or none')
    .addOptions([
      new Option('--finish', 'give up the way back, and remove the old data').conflicts(alone),
      new Option('--go-back', 'return to the old data, and lose newer writes').conflicts([
        ...alone,
        'finish',
      ]),
      new Option('--adopt <host>', 'use data that you have converted there').conflicts('wayBack'),
    ])
    .option('--yes', 'do not ask for confirmation')
    .addOptions(STEPS)
    .details(`
Install the new version on all hosts first. The command checks while clients
work, shows its plan and asks. Then writes stop for some seconds. One standby
keeps the old data until you type the command with --finish or --go-back.`)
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
  hidden('pack-services').runs(async () => ({ run: (await trees()).pack }));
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
  hidden('describe-postgresql').runs(() => import('./own-host/postgresql-service.ts'));
  hidden('collect')
    .option('--since <time>')
    .runs(() => import('./own-host/collect.ts'));
}

function addInit(program: KoiCommand): void {
  program
    .command('init')
    .description('set up a cluster on hosts that you can reach by ssh')
    .argument(
      '<host...>',
      '[USER@]NAME for ssh, or NAME=ADDRESS; the first is the preferred leader',
    )
    .option('--witness <host...>', 'further hosts that vote, and run no services')
    .option('--package <file>', 'install this .deb, .rpm or .tar.gz first')
    .option('--cluster <name>', 'the name of the cluster (default: koi)')
    .addOptions([
      new Option('--times <preset>', 'the protocol times; virtual is for hosts that pause').choices(
        PRESET_NAMES,
      ),
      USER,
      DRY_RUN,
    ])
    .details(`
Installs koi, makes certificates and koi.yaml, starts the daemons and shows the
cluster. It remembers the user and the hosts for later commands. After an error,
run the command again: it skips the finished steps.`)
    .examples('init a b --witness c --package koi.deb', 'init ops@a ops@b ops@c --dry-run')
    .runs(() => import('./commands/init.ts'));
}

const DIRECTORY = ['--directory <directory>', 'where the CA is (default: /etc/koi/pki)'] as const;

/** The commands for certificates. None of them needs an elector, because the first one runs before a cluster exists. */
function addPki(program: KoiCommand): void {
  const pki = program
    .command('pki')
    .description("make and renew the cluster's certificates, on the host that has the CA")
    .addOptions(GENERAL_OPTIONS)
    .examples('pki init a b c', 'pki bundle b | ssh root@b tar -x -C /etc/koi', 'pki show');
  pki
    .command('init')
    .description("make the cluster's CA, the first hosts' certificates, and koi.yaml")
    .argument(
      '[host...]',
      'an elector: NAME, NAME=ADDRESS or NAME=ADDRESS:PORT, preferred leader first (default: those in koi.yaml)',
    )
    .option('--cluster <name>', 'the name of the cluster (default: koi)')
    .option('--name <name>', "this host's name in the list (default: its host name)")
    .option(...DIRECTORY)
    .details(`
A plain NAME is resolved now, and its address is written to koi.yaml.
An existing koi.yaml is kept: its electors are used, and a missing tls section
is added.`)
    .examples('pki init a b c', 'pki init --cluster shop a=10.0.0.1 b=10.0.0.2 c=10.0.0.3:42013')
    .runs(() => import('./commands/pki-init.ts'));
  pki
    .command('issue <name>')
    .description('make a key and a certificate for another host, or for a user')
    .option('--elector', 'a certificate for koi-elector')
    .option('--runner', 'a certificate for koi-runner')
    .option('--admin', 'a certificate for a user of koi-admin')
    .option('--reader', 'a certificate that can only read, for monitoring')
    .option(...DIRECTORY)
    .details(`
Without a role, names in the elector list of koi.yaml get elector and runner,
all others runner.`)
    .examples(
      'pki issue d',
      'pki issue alice --admin',
      'pki issue monitor --reader',
      'pki issue d --elector --runner',
    )
    .runs(() => import('./commands/pki-issue.ts'));
  pki
    .command('bundle <node>')
    .description('pack the files for one host or user into a tar archive, to unpack in /etc/koi')
    .option('--to <file>', 'write to this new file instead of standard output')
    .option('--tls-only', 'leave out koi.yaml, for a host that has its own')
    .option(...DIRECTORY)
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
    .description('make new certificates, or replace the CA in three steps')
    .argument('[node...]', 'the hosts or users (default: all)')
    .option('--new-key', 'make new keys too; the old ones are kept')
    .option('--ca', 'make a second CA, which signs from now on')
    .option('--retire', 'stop trusting the old CA')
    .option(...DIRECTORY)
    .details(`
Replacing the CA takes three steps. After each step, copy the new bundles to all
hosts and users. No daemon needs a restart.
  1. renew --ca      makes the new CA: now both are trusted
  2. renew           makes new certificates, signed by the new CA
  3. renew --retire  ends the trust in the old CA`)
    .examples('pki renew', 'pki renew b --new-key', 'pki renew --ca', 'pki renew --retire')
    .runs(() => import('./commands/pki-renew.ts'));
}
