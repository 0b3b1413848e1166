// Checks the services of the agent `files`, for `koi-admin check-config`. koi-runner accepts these mistakes, since
// files must not keep a database down (R6).

import { join } from 'node:path';
import type { Config } from '@koi/lib/config/config';
import type { ConfigProblem } from '@koi/lib/config/config-error';
import { readConfigText } from '@koi/lib/config/config-file';
import { ConfigSource } from '@koi/lib/config/config-source';
import { objectionToDirectory, objectionToExclude } from '@koi/lib/services/file-directories';
import {
  NEEDS_CERTIFICATES,
  objectionByConfig,
  orderToFiles,
  orderWarning,
  overlap,
} from '@koi/lib/services/files-rules';
import type { FolderEntry } from '@koi/lib/services/service-place';
import { agentNameOf } from '@koi/lib/settings/agent-folders';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { variableOf } from '@koi/lib/settings/setting';

function factsOf({ name, priority, place }: FolderEntry) {
  const { directory = '', settings } = place.kind === 'directory' ? place : {};
  const setting = (key: string) => settings?.variables[variableOf({ name: key })] ?? '';
  const agent = settings === undefined ? '' : agentNameOf(settings);
  const directories = setting('directory').split('\n');
  return { name, priority, agent, setting, directories, file: join(directory, SERVICE_FILE) };
}

/** Returns a warning for each application of one group that does not stop before its files are copied. */
export function filesOrderWarnings(group: readonly FolderEntry[]): readonly string[] {
  const all = group.filter(({ objection }) => objection === undefined).map(factsOf);
  const applications = all.filter(({ agent, setting }) => orderToFiles(agent, setting) === 'after');
  return all
    .filter(({ agent }) => agent === 'files')
    .flatMap((files) => applications.flatMap((one) => orderWarning(files, one) ?? []));
}

/** Returns the errors of the `files` services among those of all groups. */
export async function checkFiles(entries: readonly FolderEntry[], config: Config) {
  const all = entries.map(factsOf).filter(({ agent }) => agent === 'files');
  const problems: ConfigProblem[] = [];
  for (const [index, { file, setting, directories }] of all.entries()) {
    const source = new ConfigSource(await readConfigText(file, { regularFileOnly: true }), file);
    const earlier = all.slice(0, index);
    if (typeof config.tls === 'string')
      problems.push(source.atValue(['agent'], NEEDS_CERTIFICATES));
    const twin = earlier.find((one) => one.setting('port') === setting('port'));
    if (twin !== undefined) {
      const text =
        `the service ${twin.name} also uses port ${setting('port')}: ` +
        'use the `port` setting to give each service its own';
      problems.push(source.atValue([source.has(['port']) ? 'port' : 'agent'], text));
    }
    const judge = (key: string, objectionTo: (value: string, at: number) => string | undefined) =>
      setting(key)
        .split('\n')
        .flatMap((value, at) => {
          const objection = setting(key) && objectionTo(value, at);
          return objection
            ? source.atValue(source.has([key, at]) ? [key, at] : [key], `${value} ${objection}`)
            : [];
        });
    const objectionToPath = (path: string, at: number) => {
      const owner = earlier.find((one) => one.directories.some((other) => overlap(path, other)));
      const shared =
        owner &&
        `overlaps with a directory of the service ${owner.name}: list it in only one of the services`;
      return (
        objectionToDirectory(path, directories.slice(0, at)) ??
        objectionByConfig(path, config) ??
        shared
      );
    };
    problems.push(...judge('directory', objectionToPath), ...judge('exclude', objectionToExclude));
  }
  return problems;
}
