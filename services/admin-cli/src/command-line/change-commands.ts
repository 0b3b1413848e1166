// Describes the commands that change the cluster, such as `promote` and `stop`.
import { Argument, Option } from 'commander';
import * as change from '../changes/change-goal.ts';
import type { AdminCommand } from './admin-command.ts';

/** The option of commands that concern a master. */
const GROUP = ['--group <group>', 'a group of services (default: services in no group)'] as const;

/** The option of commands that concern a host. */
const ONE_GROUP = ['--group <group>', 'a group of services (default: all services)'] as const;

export function addChanges(program: AdminCommand): void {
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
