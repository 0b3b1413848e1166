// `koi-setup list-services DIRECTORY`: prints the names of the services in a directory that is to be copied.
import { existsSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { groupOfFolder } from '@koi/lib/base/group-name';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Run } from '@koi/lib/terminal/terminal';
import { serviceEntries } from './service-entries.ts';

/** Each service has one of these files. Its scripts would pass for services that are a single executable. */
const OF_A_SERVICE = [SERVICE_FILE, 'start', 'promote', 'status'];

export const run: Run = async (session, [written = '']) => {
  const directory = resolve(written);
  if (!existsSync(directory)) throw refused(`${directory} does not exist`);
  const isGroup = groupOfFolder(basename(directory)) !== undefined;
  if (isGroup || OF_A_SERVICE.some((file) => existsSync(join(directory, file)))) {
    throw refused(
      `${directory} is one ${isGroup ? 'group' : 'service'}, and not a services directory`,
      `name the directory that contains it: ${dirname(directory)}`,
    );
  }
  for (const { name } of serviceEntries(directory)) session.terminal.out(`${name}\n`);
};
