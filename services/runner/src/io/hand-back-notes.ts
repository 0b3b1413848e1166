// Finds the services that a hand-back has taken from koi and not yet given to systemd. Only the notes of koi-setup tell
// them from services that were removed for good.
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { objectionToServiceName } from '@koi/lib/base/name-pattern';
import { SERVICES_MAX, servicesIn } from '@koi/lib/services/services-folder';

/**
 * Returns the names of the services that an unfinished hand-back has removed from koi, and whose primary this host will
 * run under systemd. Standbys are left out, since no client waits for them. The notes are next to the configuration
 * file, so a runner of another cluster on this host does not see them.
 */
export async function servicesInHandBack(
  config: { readonly file: string; readonly name: string },
  servicesDirectory: string,
): Promise<readonly string[]> {
  const directory = join(dirname(config.file), 'handed-back');
  // Most hosts have none, and this costs an idle runner less than an error does.
  if (!existsSync(directory)) return [];
  const open: string[] = [];
  for (const name of await readdir(directory).catch((): string[] => [])) {
    const note = join(directory, name, 'note.json');
    if (objectionToServiceName(name) === '' && (await isOpenFor(config.name, note)))
      open.push(name);
  }
  if (open.length === 0) return [];
  const installed = await servicesIn(servicesDirectory);
  return open.filter((name) => !installed.has(name)).slice(0, SERVICES_MAX);
}

/** Whether the file `note` describes an unfinished hand-back with this host as primary. */
async function isOpenFor(primary: string, note: string): Promise<boolean> {
  try {
    const { stage, handover } = JSON.parse(await readFile(note, 'utf8'));
    return stage === 'noted' && handover.primary === primary;
  } catch {
    // `koi-setup status` names a damaged note.
    return false;
  }
}
