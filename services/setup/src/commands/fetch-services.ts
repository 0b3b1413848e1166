// `koi-setup fetch-services DIRECTORY`: writes the cluster's services and their local agents into a directory on this
// machine. It removes nothing there, and asks before it replaces a file.
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import { replaceFile } from '@koi/lib/base/replace-file';
import { printAnswer } from '@koi/lib/terminal/answer';
import { Failure, refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import {
  type Member,
  requireServiceSourceHost,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import type { Executor } from '../hosts/host-work.ts';
import { SSH } from '../hosts/ssh-executor.ts';
import { requireNoParent } from '../own-host/list-services.ts';
import {
  modeOf,
  parentsOf,
  placeOf,
  readTree,
  type ServiceTree,
  type TreeFile,
} from '../own-host/service-tree.ts';

interface FetchOptions extends SurveyOptions {
  readonly yes?: boolean;
}

/** What a fetch does with one file. `withholds`: it may be secret, and stays on the hosts. */
type FetchEffect = 'adds' | 'replaces' | 'withholds' | 'keeps';

/** Runs `koi-setup fetch-services` over ssh: downloads the cluster's services into a local directory. */
export const run: Run<FetchOptions> = (session, [directory = ''], options) =>
  fetchServices(SSH, session, directory, options);

/**
 * Downloads the cluster's services and local agents into the local directory `written`, without secrets. It removes
 * nothing, and asks before it replaces a file.
 */
export async function fetchServices(
  executor: Executor,
  session: CommandRun,
  written: string,
  options: FetchOptions,
): Promise<undefined> {
  const host = requireServiceSourceHost(await survey(session, executor, options));
  const directory = resolve(written);
  requireOtherDirectory(host, directory);
  const tree = await executor.download(host);
  try {
    await writeTree(session, tree, directory, host.name, options);
  } catch (error) {
    if (error instanceof Failure || !('syscall' in Object(error))) throw error;
    throw refused(`cannot fetch into ${written}: ${messageOf(error)}`);
  }
  const step = `${options.dryRun ? 'would fetch' : 'fetched'} the services from ${host.name}`;
  const next = `to copy your changes to all hosts, run \`koi-setup copy-services ${relative('', directory) || '.'}\``;
  printAnswer(session, { step, command: null }, [`${step}: ${next}`], 0);
}

/** Throws if `directory` has the live services of this machine. */
export function requireOtherDirectory({ destination, config }: Member, directory: string): void {
  if (destination !== '' || directory !== config.runner.servicesDirectory) return;
  throw refused(
    `${directory} contains the services that this host is using`,
    'name another directory',
  );
}

/** Writes the services of the host `source` into a local directory, and says what happens to each file. */
export async function writeTree(
  session: CommandRun,
  tree: ServiceTree,
  directory: string,
  source: string,
  { yes, dryRun }: FetchOptions,
): Promise<void> {
  const shown = (path: string) => relative('', placeOf(directory, path));
  const say = (change: FetchEffect, path: string, why = '') =>
    printAnswer(
      session,
      { change, file: placeOf(directory, path) },
      [`${change} ${shown(path)}${why}`],
      0,
    );
  const exists = existsSync(directory);
  if (exists) requireNoParent(directory);
  const own = Object.keys(exists ? await readTree(directory) : {});
  const changes = Object.entries(tree).flatMap(([path, file]) => {
    const change = changeOf(directory, path, file);
    return change === undefined ? [] : { path, file, change };
  });
  const risks = changes
    .filter(({ change }) => change === 'replaces')
    .map(({ path }) => `${shown(path)} differs from the file on ${source}, and would be replaced`);
  if (risks.length > 0 && !yes && !dryRun)
    await confirmByTyping(session, { word: 'replace', needs: 'replacing files', risks });
  if (!dryRun) mkdirSync(directory, { recursive: true });
  for (const { path, file, change } of changes) {
    say(
      change,
      path,
      change === 'withholds' ? ', which may contain secrets, and so stays on the hosts' : '',
    );
    if (!dryRun) await write(placeOf(directory, path), file);
  }
  for (const path of own.filter((one) => ![...parentsOf(one), one].some((at) => at in tree)))
    say('keeps', path, `, which ${source} does not have`);
}

/**
 * Returns what the fetch does with a file, or undefined if the local one is the same. Throws if something else is in
 * its way.
 */
function changeOf(directory: string, path: string, file: TreeFile): FetchEffect | undefined {
  if (file.kind === 'withheld') return 'withholds';
  const lstatOf = (one: string) => lstatSync(placeOf(directory, one), { throwIfNoEntry: false });
  const place = placeOf(directory, path);
  const parent = parentsOf(path)
    .slice(1)
    .find((one) => lstatOf(one)?.isDirectory() === false);
  const found = parent === undefined ? lstatOf(path) : undefined;
  if (parent !== undefined || found?.isDirectory())
    throw refused(
      `${placeOf(directory, parent ?? path)} is in the way of the cluster's ${path}`,
      'move it out of the way, or name another directory',
    );
  if (found === undefined) return 'adds';
  const isSame =
    file.kind === 'link'
      ? found.isSymbolicLink() && readlinkSync(place) === file.target
      : found.isFile() &&
        ((found.mode & 0o100) !== 0) === file.isExecutable &&
        readFileSync(place, 'base64') === file.base64;
  return isSame ? undefined : 'replaces';
}

async function write(place: string, file: TreeFile): Promise<void> {
  if (file.kind === 'withheld') return;
  mkdirSync(dirname(place), { recursive: true });
  if (file.kind === 'link') {
    rmSync(place, { force: true });
    symlinkSync(file.target, place);
    return;
  }
  // A file is no more open than its directory, so the user's umask counts.
  const allowed = statSync(dirname(place)).mode | 0o700;
  await replaceFile(place, Buffer.from(file.base64, 'base64'), { mode: modeOf(file) & allowed });
}
