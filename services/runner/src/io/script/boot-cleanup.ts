// Removes the files of an earlier boot from the state directory, because none of their processes still runs. An
// administrator may have chosen a directory with files of its own, so a name alone proves nothing.
import { lstatSync, readdirSync, rmdirSync, rmSync, type Stats, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { SentenceLog } from '@koi/lib/log/log-throttle';
import { readBootId } from '@koi/lib/loop/uptime';
import { readText, writeText } from '../process/text-file.ts';
import { isRunName } from './run-directory.ts';
import { isCopyDirectory } from './script-copies.ts';
import { isStatusRequest } from './script-report-files.ts';

/** A larger file is not koi's: its files of one line are far smaller, and so are its lists of processes. */
const BYTES_MAX = 65_536;

/** The files that koi has to write, with the form of their contents. */
const FILES = { boot: /^[\w-]*\n?$/, cgroup: /^(\/.*\n)?$/ };

const OF_DEADMAN =
  /^(lease|watch|watchdog|runner|pid|acting|result|new-lock|(lock|down)\.\d+|job\..+)(\.new)?$/;

/** The files in a report directory without the file `health`, as version 0.1.0 may have left it. */
const REPORT =
  /^\.?(begun|cgroups|data|declined|pending|replication|rest|until|value)(\.\d+|\.new)?$/;

function hasText(path: string, status: Stats, form: RegExp): boolean {
  // After a power cut, a file that was not synced may have zeros.
  return (
    status.isFile() && status.size <= BYTES_MAX && form.test(readText(path).replaceAll('\0', ''))
  );
}

function isReportDirectory(path: string): boolean {
  const names = readdirSync(path);
  if (basename(path) === 'ask') return names.every((name) => isStatusRequest(join(path, name)));
  return names.includes('health') || names.every((name) => REPORT.test(name));
}

/** For each of koi's directories, a test whether koi has made a given entry in it. */
const DIRECTORIES: Readonly<Record<string, (path: string, status: Stats) => boolean>> = {
  copies: (path) => isCopyDirectory(path),
  deadman: (path, status) => !status.isDirectory() && OF_DEADMAN.test(basename(path)),
  fifos: (_, status) => status.isFIFO(),
  groups: (path, status) => hasText(path, status, /^(\d+ \d+\n)*$/),
  output: (_, status) => status.isFIFO(),
  runs: (path, status) => status.isDirectory() && isRunName(basename(path)),
  tell: (path, status) => status.isDirectory() && isReportDirectory(path),
};

/**
 * Removes koi's own entries from a directory, and the directory itself if it is empty then. Returns the paths that
 * stay.
 */
function clear(
  directory: string,
  isOwn: (path: string, status: Stats) => boolean,
): readonly string[] {
  const status = statSync(directory, { throwIfNoEntry: false });
  if (status === undefined) return [];
  if (!status.isDirectory()) return [directory];
  const staying: string[] = [];
  for (const path of readdirSync(directory).map((name) => join(directory, name))) {
    if (isOwn(path, lstatSync(path))) rmSync(path, { recursive: true, force: true });
    else staying.push(path);
  }
  if (staying.length === 0 && lstatSync(directory).isDirectory()) rmdirSync(directory);
  return staying;
}

/**
 * Removes koi's files of an earlier boot from the state directory, once per boot. Files that it does not recognise
 * stay, with a warning. Throws if such a file has a name that koi has to write.
 */
export function removeEarlierBoot(stateDirectory: string, log: Pick<SentenceLog, 'warn'>): void {
  const pathOf = (name: string) => join(stateDirectory, name);
  const boot = readBootId();
  if (readText(pathOf('boot')).trim() === boot) return;
  const remedy = 'move it elsewhere, or give runner.stateDirectory a directory of its own';
  for (const [name, form] of Object.entries(FILES)) {
    const status = lstatSync(pathOf(name), { throwIfNoEntry: false });
    if (status !== undefined && !hasText(pathOf(name), status, form))
      throw new Error(
        `${pathOf(name)} does not look like one of koi's files, but koi needs that name: ${remedy}`,
      );
  }
  rmSync(pathOf('cgroup'), { force: true });
  const staying = Object.entries(DIRECTORIES).flatMap(([name, isOwn]) =>
    clear(pathOf(name), isOwn),
  );
  if (staying.length > 0) {
    const more = staying.length > 20 ? ` and ${staying.length - 20} more` : '';
    const names = `${staying.slice(0, 20).join(', ')}${more}`;
    log.warn(
      `the state directory contains files that koi does not recognise, and has left in place: ${names}`,
    );
  }
  writeText(pathOf('boot'), `${boot}\n`);
}
