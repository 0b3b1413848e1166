// `koi-setup take-services [--delete] [SKIPPED...]`: moves staged services into this host's services directory.
import { existsSync, mkdirSync, readdirSync, renameSync, rmdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { flushFileSystemsNow } from '@koi/lib/base/files';
import { refused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import type { Run } from '@koi/lib/terminal/terminal';
import { claimDirectory, removeClaimed } from './claimed-directory.ts';
import { differs, keepCopy, merge } from './merge-files.ts';
import { serviceEntries } from './service-entries.ts';
import { MANAGED_FILES } from './service-tree.ts';
import { serviceStagingDirectory } from './staging.ts';

/** Whether a file is removed if the new service lacks it. */
const isManaged = (name: string) => MANAGED_FILES.includes(name);

/**
 * Moves the staged services into this host's services directory. With --delete it removes the other services, except
 * the skipped ones. The old files of changed and removed services are kept in a `.old` directory.
 */
export const run: Run<{ delete?: boolean }> = async (session, skipped, options) => {
  const config = await readConfig(session);
  const [stage, live] = [serviceStagingDirectory(config), config.runner.servicesDirectory];
  if (!existsSync(stage)) throw refused(`${stage} does not exist: nothing was copied`);
  // A power cut after a rename must not leave an empty script.
  flushFileSystemsNow(stage);
  mkdirSync(live, { recursive: true });
  const say = (text: string) => session.terminal.out(`${text}\n`);
  const [staged, present] = [serviceEntries(stage), serviceEntries(live)];
  const keep = (path: string) => {
    claimDirectory(session, `${live}.old`);
    keepCopy(join(live, path), join(`${live}.old`, path));
  };
  for (const { name, path } of staged) {
    const before = present.find((one) => one.name === name)?.path;
    if (before === path && !differs(join(stage, path), join(live, path), isManaged)) continue;
    if (before !== undefined) keep(before);
    mkdirSync(dirname(join(live, path)), { recursive: true });
    if (before !== undefined && before !== path) renameSync(join(live, before), join(live, path));
    merge(join(stage, path), join(live, path), isManaged);
    say(
      before === undefined
        ? `adds ${path}`
        : `changes ${path}, and keeps the old files in ${live}.old`,
    );
  }
  for (const { name, path } of present) {
    if (skipped.includes(name) || staged.some((one) => one.name === name)) continue;
    if (!options.delete) {
      say(`keeps ${path}, which is not in the source directory: use --delete to remove it`);
      continue;
    }
    keep(path);
    // With the rename it is gone at once, and not file by file.
    renameSync(join(live, path), join(stage, `.${name}`));
    say(`removes ${path}, and keeps its files in ${live}.old`);
  }
  // A group without services would still need a master.
  const groups = new Set(present.map(({ path }) => dirname(path)).filter((group) => group !== '.'));
  for (const group of groups)
    if (readdirSync(join(live, group)).length === 0) rmdirSync(join(live, group));
  removeClaimed(stage);
  flushFileSystemsNow(live);
};
