// Describes all commands, in the order of the help. Parser and help come from the commander library, and completion.ts
// reads the same description.
import { GENERAL_OPTIONS } from '@koi/lib/terminal/koi-command';
import type { Terminal } from '@koi/lib/terminal/terminal';
import { Argument, Option } from 'commander';
import * as change from '../changes/change-goal.ts';
import { readFingerprint, readNumber, readTimeout } from '../terminal/option-values.ts';
import { AdminCommand, ELECTOR_OPTIONS } from './admin-command.ts';

/** The kinds of names that `completion --names` prints. */
const KINDS = ['runners', 'nodes', 'electors'];

/** The option of commands that concern a master. */
const GROUP = [
  '--group <group>',
  'act on this group of services (default: the services that are not in a group)',
] as const;

/** The option of commands that concern a host. */
const ONE_GROUP = [
  '--group <group>',
  'act only on this group of services (default: all services)',
] as const;

const ONE_KEY = [
  '--key <fingerprint>',
  'act only on the machine whose public key has this SHA-256',
] as const;

const UNGROUPED = ['--ungrouped', 'act only on the services that are not in a group'] as const;

/** Builds koi-admin's command tree, with all commands, options and help texts. It prints to `terminal`. */
export function describeProgram(terminal: Terminal): AdminCommand {
  const program = new AdminCommand('koi-admin')
    .description('Shows and controls a koi cluster. Run it on any host that can reach an elector.')
    .printsTo(terminal)
    .addOptions([...GENERAL_OPTIONS, ...ELECTOR_OPTIONS])
    .addHelpText('after', `\n${EPILOGUE}`);
  addQueries(program);
  addChanges(program);
  addSetup(program);
  program
    .command('completion')
    .description('print a shell completion script')
    .addArgument(new Argument('<bash|zsh|fish>').choices(['bash', 'zsh', 'fish']))
    .addOption(
      new Option('--names <kind>', 'print the names to complete, instead of the script').choices(
        KINDS,
      ),
    )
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

Services are active on one host, the master. A runner is the daemon that runs
the services on a host, and is named after that host. Electors are the daemons
that vote: they elect a leader, which chooses the master.

Without --elector, koi-admin tries this host's elector first, and then the
configured electors in order, allowing each one second to connect. To add or
remove hosts, copy services or create certificates, use koi-setup.

Exit codes: 0 success, 1 refused or failed, 2 invalid command line, 3 no
elector answers or there is no leader, 130 interrupted (a change that was
already requested continues).`;

/** The commands that only show something. */
function addQueries(program: AdminCommand): void {
  program
    .command('get-cluster')
    .aliases(['status', 'tree'])
    .description("show the cluster's hosts, services and current master (aliases: status, tree)")
    .argument('[node]', 'show only this node')
    .option(
      '--check',
      'for monitoring: print one line, and exit with 0 (READY), 1 (BLOCKED or DOWN) or 3 (UNKNOWN)',
    )
    .option('--page', 'with --check, print the full status instead of one line')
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
    .description('show the elector, runner and services of one node')
    .examples('get-node b', 'get-node b -o wide')
    .asks(() => import('../commands/get-cluster.ts'));
  program
    .command('local')
    .description("show the state of this host's daemons, even if the cluster is down")
    .examples('local', 'local -o json')
    .asks(() => import('../commands/local.ts'));
  program
    .command('is-master')
    .description('exit with 0 only if this host is the master (for cron jobs and timers)')
    .option(...GROUP)
    .option('--timeout <duration>', 'how long to wait for koi-runner (default: 5s)', readTimeout)
    .details(`
Any user can run this command. To run a cron job only on the master, put
\`koi-admin is-master &&\` before its command. For a systemd timer, use
\`koi-setup add-service systemd-timer\` instead.

The answer is printed only on a terminal.
Exit codes: 0 master, 1 not master, 255 unknown.`)
    .examples('is-master', 'is-master --group web', 'is-master -o json')
    .runs(() => import('../commands/is-master.ts'));
  program
    .command('watch')
    .description("show the cluster's status live (without a terminal, print one line per change)")
    .examples('watch', 'watch -o json')
    .asks(() => import('../commands/watch.ts'));
  program
    .command('events')
    .description("list the cluster's decisions and state changes, with a summary of each failover")
    .option('--follow', 'keep printing new events until you press Ctrl-C')
    .option(
      '--since <time>',
      'show only events since this time, such as 10m (ago), 12:03 or "2026-11-23 12:03" (UTC)',
    )
    .option('--after <number>', 'show only events after the one with this number', readNumber)
    .option('--failovers', 'show only the summaries of failovers and switchovers')
    .examples('events --since 10m', 'events --follow', 'events --failovers', 'events -o json')
    .asks(() => import('../commands/events.ts'));
  program
    .command('failures')
    .description('list recent service failures')
    .argument('[runner]', 'show only the failures on this runner')
    .examples('failures', 'failures b')
    .asks(() => import('../commands/failures.ts'));
  program
    .command('why')
    .description(
      'explain why a host is the master, which would be next, and what would happen if something failed now',
    )
    .argument('[runner]', 'explain only this runner')
    .option(
      '--epoch <number>',
      'explain how an earlier master was chosen (each new master starts a new epoch)',
      readNumber,
    )
    .option(...GROUP)
    .examples('why', 'why -o wide', 'why b', 'why --epoch 3')
    .asks(() => import('../commands/why.ts'));
  program
    .command('check-config')
    .description('check a configuration file, and show how long a failover would take with it')
    .argument('[file]', 'the file to check (default: the current configuration)')
    .option(
      '--services <directory>',
      'check the services in this directory before you install them',
    )
    .option('--agents <directory>', 'read your own (local) agents from this directory')
    .examples('check-config', 'check-config ./koi.yaml', 'check-config --services ./services')
    .asks(() => import('../commands/check-config.ts'));
  program
    .command('test-notify')
    .description('send a test notification from every voting host, and print the results')
    .examples('test-notify', 'test-notify -o json')
    .asks(() => import('../commands/test-notify.ts'));
  program
    .command('agents')
    .description(
      'list the agents (ready-made scripts for a kind of service), or describe one and its settings',
    )
    .argument('[agent]', 'describe only this agent')
    .examples('agents', 'agents systemd-unit', 'agents -o json')
    .runs(() => import('../commands/agents.ts'));
  program
    .command('try <service>')
    .description('test a service on this host by starting, promoting, demoting and stopping it')
    .option(
      '--only-here',
      'confirm that no other host has this service, so that it can be promoted although koi-runner does not know it',
    )
    .option('--dry-run', 'only print what koi would do on this host')
    .option('--group <group>', 'the group that the service belongs to')
    .details(`
The test interrupts the service, and restores its state afterwards. Turn
maintenance on first, or stop koi-runner on this host. You need neither for
--dry-run, or if you give the path of a service that is not in the services
directory yet.`)
    .examples('try web', 'try ./20-web --only-here', 'try database --dry-run')
    .runs(() => import('../commands/try.ts'));
}

/** The commands that change the cluster. */
function addChanges(program: AdminCommand): void {
  program
    .command('promote')
    .description('make a runner the master, or explain why that is not possible')
    .argument(
      '[runner]',
      'the runner to promote (default with --accept-loss: the one with the most data)',
    )
    .option(
      '--force',
      'promote it even if it failed recently, fails a check, or would be slow to take over',
    )
    .option('--accept-loss', 'promote it even if it is missing data; that data is then lost')
    .option('--yes', 'do not ask for confirmation before losing data')
    .option(...GROUP)
    .details(`
If an application fails on the new master, the role goes back to the old one.
With --force, it stays on the new master, and the switchover also continues if
the old one cannot stop a service. Without a watchdog or a fence hook, that
service may then be active on two hosts.
If you name no runner, --accept-loss discards data only if there is no other
way to elect a master. Exit code 75 means that the leader cannot decide yet, so
try again.`)
    .examples(
      'promote b',
      'promote b --group web',
      'promote b --accept-loss',
      'promote --accept-loss',
    )
    .changes(change.promoteChange, change.promoteBestChange);
  program
    .command('drill')
    .description('prove that a failover would work, by switching over to each standby and back')
    .option('--yes', 'do not ask for confirmation')
    .option(...GROUP)
    .details(`
On each standby in turn, koi waits until all checks pass. Then it returns to the
present master, and prints a report. Each switchover disconnects the clients.
If you interrupt the drill, the host that it has reached stays master.
Exit codes: 0 every standby has passed, 1 one has failed or was not tried.`)
    .examples('drill', 'drill --group web', 'drill --yes -o json')
    .asks(() => import('../commands/drill.ts'));
  program
    .command('demote')
    .description(
      'demote the master, and leave the cluster without one until you run `elect` or `promote` (manual mode)',
    )
    .option(...GROUP)
    .examples('demote')
    .changes(change.demoteChange);
  program
    .command('elect')
    .description('let koi elect a master again after `demote`')
    .option(...GROUP)
    .examples('elect')
    .changes(change.electChange);
  program
    .command('maintenance')
    .description('turn maintenance mode on or off (while it is on, koi runs no service scripts)')
    .addArgument(new Argument('<on|off>').choices(['on', 'off']))
    .examples('maintenance on', 'maintenance off')
    .changes(change.setMaintenanceChange);
  program
    .command('start <runner>')
    .description("start a runner's services again after `stop`")
    .option(...ONE_GROUP)
    .option(...UNGROUPED)
    .examples('start b')
    .changes(change.startChange);
  program
    .command('stop <runner>')
    .description("demote and stop a runner's services, and keep them stopped until you run `start`")
    .option(...ONE_GROUP)
    .option(...UNGROUPED)
    .option('--force', "stop a database's master even in maintenance mode")
    .examples('stop b')
    .changes(change.stopChange);
  program
    .command('restart')
    .description('restart the services one host at a time, ending with the master')
    .argument('[runner...]', 'restart only these runners (default: all that are running)')
    .option(...ONE_GROUP)
    .option('--no-wait', 'return as soon as the leader has accepted the request')
    .option('--cancel', 'cancel the restart that is in progress')
    .details(`
Use this after a change of settings or an update that needs a restart. koi
switches over to another host before it stops the master's services. The leader
carries out the restart, so it continues even if you interrupt this command.`)
    .examples('restart', 'restart b', 'restart --group web', 'restart --cancel')
    .asks(() => import('../commands/restart-services.ts'));
  program
    .command('restart-service <service>')
    .description('restart one service on its current host, while the other services keep running')
    .option(
      '--host <runner>',
      "restart it on this host (default: the master of the service's group)",
    )
    .option('--wait', 'wait until the service is running again or has failed (the default)')
    .option('--no-wait', 'return as soon as the leader has accepted the request')
    .details(`
Use this to start a new version of an application. koi demotes, stops, starts
and promotes only this service. To restart a database, run \`koi-admin restart\`
instead.`)
    .examples('restart-service shop', 'restart-service shop --host b')
    .asks(() => import('../commands/restart-in-place.ts'));
  program
    .command('recover')
    .description('clear recorded failures, and start the failed services again')
    .argument('[runner]', 'the runner to recover (default: all runners)')
    .option(...ONE_GROUP)
    .examples('recover b', 'recover')
    .changes(change.recoverChange);
  program
    .command('confirm-down <runner>')
    .description(
      'confirm that an unreachable master is really down, so that koi elects another immediately',
    )
    .option('--yes', 'do not ask for confirmation')
    .option(...GROUP)
    .examples('confirm-down b --yes')
    .changes(change.confirmDownChange);
  program
    .command('forget <runner>')
    .description('forget a runner that no longer exists, without waiting for timing.forgetAfter')
    .examples('forget d')
    .changes(change.forgetRunnerChange);
  program
    .command('exclude <runner>')
    .description('refuse a host from now on, as koi-setup remove-host does')
    .option(...ONE_KEY, readFingerprint)
    .examples('exclude d')
    .changes(change.excludeChange);
  program
    .command('admit <host>')
    .description('accept an excluded host again, as koi-setup add-host does')
    .option(...ONE_KEY, readFingerprint)
    .examples('admit d')
    .changes(change.admitChange);
  program
    .command('forget-service <service>')
    .description("delete the cluster's records of a service that has been removed from all hosts")
    .examples('forget-service postgresql')
    .changes(change.forgetServiceChange);
  program
    .command('reconfigure')
    .description("reload the configuration of this host's daemons, of a runner, or of all runners")
    .argument('[runner]', "the runner to reload (default: this host's daemons)")
    .option('--all', 'all runners')
    .addOption(
      new Option('--daemon <daemon>', 'reload only this daemon').choices(['elector', 'runner']),
    )
    .examples('reconfigure', 'reconfigure --daemon elector', 'reconfigure b', 'reconfigure --all')
    .asks(() => import('../commands/reconfigure.ts'));
}

/** The commands of koi-setup that koi-admin accepts too, for compatibility, and passes on to it. */
export const FORWARDED_COMMANDS: readonly string[] = ['init', 'pki'];

function addSetup(program: AdminCommand): void {
  for (const name of FORWARDED_COMMANDS) {
    const command = program.command(name).description(`same as \`koi-setup ${name}\``);
    // Their options may precede the name.
    for (const option of ['directory', 'cluster', 'name', 'to', 'package', 'user'])
      command.option(`--${option} <value>`);
  }
}
