// Reads what all databases have in common: directories, their size, and processes. Only a missing file counts as empty.
import { existsSync, readdirSync, readFileSync, statfsSync } from 'node:fs';
import { dirname } from 'node:path';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import { refused } from '@koi/lib/terminal/command-failure';
import { call } from '../own-host/local-programs.ts';

function unlessMissing<Value>(missing: Value, read: () => Value): Value {
  try {
    return read();
  } catch (error) {
    // A process may end while it is read.
    if (['ENOENT', 'ENOTDIR', 'ESRCH'].some((code) => hasCode(error, code))) return missing;
    throw refused(`koi cannot tell whether this host has data: ${messageOf(error)}`);
  }
}

export function namesIn(directory: string): readonly string[] {
  return unlessMissing([], () => readdirSync(directory).toSorted());
}

export function textOf(file: string): string {
  return unlessMissing('', () => readFileSync(file, 'utf8'));
}

/** `uncopied`: patterns for the files that a copy leaves out, such as logs. */
export function sizesOf(directory: string, uncopied: readonly string[] = []) {
  const options = uncopied.map((pattern) => `--exclude=${pattern}`);
  // It fails if a file is removed meanwhile, and still prints the sum.
  const { out, errors } = call(['du', '-skx', ...options, '--', `${directory}/`]);
  const kibibytes = existsSync(directory) ? Number.parseInt(out, 10) : 0;
  if (Number.isNaN(kibibytes))
    throw refused(
      `koi cannot measure ${directory}: ${errors || 'du has printed nothing'}`,
      `\`du -skx ${directory}/\` must work on this host`,
    );
  let place = directory;
  while (!existsSync(place)) place = dirname(place);
  const { bavail, bsize } = statfsSync(place);
  return { bytes: kibibytes * 1_024, freeBytes: bavail * bsize };
}

/** The first of these programs that runs. */
export function runningAmong(programs: readonly string[]): string | undefined {
  const ids = namesIn('/proc').filter((name) => /^\d+$/.test(name));
  const running = ids.map((id) => textOf(`/proc/${id}/comm`).trim());
  return programs.find((program) => running.includes(program));
}

export function listeningPorts(): readonly number[] {
  const tables = textOf('/proc/net/tcp') + textOf('/proc/net/tcp6');
  const sockets = tables.matchAll(/^\s*\d+: \w+:(\w+) \w+:\w+ 0A /gm);
  return [...new Set([...sockets].map(([, port = '']) => Number.parseInt(port, 16)))];
}
