// `koi-admin reconfigure`: makes daemons reload their configuration: those of this host, one runner or all runners.
import { type ReloadResponse, ReloadResponseSchema } from '@koi/gen/koi/local/v1/local_service_pb';
import type { Daemon } from '@koi/lib/config/config';
import { misused } from '@koi/lib/terminal/command-failure';
import { type Page, span } from '@koi/lib/terminal/page';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { requestChange } from '../changes/request-change.ts';
import { askDaemons } from '../electors/ask-elector.ts';
import { print } from '../render/print.ts';

/**
 * Makes the named runner, all runners, or by default this host's daemons reload their configuration. Reaches runners
 * through the cluster, and this host's daemons over their sockets.
 */
export const run: Run<{ all?: boolean; daemon?: Daemon }> = async (session, [runner], options) => {
  const { all = false, daemon } = options;
  if (runner === undefined && !all) return await reconfigureHere(session, daemon);
  if (runner !== undefined && all) throw misused('use either a runner or --all, not both');
  if (daemon !== undefined)
    throw misused("--daemon applies only to this host's daemons: leave out the runner and --all");
  return await requestChange(session, {
    call: 'reconfigure',
    request: { runner: runner ?? '' },
    title: `reloading the configuration of ${runner || 'all runners'}: see the result in koi-runner's log`,
  });
};

/** Reloads the configuration of this host's daemons, and prints the changed settings. */
async function reconfigureHere(session: CommandRun, only: Daemon | undefined): Promise<undefined> {
  const answers = askDaemons(session, only, async (client, call) => {
    const { program, configuration } = await client.getLocal({}, call);
    const title = `${program} has reloaded ${configuration}`;
    return { title, response: await client.reload({}, call) };
  });
  for await (const { title, response } of answers) {
    print(session, ReloadResponseSchema, response, reloadPage(title, response), 0);
  }
}

function reloadPage(done: string, { applied, restart }: ReloadResponse): Page {
  return [
    applied.length + restart.length === 0 ? `${done}: nothing has changed` : done,
    applied.length > 0 && `now in effect: ${applied.join(', ')}`,
    restart.length > 0 && span(`needs a restart: ${restart.join(', ')}`, 'warning'),
  ];
}
