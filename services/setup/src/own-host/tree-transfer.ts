// Sends this host's services to a workstation, and receives those of a user's directory.
import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Config } from '@koi/lib/config/config';
import { misused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import type { Run } from '@koi/lib/terminal/terminal';
import { modeOf, parentsOf, parseTree, placeOf, readTree } from './service-tree.ts';

/** `pack-services [DIRECTORY]`: prints the services and their local agents as one line of JSON, without secrets. */
export const pack: Run = async (session, [named]) => {
  const directory = named ?? (await readConfig(session)).runner.servicesDirectory;
  const tree = existsSync(directory) ? await readTree(directory, true) : {};
  // The process ends after this command, and would lose what a pipe has not taken yet.
  await new Promise((resolve) => process.stdout.write(`${JSON.stringify(tree)}\n`, resolve));
};

/**
 * Returns the directory on a host that receives uploaded services with this digest. Other contents get another
 * directory, so a colleague's dry run cannot replace the files of a running copy.
 */
export function uploadDirectory({ runner }: Config, digest: string): string {
  return `${runner.servicesDirectory}.upload-${digest.slice(0, 12)}`;
}

/**
 * `receive-services DIGEST`: writes the services of a user's directory from standard input next to this host's
 * own. From there they are copied like any others.
 */
export const receive: Run = async (session, [digest = '']) => {
  if (!/^[\da-f]{64}$/.test(digest)) throw misused(`${digest} is not a valid digest`);
  const config = await readConfig(session);
  const tree = parseTree(await text(process.stdin));
  const upload = uploadDirectory(config, digest);
  const live = (path: string) => placeOf(config.runner.servicesDirectory, path);
  rmSync(upload, { recursive: true, force: true });
  mkdirSync(upload, { mode: 0o700 });
  for (const [path, file] of Object.entries(tree)) {
    for (const parent of parentsOf(path).filter((one) => !existsSync(join(upload, one)))) {
      mkdirSync(join(upload, parent));
      setRights(join(upload, parent), 0o755, live(parent));
    }
    const place = join(upload, path);
    if (file.kind === 'link') symlinkSync(file.target, place);
    if (file.kind !== 'file') continue;
    writeFileSync(place, file.base64, { encoding: 'base64', flag: 'wx' });
    setRights(place, modeOf(file), live(path));
  }
  // A copy that removes the last service has no files.
  mkdirSync(join(upload, 'services'), { recursive: true, mode: 0o755 });
};

/**
 * Sets the mode of an uploaded file. git stores neither owners nor read permissions, so a file that the host already
 * has at `live` keeps both.
 */
function setRights(place: string, mode: number, live: string): void {
  const isDirectory = lstatSync(place).isDirectory();
  const found = existsSync(live) ? lstatSync(live) : undefined;
  if (found === undefined || !(isDirectory ? found.isDirectory() : found.isFile())) {
    chmodSync(place, mode);
    return;
  }
  const readers = found.mode & 0o644;
  chmodSync(
    place,
    mode & 0o100 ? readers | ((readers & 0o444) >> 2) | (found.mode & 0o111) : readers,
  );
  chownSync(place, found.uid, found.gid);
}
