// Finds the services that a hand-back has taken from koi and not yet given to systemd. Only the notes of koi-setup tell
// them from services that were removed for good.
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { objectionToServiceName } from '@koi/lib/base/name-pattern';
import { SERVICES_MAX, servicesIn } from '@koi/lib/services/services-folder';

/** The notes are next to the configuration file, so a runner of another cluster on this host does not see them. */
export async function servicesInHandBack(
  configFile: string,
  servicesDirectory: string,
): Promise<readonly string[]> {
  const directory = join(dirname(configFile), 'handed-back');
  // Most hosts have none, and this costs an idle runner less than an error does.
  if (!existsSync(directory)) return [];
  const open: string[] = [];
  for (const name of await readdir(directory).catch((): string[] => [])) {
    if (objectionToServiceName(name) === '' && (await isOpen(join(directory, name, 'note.json'))))
      open.push(name);
  }
  if (open.length === 0) return [];
  const installed = await servicesIn(servicesDirectory);
  return open.filter((name) => !installed.has(name)).slice(0, SERVICES_MAX);
}

async function isOpen(note: string): Promise<boolean> {
  try {
    return JSON.parse(await readFile(note, 'utf8')).stage === 'noted';
  } catch {
    // `koi-setup status` names a damaged note.
    return false;
  }
}
