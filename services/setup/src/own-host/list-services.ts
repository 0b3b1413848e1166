// `koi-setup list-services DIRECTORY`: prints the names of the services in a directory that is to be copied.
import { existsSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { groupOfFolder } from '@koi/lib/base/group-name';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Run } from '@koi/lib/terminal/terminal';
import { serviceEntries } from './service-entries.ts';
import { MANAGED_FILES } from './service-tree.ts';

/**
 * The files by which the directory of one service is recognised. Otherwise its scripts would pass for services that are
 * a single executable.
 */
const SERVICE_MARKERS = [SERVICE_FILE, 'start', 'promote', 'status'];

/** Checks a services directory, and prints the names of its services, one per line. */
export const run: Run = async (session, [written = '']) => {
  for (const name of servicesToCopy(resolve(written))) session.terminal.out(`${name}\n`);
};

/**
 * Returns the names of the services in a directory. Throws unless it is a services directory, and all directories in it
 * are services.
 */
export function servicesToCopy(directory: string): readonly string[] {
  if (!existsSync(directory)) throw refused(`${directory} does not exist`);
  if (!isDirectory(directory)) throw refused(`${directory} is not a directory`);
  const isGroup = groupOfFolder(basename(directory)) !== undefined;
  if (isGroup || SERVICE_MARKERS.some((file) => existsSync(join(directory, file)))) {
    throw refused(
      `${directory} is a single ${isGroup ? 'group' : 'service'}, not a services directory`,
      `name the directory that contains it: ${dirname(directory)}`,
    );
  }
  requireNoParent(directory);
  const entries = serviceEntries(directory);
  for (const { path } of entries) requireService(join(directory, path));
  return entries.map(({ name }) => name);
}

/**
 * Throws if the directory contains a services directory named `services`, instead of being one. `cp -a
 * /etc/koi/services DIRECTORY` nests like that from the second time on, and a checkout may have the same shape.
 */
export function requireNoParent(directory: string): void {
  const inner = join(directory, 'services');
  if (!isDirectory(inner) || isService(inner)) return;
  throw refused(
    `${inner} is a services directory, not a service`,
    'name that directory instead. If it was created by running `cp -a` twice, keep only one of the two copies',
  );
}

function requireService(place: string): void {
  if (!isDirectory(place)) return;
  const nested = join(place, basename(place));
  if (isService(nested))
    throw refused(
      `${nested} is a copy of a service inside that same service`,
      'keep only one of the two copies',
    );
  if (isService(place) || readdirSync(place).every((name) => name === 'disabled')) return;
  throw refused(
    `${place} is not a service: it has neither ${SERVICE_FILE} nor a script such as start`,
    `move it elsewhere, or give it a name that contains a dot, such as ${basename(place)}.d, so that koi ignores it`,
  );
}

function isService(place: string): boolean {
  return isDirectory(place) && readdirSync(place).some((name) => MANAGED_FILES.includes(name));
}

function isDirectory(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory();
}
