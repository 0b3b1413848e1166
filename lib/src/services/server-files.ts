// M17: reads from the configuration files of servers where their data are, and on which port a pooler listens. It
// understands the usual forms, and runs no server. If it misses a path, a copy usually still clashes by its port.
import { readdir, realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { readConfigText } from '../config/config-file.ts';

/** How many files of one configuration are read. Includes may form a circle. */
const FILES_MAX = 32;

/** The groups of a my.cnf that every server reads. */
const SERVER_GROUP = /^\[(mysqld|server|mariadbd?)\]/;

/** The host's files. What is missing or unreadable is empty: the service's own scripts report that. */
export interface Disk {
  /** Returns a path without symbolic links, as far as it exists. */
  realPath(path: string): Promise<string>;
  text(file: string): Promise<string>;
  names(directory: string): Promise<readonly string[]>;
}

export const DISK: Disk = {
  realPath: (path) =>
    realpath(path).catch(async () =>
      dirname(path) === path ? path : join(await DISK.realPath(dirname(path)), basename(path)),
    ),
  text: (file) => readConfigText(file, { regularFileOnly: true }).catch(() => ''),
  names: (directory) => readdir(directory).catch(() => []),
};

/** Takes the place of a disk that hangs. */
export const NO_DISK: Disk = {
  realPath: async (path) => resolve(path),
  text: async () => '',
  names: async () => [],
};

/** Returns the last value of a key in lines like `key = 'value'` or `key value`. Empty if there is none. */
export function valueIn(text: string, key: string): string {
  const line = String.raw`^[ \t]*${key}(?:[ \t]*=[ \t]*|[ \t]+)(?:'(.*?)'|"(.*?)"|([^\s#;]+))`;
  const [, ...forms] = [...text.matchAll(new RegExp(line, 'gim'))].at(-1) ?? [];
  return forms.find(Boolean) ?? '';
}

/** Returns the lines for the server in a my.cnf and in the files that it includes. */
export async function serverOptionsIn(file: string, disk: Disk, seen = new Set<string>()) {
  if (seen.has(file) || seen.size >= FILES_MAX) return '';
  seen.add(file);
  const lines: string[] = [];
  let isForServer = false;
  for (const line of (await disk.text(file)).split('\n').map((one) => one.trim())) {
    const [, isDirectory, path] = /^!include(dir)?\s+(.+)/.exec(line) ?? [];
    if (path !== undefined) {
      const names = isDirectory
        ? (await disk.names(path)).filter((one) => one.endsWith('.cnf'))
        : [''];
      for (const name of names.toSorted())
        lines.push(await serverOptionsIn(join(path, name), disk, seen));
    } else if (line.startsWith('[')) isForServer = SERVER_GROUP.test(line);
    else if (isForServer) lines.push(line);
  }
  return lines.join('\n');
}
