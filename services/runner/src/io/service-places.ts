// Finds the directories of a service group: its services, and koi-runner's state of them.
import { join } from 'node:path';
import { folderOfGroup } from '@koi/lib/base/group-name';
import type { Config } from '@koi/lib/config/config';

/**
 * Returns the services directory, working directory and state directory of a group. `group` is undefined for the
 * services in no group.
 */
export function groupDirectoriesOf({ runner }: Config, group: string | undefined) {
  const { servicesDirectory, workingDirectory, stateDirectory } = runner;
  if (group === undefined) return { servicesDirectory, workingDirectory, stateDirectory };
  const services = join(servicesDirectory, folderOfGroup(group));
  return {
    servicesDirectory: services,
    workingDirectory: services,
    stateDirectory: join(stateDirectory, `group.${group}`),
  };
}
