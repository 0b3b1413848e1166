// A command of koi-admin: it may ask an elector, or change the cluster.
import { KoiCommand, type Load } from '@koi/lib/terminal/koi-command';
import type { Run } from '@koi/lib/terminal/terminal';
import { Option } from 'commander';
import type { ClusterChange } from '../changes/change-goal.ts';
import type { ChangeOptions } from '../changes/request-change.ts';
import { readElector, readTimeout } from '../terminal/option-values.ts';

/** The options of every command that asks an elector. */
export const ELECTOR_OPTIONS: readonly Option[] = [
  new Option('--elector <host:port>', 'ask only this elector').argParser(readElector),
  new Option(
    '--timeout <duration>',
    'give up after this long, such as 500ms or 1m (default: 5s for queries, 20s for changes, 10m with --wait)',
  ).argParser(readTimeout),
];

/** The names of the positional arguments that take a host's name. */
const HOST_ARGUMENTS: readonly string[] = ['runner', 'node'];

/** A command of koi-admin. Its definition ends with a call of `runs`, `asks` or `changes`, which sets what it does. */
export class AdminCommand extends KoiCommand {
  declare readonly commands: readonly AdminCommand[];
  override createCommand(name?: string): AdminCommand {
    return new AdminCommand(name);
  }

  /**
   * Makes this a command that asks an elector: adds `ELECTOR_OPTIONS`, and accepts short host names. `load` imports its
   * code.
   */
  asks(load: Load): void {
    const takesHosts = this.registeredArguments.some((one) => HOST_ARGUMENTS.includes(one.name()));
    this.addOptions(ELECTOR_OPTIONS).runs(async () => {
      const { run } = await load();
      return { run: takesHosts ? (await import('./short-names.ts')).withShortNames(run) : run };
    });
  }

  /**
   * Makes this a command that changes the cluster. `describe` returns the change for an argument, such as the name of a
   * runner. `bare` returns the change without an argument; an empty argument, as from an unset shell variable, does not
   * count as none.
   */
  changes(
    describe: (argument: string, options: ChangeOptions) => ClusterChange,
    bare = (options: ChangeOptions) => describe('', options),
  ): void {
    const run: Run<ChangeOptions> = async (session, typed, options) => {
      const { fullNames } = await import('./short-names.ts');
      // These commands resolve a short name first, because the leader would accept it as the name of another host.
      const [argument] = ['forget', 'exclude'].includes(this.name())
        ? await fullNames(session, typed)
        : typed;
      const { requestChange } = await import('../changes/request-change.ts');
      const change = argument === undefined ? bare(options) : describe(argument, options);
      return await requestChange(session, change, options);
    };
    this.option('--wait', 'wait until the change is complete (the default on a terminal)')
      .option('--no-wait', 'return as soon as the cluster has recorded the change')
      .asks(async () => ({ run }));
  }
}
