// Looks at the files and directories that the settings of a service name, for `koi-admin check-config`.
import { readFile, stat } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import { readConfigText } from '@koi/lib/config/config-file';
import { ConfigSource } from '@koi/lib/config/config-source';
import { readAgent } from '@koi/lib/settings/agent-file';
import { type AgentTraits, readTraits } from '@koi/lib/settings/agent-traits';
import type { ServiceSettings } from '@koi/lib/settings/service-file';
import { variableOf } from '@koi/lib/settings/setting';

/** The problems of what a koi-service.yaml names. `warn` gets those that keep the service from nothing. */
export async function checkNamedFiles(
  file: string,
  { agent, variables }: ServiceSettings,
  warn: (text: string) => void,
) {
  if (agent === '') return [];
  const { settings } = await readAgent(dirname(agent), basename(agent));
  const { names } = await readTraits(agent, settings);
  const source = new ConfigSource(await readConfigText(file, { lasting: true }), file);
  const problems = [];
  for (const setting of settings) {
    const path = variables[variableOf(setting)] ?? '';
    const wanted = names[setting.name];
    if (wanted === undefined || path === '') continue;
    const fault = await faultOf(path, wanted, warn).catch((error) => {
      if (hasCode(error, 'ENOENT')) return 'does not exist: create it, or correct the path';
      warn(`${path} was not checked: ${messageOf(error)}`);
      return undefined;
    });
    if (fault !== undefined) problems.push(source.atValue([setting.name], `${path} ${fault}`));
  }
  return problems;
}

async function faultOf(
  path: string,
  wanted: AgentTraits['names'][string],
  warn: (text: string) => void,
) {
  const found = await stat(path);
  if (wanted === 'directory') return found.isDirectory() ? undefined : 'is not a directory';
  if (found.isDirectory()) return 'is a directory, and must be a file';
  if (wanted !== 'password' || !found.isFile()) return undefined;
  if ((found.mode & 0o004) !== 0)
    warn(`every user can read the password in ${path}: chmod 600 ${path}`);
  return (await readFile(path, 'utf8')).trim() === ''
    ? 'is empty: write the password into it'
    : undefined;
}
