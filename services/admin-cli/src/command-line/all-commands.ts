// Describes all commands, in the order of the help. Parser and help come from the commander library, and completion.ts
// reads the same description.
import { GENERAL_OPTIONS } from '@koi/lib/terminal/koi-command';
import type { Terminal } from '@koi/lib/terminal/terminal';
import { Argument, Option } from 'commander';
import * as change from '../changes/change-goal.ts';
import { readNumber, readTimeout } from '../terminal/option-values.ts';
import { AdminCommand, ELECTOR_OPTIONS } from './admin-command.ts';

/** The kinds of names that `completion --names` prints. */
const KINDS = ['runners', 'nodes', 'electors'];

/** The option of commands that concern a master. */
const GROUP = ['--group <group>', 'a group of services (default: services in no group)'] as const;

/** The option of commands that concern a host. */
const ONE_GROUP = ['--group <group>', 'a group of services (default: all services)'] as const;

/** Builds koi-admin's command tree, with all commands, options and help texts. It prints to `terminal`. */
export function describeProgram(terminal: Terminal): AdminCommand {
  const program = new AdminCommand('koi-admin')
    .description('Shows and controls a koi cluster. Works on every host that reaches an elector.')
    .printsTo(terminal)
    .addOptions([...GENERAL_OPTIONS, ...ELECTOR_OPTIONS])
    .addHelpText('after', `\n${EPILOGUE}`);
  addQueries(program);
  addChanges(program);
  addSetup(program);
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
  $ koi-admin get-cluster
  $ koi-admin why
  $ koi-admin --elector 10.0.0.1:42012 promote b

Without --elector, koi-admin asks this host's own elector, then the configured
electors in their order. Each has a second to connect. koi-setup adds and
removes hosts, copies services and makes certificates.

Exit codes: 0 done, 1 refused or failed, 2 wrong command line, 3 no elector
answers or nobody leads, 130 interrupted (a requested change continues).`;

/** The commands that only show something. */
function addQueries(program: AdminCommand): void {
  program
    .command('get-cluster')
    .aliases(['status', 'tree'])
    .description('show leader, master, electors, runners and services (aliases: status, tree)')
    .argument('[node]', 'show only this node')
    .option(
      '--check',
      'one line and an exit code for monitoring: 0 READY, 1 BLOCKED or DOWN, 3 UNKNOWN',
    )
    .option('--page', 'with --check: the whole page instead of one line')
    .examples(
      'get-cluster',
      'get-cluster -o wide',
      'get-cluster --check',
      'get-cluster -o json',
      'status b',
    )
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
    .command('is-master')
    .description('exit with 0 only if this host is master: for cron jobs and timers')
    .option(...GROUP)
    .option('--timeout <duration>', 'wait so long for koi-runner (default: 5s)', readTimeout)
    .details(`
Every user may ask. Put \`koi-admin is-master &&\` before a cron job's command.
For a timer, use \`koi-setup add-service systemd-timer\` instead. The answer is
printed only on a terminal. Exit codes: 0 yes, 1 no, 255 cannot tell.`)
    .examples('is-master', 'is-master --group web', 'is-master -o json')
    .runs(() => import('../commands/is-master.ts'));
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
    .examples('why', 'why -o wide', 'why b', 'why --epoch 3')
    .asks(() => import('../commands/why.ts'));
  program
    .command('check-config')
    .description('check a configuration file, and show the resulting failover time')
    .argument('[file]', 'the file (default: the current configuration)')
    .option('--services <directory>', 'check these services, which are not live yet')
    .option('--agents <directory>', 'take the local agents from this directory')
    .examples('check-config', 'check-config ./koi.yaml', 'check-config --services ./services')
    .asks(() => import('../commands/check-config.ts'));
  program
    .command('test-notify')
    .description('send a test notification from every host that votes, and print the answers')
    .examples('test-notify', 'test-notify -o json')
    .asks(() => import('../commands/test-notify.ts'));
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
      'promote it even if koi-runner does not have it: no other host has this service',
    )
    .option('--dry-run', 'only print what koi would do on this host')
    .option('--group <group>', 'the service is in this group')
    .details(`
koi-runner must be in maintenance or stopped on this host. The test interrupts
the service, and restores its state at the end. --dry-run works at any time.
So does the path of a service that is not in the services directory yet.`)
    .examples('try web', 'try ./20-web --only-here', 'try database --dry-run')
    .runs(() => import('../commands/try.ts'));
}

/** The commands that change the cluster. */
function addChanges(program: AdminCommand): void {
  program
    .command('promote')
    .description('make a runner master, or say why it cannot be')
    .argument('[runner]', 'the runner (default with --accept-loss: the one with the most data)')
    .option('--force', 'even if it has failed lately, fails a check, or would be slow')
    .option('--accept-loss', 'even if it lacks data, which are then lost')
    .option('--yes', 'do not ask before a loss')
    .option(...GROUP)
    .details(`
Without a runner, --accept-loss loses data only if no master can be elected
otherwise. Exit code 75 means that the leader cannot tell yet: try again.`)
    .examples(
      'promote b',
      'promote b --group web',
      'promote b --accept-loss',
      'promote --accept-loss',
    )
    .changes(change.promoteChange, change.promoteBestChange);
  program
    .command('demote')
    .description('demote the master, and elect none until `elect` or `promote` (manual mode)')
    .option(...GROUP)
    .examples('demote')
    .changes(change.demoteChange);
  program
    .command('elect')
    .description('elect a master again after `demote`')
    .option(...GROUP)
    .examples('elect')
    .changes(change.electChange);
  program
    .command('maintenance')
    .description('turn maintenance on or off: while it is on, koi runs no scripts')
    .addArgument(new Argument('<on|off>').choices(['on', 'off']))
    .examples('maintenance on', 'maintenance off')
    .changes(change.setMaintenanceChange);
  program
    .command('start <runner>')
    .description('start the services of a stopped runner again')
    .option(...ONE_GROUP)
    .examples('start b')
    .changes(change.startChange);
  program
    .command('stop <runner>')
    .description("demote and stop a runner's services until `start`")
    .option(...ONE_GROUP)
    .examples('stop b')
    .changes(change.stopChange);
  program
    .command('restart')
    .description('restart the services of one host after the other, the master last')
    .argument('[runner...]', 'only these runners (default: all that run)')
    .option(...ONE_GROUP)
    .option('--no-wait', 'end as soon as the leader has taken the order')
    .option('--cancel', 'end the restart that runs')
    .details(`
For settings and releases that need a restart. Before the master's services are
stopped, another host becomes master. The leader does the work, so it continues
if this command is interrupted.`)
    .examples('restart', 'restart b', 'restart --group web', 'restart --cancel')
    .asks(() => import('../commands/restart-services.ts'));
  program
    .command('restart-service <service>')
    .description('restart one service in place, while the other services continue')
    .option('--host <runner>', "on this host (default: the master of the service's group)")
    .option('--wait', 'wait until the service runs again, or has failed (the default)')
    .option('--no-wait', 'end as soon as the leader has taken the order')
    .details(`
For a new version of an application. koi demotes, stops, starts and promotes
only this service. For a database, use \`koi-admin restart\`.`)
    .examples('restart-service shop', 'restart-service shop --host b')
    .asks(() => import('../commands/restart-in-place.ts'));
  program
    .command('recover')
    .description('clear the failures of a runner, or of all, and start failed services again')
    .argument('[runner]', 'the runner (default: all runners)')
    .option(...ONE_GROUP)
    .examples('recover b', 'recover')
    .changes(change.recoverChange);
  program
    .command('confirm-down <runner>')
    .description('confirm that a lost master is down, so that another is elected at once')
    .option('--yes', 'do not ask for confirmation')
    .option(...GROUP)
    .examples('confirm-down b --yes')
    .changes(change.confirmDownChange);
  program
    .command('forget <runner>')
    .description('remove a runner that is gone from the list, instead of after timing.forgetAfter')
    .examples('forget d')
    .changes(change.forgetRunnerChange);
  program
    .command('forget-service <service>')
    .description('remove what the cluster has stored for a service that no host has any more')
    .examples('forget-service postgresql')
    .changes(change.forgetServiceChange);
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

/** The commands of koi-setup that koi-admin accepts too, for compatibility, and passes on to it. */
export const FORWARDED_COMMANDS: readonly string[] = ['init', 'pki'];

function addSetup(program: AdminCommand): void {
  for (const name of FORWARDED_COMMANDS) {
    const command = program.command(name).description(`the same as \`koi-setup ${name}\``);
    // Their options may precede the name.
    for (const option of ['directory', 'cluster', 'name', 'to', 'package', 'user'])
      command.option(`--${option} <value>`);
  }
}
