// `koi-setup take-agents`: moves staged agents into this host's agents directory. Its other agents stay.
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { flushFileSystemsNow } from '@koi/lib/base/files';
import { localAgentsOf } from '@koi/lib/settings/agent-folders';
import { PYTHON_CACHE } from '@koi/lib/settings/local-agent';
import { refused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import type { Run } from '@koi/lib/terminal/terminal';
import { claimDirectory, removeClaimed } from './claimed-directory.ts';
import { differs, keepCopy, merge } from './merge-files.ts';
import { agentStagingDirectory } from './staging.ts';

/** Whether a file is removed if the new agent lacks it. Unlike a service, an agent has the same files on all hosts. */
const isManaged = (name: string) => name !== PYTHON_CACHE;

/**
 * Moves the staged agents into this host's agents directory, and keeps the old files of changed ones in a `.old`
 * directory.
 */
export const run: Run = async (session) => {
  const config = await readConfig(session);
  const [stage, live] = [
    agentStagingDirectory(config),
    localAgentsOf(config.runner.servicesDirectory),
  ];
  if (!existsSync(stage)) throw refused(`${stage} does not exist: nothing was copied`);
  // A power cut after a rename must not leave an empty script.
  flushFileSystemsNow(stage);
  mkdirSync(live, { recursive: true, mode: 0o755 });
  const say = (text: string) => session.terminal.out(`${text}\n`);
  for (const name of readdirSync(stage).toSorted()) {
    const [from, to] = [join(stage, name), join(live, name)];
    if (!differs(from, to, isManaged)) continue;
    const isNew = !existsSync(to);
    if (!isNew) {
      claimDirectory(session, `${live}.old`);
      keepCopy(to, join(`${live}.old`, name));
    }
    merge(from, to, isManaged);
    say(isNew ? `adds ${to}` : `changes ${to}, and keeps the old files in ${live}.old`);
  }
  removeClaimed(stage);
  flushFileSystemsNow(live);
};
