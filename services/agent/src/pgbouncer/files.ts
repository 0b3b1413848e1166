// Reads the user's pgbouncer.ini with the files that it names, and keeps the last good version until the host boots.
import { hash } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { userInfo } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import { replaceRunFile } from '@koi/lib/base/replace-file';
import * as v from 'valibot';
import type { BootFiles } from '../io/boot-files.ts';
import { mayAccess, namesIn, textOf } from '../io/owned-files.ts';
import { usersIn } from './core/differences.ts';
import { type IniLine, PoolerIni, statementsIn } from './core/ini.ts';
import { bytesOfLine, linesInBytes } from './ini-bytes.ts';

/** The agent's state files for PgBouncer, which a boot removes. */
export type PoolerRun = BootFiles<
  /** Exists from `start` to `stop`. */
  | 'wanted'
  /** The last good lines, and those with which the process was started. */
  | 'accepted'
  | 'started'
  /** The stamp of the files that are in force. */
  | 'stamp'
  /** PgBouncer's warnings about the parts of these files that it skips. */
  | 'skipped'
  | 'copies'
  | 'pgbouncer.ini'
  | 'trial.ini'
  /** PgBouncer's process ID. agents/pgbouncer/call reads it, too. */
  | 'server'
  /** The host to which clients are sent, and the epoch in which it was master then. */
  | 'target'
  | 'epoch'
  /** The process that ends the present pause. */
  | 'paused'
  /** The databases that hold their clients after a KILL. */
  | 'killed'
>;

/** The deepest nesting of includes, as in PgBouncer. */
const INCLUDES_MAX = 10;

const Lines = v.array(v.object({ place: v.string(), text: v.string() }));

export interface UserFiles {
  readonly ini: PoolerIni;
  /** Changes with the lines, and with the files of passwords, rules and certificates that they name. */
  readonly stamp: string;
  /** Why one of these files cannot be used. */
  readonly failure: string | undefined;
}

/**
 * Reads the statements of an ini file, each with its FILE:LINE, and expands `%include` recursively. `pathOf` resolves
 * an included path. Throws if a file is unreadable, or the includes are nested too deeply.
 */
export function linesOf(
  file: string,
  pathOf: (included: string, place: string) => string,
  depth = 0,
): readonly IniLine[] {
  return linesInBytes(readFileSync(file))
    .flatMap((written, index) =>
      statementsIn(written).map((text) => ({ place: `${file}:${index + 1}`, text })),
    )
    .flatMap((line) => {
      const included = /^%include[ \t]+(.*)/s.exec(line.text)?.[1];
      if (included === undefined) return line;
      if (depth >= INCLUDES_MAX)
        throw new Error(`${line.place}: the files include each other: remove this line`);
      const path = pathOf(included, line.place);
      requireReadable(path, `${line.place}: `);
      return linesOf(path, pathOf, depth + 1);
    });
}

function requireReadable(file: string, prefix: string): void {
  if (mayAccess(file, 'read') && !statSync(file).isDirectory()) return;
  throw new Error(
    `${prefix}${userInfo().username} cannot read ${file}: check its name, owner and permissions`,
  );
}

/**
 * Reads the user's pgbouncer.ini with its includes, and checks that the files that it names are readable. The result
 * has a stamp for detecting changes. An error is returned in `failure`, with an empty configuration.
 */
export function readUserFiles(file: string): UserFiles {
  try {
    requireReadable(file, '');
    // Relative paths start at the directory of the main file, in which PgBouncer runs.
    const ini = new PoolerIni(linesOf(file, (included) => resolve(dirname(file), included)));
    const named = [...ini.settings].filter(([key, value]) => key.endsWith('_file') && value !== '');
    const times = named.map(([key, value]) => {
      const path = resolve(dirname(file), value);
      requireReadable(path, `${file}: ${key}: `);
      return statSync(path).ctimeMs;
    });
    return { ini, stamp: JSON.stringify([ini.lines, times]), failure: undefined };
  } catch (error) {
    return { ini: new PoolerIni([]), stamp: messageOf(error), failure: messageOf(error) };
  }
}

/** Replaces the file `name` in the agent's run directory with these lines, in their original encoding. */
export function writeIni(
  run: PoolerRun,
  name: 'pgbouncer.ini' | 'trial.ini',
  lines: readonly IniLine[],
): void {
  replaceRunFile(
    run.pathOf(name),
    Buffer.concat(lines.map(({ text }) => bytesOfLine(`${text}\n`))),
  );
}

/**
 * Reads a configuration that the agent has saved: the last `accepted` one, or the one with which PgBouncer was
 * `started`. It is empty if none is saved.
 */
export function storedIni(run: PoolerRun, name: 'accepted' | 'started'): PoolerIni {
  return new PoolerIni(v.parse(Lines, JSON.parse(run.read(name) || '[]')));
}

/**
 * The settings whose files koi copies. Files of access rules are left out: a copy would not find the lists of names
 * that it includes.
 */
const COPIED = /^(auth|(client|server)_tls_\w+)_file$/;

/**
 * Copies the files of passwords and certificates into the run directory, since each switchover reloads them. Returns
 * the configuration with the paths of the copies. Relative paths start at `directory`.
 */
export function withCopies(ini: PoolerIni, directory: string, run: PoolerRun): PoolerIni {
  mkdirSync(run.pathOf('copies'), { recursive: true });
  return ini.withValues((key, value) => {
    // A later heading may have reset the setting, and then nobody has checked the file.
    if (!COPIED.test(key) || value === '' || value !== ini.settings.get(key)) return value;
    const content = readFileSync(resolve(directory, value));
    const copy = join(run.pathOf('copies'), `${key}.${hash('sha256', content)}`);
    replaceRunFile(copy, content);
    return copy;
  });
}

/**
 * Returns the user names in the configuration's auth_file, or none if it has no such file. `ini` must name koi's copy
 * of that file.
 */
export function readUsers(ini: PoolerIni): readonly string[] {
  return usersIn(textOf(ini.settings.get('auth_file') ?? '') ?? '');
}

/** Deletes the copies of password and certificate files (see `withCopies`) that `ini` no longer names. */
export function removeOtherCopies(ini: PoolerIni, run: PoolerRun): void {
  const copies = namesIn(run.pathOf('copies')).map((name) => join(run.pathOf('copies'), name));
  for (const copy of ini.unnamed(copies)) rmSync(copy);
}
