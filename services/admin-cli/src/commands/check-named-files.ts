// Checks the files and directories that the settings of a service name, for `koi-admin check-config`.
import { stat } from 'node:fs/promises';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import { describeProblem } from '@koi/lib/config/config-error';
import { readConfigText } from '@koi/lib/config/config-file';
import { ConfigSource } from '@koi/lib/config/config-source';
import { ForeignLinkError, GuardedPath } from '@koi/lib/config/guarded-path';
import { readAgent } from '@koi/lib/settings/agent-file';
import { type AgentTraits, isSecretFile, readTraits } from '@koi/lib/settings/agent-traits';
import type { ServiceSettings } from '@koi/lib/settings/service-file';
import { variableOf } from '@koi/lib/settings/setting';

/**
 * Checks the files and directories that the settings in a koi-service.yaml name. Returns the errors, such as a missing
 * path or an empty password file. Problems that do not keep the service from working go to `warn`.
 */
export async function checkNamedFiles(
  file: string,
  { agent, variables }: ServiceSettings,
  warn: (text: string) => void,
) {
  if (agent === '') return [];
  const { settings } = await readAgent(agent);
  const { names, skipped } = await readTraits(agent, settings);
  for (const key of skipped) warn(describeProblem(key));
  const source = new ConfigSource(await readConfigText(file, { regularFileOnly: true }), file);
  const problems = [];
  for (const setting of settings) {
    const path = variables[variableOf(setting)] ?? '';
    const wanted = names[setting.name];
    if (wanted === undefined || path === '') continue;
    if (isSecretFile(setting.name, names)) warnIfReplaceable(path, warn);
    const fault = await faultOf(path, setting.name, wanted, warn).catch((error) => {
      // `warnIfReplaceable` has reported the link already.
      if (error instanceof ForeignLinkError) return undefined;
      if (hasCode(error, 'ENOENT')) return 'does not exist: create it, or correct the path';
      warn(`${path} was not checked: ${messageOf(error)}`);
      return undefined;
    });
    if (fault !== undefined) problems.push(source.atValue([setting.name], `${path} ${fault}`));
  }
  return problems;
}

/** Warns if another user than root can replace a secret file. That matters because root opens the file. */
function warnIfReplaceable(path: string, warn: (text: string) => void): void {
  const remedy = 'move the file to a directory that only root can write to, such as /etc/koi';
  try {
    using place = new GuardedPath(path);
    if (place.shared !== undefined)
      warn(`a user other than root can replace ${path} by writing to ${place.shared}: ${remedy}`);
  } catch (error) {
    if (error instanceof ForeignLinkError) warn(`${error.message}: ${remedy}`);
    // `faultOf` meets the other errors, too, and reports them.
  }
}

/**
 * Returns why the path is not the kind of file or directory that the setting needs, or undefined if it is. Throws if
 * the path cannot be examined.
 */
async function faultOf(
  path: string,
  setting: string,
  wanted: AgentTraits['names'][string],
  warn: (text: string) => void,
) {
  const found = await stat(path);
  if (wanted === 'directory') return found.isDirectory() ? undefined : 'is not a directory';
  if (found.isDirectory()) return 'is a directory, but must be a file';
  if (wanted !== 'password' || !found.isFile()) return undefined;
  if ((found.mode & 0o004) !== 0)
    warn(`any user can read the password in ${path}: run chmod 600 ${path}`);
  using place = new GuardedPath(path);
  const text = place.read().bytes.toString();
  if (text.trim() === '') return 'is empty: write the password into it';
  // Only libpq's passfile has more than one line that counts.
  const isMisplaced = setting === 'password-file' && /^\uFEFF?\r?\n/.test(text);
  return isMisplaced ? 'has an empty first line: put the password on that line' : undefined;
}
