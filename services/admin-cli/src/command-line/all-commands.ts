// Describes all commands, in the order of the help. Parser and help come from the commander library, and completion.ts
// reads the same description.
import { VERSION } from '@koi/lib/base/version';
import { Argument, Option } from 'commander';
import * as change from '../changes/change-goal.ts';
import { describeFailure, misused } from '../terminal/command-failure.ts';
import { readNumber } from '../terminal/option-values.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { AdminCommand, ELECTOR_OPTIONS, GENERAL_OPTIONS } from './admin-command.ts';

/** The kinds of names that `completion --names` prints. */
const KINDS = ['runners', 'nodes', 'electors'];

/** The option of commands that concern a master. */
const GROUP = ['--group <group>', 'a group of services (default: services in no group)'] as const;

/** The option of commands that concern a host. */
const ONE_GROUP = ['--group <group>', 'a group of services (default: all services)'] as const;

export function describeProgram(terminal: Terminal): AdminCommand {
  const program = new AdminCommand('koi-admin')
    .description('Shows and controls a koi cluster. Works on every host that reaches an elector.')
    .version(VERSION)
    .addOptions([...GENERAL_OPTIONS, ...ELECTOR_OPTIONS])
    .addHelpText('after', `\n${EPILOGUE}`)
    // All commands inherit the following settings.
    .enablePositionalOptions()
    .exitOverride()
    .configureOutput({
      writeOut: (text) => terminal.out(text),
      writeErr: (text) => terminal.err(text),
      outputError: (text, write) => write(describeUsage(text)),
      getOutHasColors: () => terminal.colour,
      getErrHasColors: () => false,
    });
  addQueries(program);
  addChanges(program);
  addInit(program);
  addPki(program);
  program
    .command('completion')
    .description("print a shell's completion script")
    .addArgument(new Argument('<bash|zsh|fish>').choices(['bash', 'zsh', 'fish']))
    .addOption(new Option('--names <kind>', 'print names instead of the script').choices(KINDS))
    .examples(
      'completion bash > /usr/share/bash-completion/completions/koi-admin',
      'completion zsh > /usr/share/zsh/vendor-completions/_koi-admin',
      'completion fish > /usr/share/fish/vendor_completions.d/koi-admin.fish',
    )
    .asks(() => import('./completion.ts'));
  return program;
}

const EPILOGUE = `Examples:
  $ koi-admin pki init a b c
  $ koi-admin get-cluster
  $ koi-admin why
  $ koi-admin --elector 10.0.0.1:42012 promote b

Without --elector, koi-admin asks this host's own elector, then the configured
electors in their order. Each has a second to connect.

Exit codes: 0 done, 1 refused or failed, 2 wrong command line, 3 no elector
answers or nobody leads, 130 interrupted (a requested change continues).`;

/** Rewords commander's error message. Its suggestion becomes a hint. */
function describeUsage(text: string): string {
  const [complaint = '', suggestion = ''] = text
    .trim()
    .replace(/^error: /, '')
    .replace(/^option '.*?(--[\w-]+) .*?' argument '(.*)' is invalid\. /s, '$1 $2: ')
    .split('\n');
  const hint = suggestion.replace(/^\((.*)\)$/, '$1') || '`koi-admin --help` lists the commands';
  return describeFailure(misused(complaint, hint));
}

/** The commands that only show something. */
function addQueries(program: AdminCommand): void {
  program
    .command('get-cluster')
    .aliases(['status', 'tree'])
    .description('show leader, master, electors, runners and services (aliases: status, tree)')
    .argument('[node]', 'show only this node')
    .option('--check', 'one line and an exit code for monitoring: 0 READY, 1 BLOCKED, 3 UNKNOWN')
    .examples('get-cluster', 'get-cluster --check', 'get-cluster -o json', 'status b')
    .asks(() => import('../commands/get-cluster.ts'));
  program
    .command('get-node <node>')
    .description('show one node: its elector, its runner, its services')
    .examples('get-node b', 'get-node b -o wide')
    .asks(() => import('../commands/get-cluster.ts'));
  program
    .command('local')
    .description("show this host's own daemons, even if the cluster is down")
    .examples('local', 'local -o json')
    .asks(() => import('../commands/local.ts'));
  program
    .command('watch')
    .description('show the cluster live; without a terminal, print a line for each change')
    .examples('watch', 'watch -o json')
    .asks(() => import('../commands/watch.ts'));
  program
    .command('events')
    .description('list decisions and changes, with a summary of each failover')
    .option('--follow', 'wait for new events until Ctrl-C')
    .option('--since <time>', 'only events since 10m ago, 12:03 or "2026-11-23 12:03" (UTC)')
    .option('--after <number>', 'only events with a higher number', readNumber)
    .option('--failovers', 'only summaries of failovers and switchovers')
    .examples('events --since 10m', 'events --follow', 'events --failovers', 'events -o json')
    .asks(() => import('../commands/events.ts'));
  program
    .command('failures')
    .description('list the last failures of services')
    .argument('[runner]', 'only of this runner')
    .examples('failures', 'failures b')
    .asks(() => import('../commands/failures.ts'));
  program
    .command('why')
    .description('explain who is master, who would be next, and what the next failure would cause')
    .argument('[runner]', 'explain only this runner')
    .option('--epoch <number>', 'explain an earlier master by its epoch', readNumber)
    .option(...GROUP)
    .examples('why', 'why b', 'why --epoch 3')
    .asks(() => import('../commands/why.ts'));
  program
    .command('check-config')
    .description('check a configuration file, and show the resulting failover time')
    .argument('[file]', 'the file (default: the current configuration)')
    .examples('check-config', 'check-config ./koi.yaml')
    .asks(() => import('../commands/check-config.ts'));
  program
    .command('agents')
    .description('list the agents for services, or describe one with its settings')
    .argument('[agent]', 'describe only this agent')
    .examples('agents', 'agents systemd-unit', 'agents -o json')
    .runs(() => import('../commands/agents.ts'));
  program
    .command('try <service>')
    .description(
      'test a service of this host: start, promote, demote and stop it, and report errors',
    )
    .option(
      '--only-here',
      'promote it even if koi-runner is stopped: no other host has this service',
    )
    .option('--dry-run', 'only print what koi would do on this host')
    .option('--group <group>', 'the service is in this group')
    .details(`
koi-runner must be in maintenance or stopped on this host. The test interrupts
the service, and restores its state at the end. --dry-run works at any time.`)
    .examples('try web', 'try web --only-here', 'try database --dry-run')
    .runs(() => import('../commands/try.ts'));
}

/** The commands that change the cluster. */
function addChanges(program: AdminCommand): void {
  program
    .command('promote <runner>')
    .description('make a runner master, or say why it cannot be')
    .option('--force', 'even if it has failed within recovery.promotionHold')
    .option('--accept-loss', 'even if it lacks data, which are then lost')
    .option('--yes', 'do not ask before a loss')
    .option(...GROUP)
    .examples('promote b', 'promote b --group web', 'promote b --accept-loss')
    .changes(change.promoting);
  program
    .command('demote')
    .description('demote the master, and elect none until `elect` or `promote` (manual mode)')
    .option(...GROUP)
    .examples('demote')
    .changes(change.demoting);
  program
    .command('elect')
    .description('elect a master again after `demote`')
    .option(...GROUP)
    .examples('elect')
    .changes(change.electing);
  program
    .command('maintenance')
    .description('turn maintenance on or off: while it is on, koi runs no scripts')
    .addArgument(new Argument('<on|off>').choices(['on', 'off']))
    .examples('maintenance on', 'maintenance off')
    .changes(change.turningMaintenance);
  program
    .command('start <runner>')
    .description('start the services of a stopped runner again')
    .option(...ONE_GROUP)
    .examples('start b')
    .changes(change.starting);
  program
    .command('stop <runner>')
    .description("demote and stop a runner's services until `start`")
    .option(...ONE_GROUP)
    .examples('stop b')
    .changes(change.stopping);
  program
    .command('restart')
    .description('restart the services of one host after the other, the master last')
    .argument('[runner...]', 'only these runners (default: all that run)')
    .option(...ONE_GROUP)
    .details(`
For settings and releases that need a restart. Before the master's services are
stopped, another host becomes master.`)
    .examples('restart', 'restart b', 'restart --group web')
    .asks(() => import('../commands/restart-services.ts'));
  program
    .command('recover')
    .description('clear the failures of a runner, or of all, and start failed services again')
    .argument('[runner]', 'the runner (default: all runners)')
    .option(...ONE_GROUP)
    .examples('recover b', 'recover')
    .changes(change.recovering);
  program
    .command('confirm-down <runner>')
    .description('confirm that a lost master is down, so that another is elected at once')
    .option('--yes', 'do not ask for confirmation')
    .option(...GROUP)
    .examples('confirm-down b --yes')
    .changes(change.confirmingDown);
  program
    .command('reconfigure')
    .description("reload the configuration of this host's daemons, of a runner, or of all runners")
    .argument('[runner]', "the runner (default: this host's daemons)")
    .option('--all', 'all runners')
    .addOption(
      new Option('--daemon <daemon>', 'only one of these daemons').choices(['elector', 'runner']),
    )
    .examples('reconfigure', 'reconfigure --daemon elector', 'reconfigure b', 'reconfigure --all')
    .asks(() => import('../commands/reconfigure.ts'));
}

function addInit(program: AdminCommand): void {
  program
    .command('init')
    .description('set up a cluster on hosts that you can reach by ssh')
    .argument(
      '<host...>',
      'a name for ssh, or NAME=ADDRESS; the first host is the preferred leader',
    )
    .option('--package <file>', 'install this .deb, .rpm or .tar.gz first')
    .option('--cluster <name>', 'the name of the cluster (default: koi)')
    .option('--user <name>', 'the ssh user (default: root); others need sudo without a password')
    .option('--dry-run', 'print the commands instead of running them')
    .details(`
Installs koi, makes certificates and koi.yaml, starts the daemons and shows the
cluster. Each step is printed first. After an error, run the command again: it
skips the finished steps.`)
    .examples('init a b c --package koi.deb', 'init a b c --dry-run')
    .runs(() => import('../commands/init.ts'));
}

const DIRECTORY = ['--directory <directory>', 'where the CA is (default: /etc/koi/pki)'] as const;

/** The commands for certificates. None of them needs an elector, because the first one runs before a cluster exists. */
function addPki(program: AdminCommand): void {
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
    .runs(() => import('../commands/pki-init.ts'));
  pki
    .command('issue <name>')
    .description('make a key and a certificate for another host, or for a user')
    .option('--elector', 'a certificate for koi-elector')
    .option('--runner', 'a certificate for koi-runner')
    .option('--admin', 'a certificate for a user of koi-admin')
    .option(...DIRECTORY)
    .details(`
Without a role, names in the elector list of koi.yaml get elector and runner,
all others runner.`)
    .examples('pki issue d', 'pki issue alice --admin', 'pki issue d --elector --runner')
    .runs(() => import('../commands/pki-issue.ts'));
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
    .runs(() => import('../commands/pki-bundle.ts'));
  pki
    .command('show')
    .description('list the CA and all certificates, with their expiry dates')
    .option(...DIRECTORY)
    .examples('pki show', 'pki show -o json')
    .runs(() => import('../commands/pki-show.ts'));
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
    .runs(() => import('../commands/pki-renew.ts'));
}
