// Receives services and local agents from another host, to be checked before they go live.
import { existsSync, lstatSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Config } from '@koi/lib/config/config';
import { localAgentsOf } from '@koi/lib/settings/agent-folders';
import { refused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import type { Run } from '@koi/lib/terminal/terminal';
import { unpackClaimed } from './claimed-directory.ts';
import { serviceEntries } from './service-entries.ts';

/**
 * Returns the staging directory in which copied services wait before they go live: the services directory with `.new`
 * appended.
 */
export function serviceStagingDirectory({ runner }: Config): string {
  return `${runner.servicesDirectory}.new`;
}

/**
 * `stage-services [SKIPPED...]`: unpacks a tar archive of services from standard input next to this host's
 * services directory, where koi-runner does not see them.
 */
export const stageServices: Run = async (session, skipped) => {
  const stage = serviceStagingDirectory(await readConfig(session));
  unpackClaimed(session, stage);
  for (const { name, path } of serviceEntries(stage)) {
    const place = join(stage, path);
    const found = statSync(place, { throwIfNoEntry: false });
    if (skipped.includes(name)) rmSync(place, { recursive: true });
    else if (found === undefined)
      throw refused(`${path} is a link whose target does not exist on this host`);
    // The file `disabled` is meant for one host. A copy would take the services down on all of them.
    else if (found.isDirectory() && !lstatSync(place).isSymbolicLink())
      rmSync(join(place, 'disabled'), { force: true });
  }
};

/**
 * Returns the staging directory in which copied agents wait before they go live: the local agents' directory with
 * `.new` appended.
 */
export function agentStagingDirectory({ runner }: Config): string {
  return `${localAgentsOf(runner.servicesDirectory)}.new`;
}

/**
 * `stage-agents`: unpacks a tar archive of local agents from standard input next to this host's agents directory,
 * where koi-runner does not see them.
 */
export const stageAgents: Run = async (session) => {
  const stage = agentStagingDirectory(await readConfig(session));
  unpackClaimed(session, stage);
  const dangling = readdirSync(stage).find((name) => !existsSync(join(stage, name)));
  if (dangling !== undefined)
    throw refused(`the agent ${dangling} is a link whose target does not exist on this host`);
};
