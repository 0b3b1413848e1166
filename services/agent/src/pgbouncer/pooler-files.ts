// Reads the user's pgbouncer.ini, lets PgBouncer judge it, and keeps the last good version until the host boots.
import { readFileSync, statSync } from 'node:fs';
import { userInfo } from 'node:os';
import { dirname, resolve } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import * as v from 'valibot';
import { type IniLine, PoolerIni } from '../core/pgbouncer/pooler-ini.ts';
import type { BootFiles } from '../io/boot-files.ts';
import { mayAccess } from '../io/owned-files.ts';
import { runProgram } from '../io/programs.ts';

export type PoolerRun = BootFiles<
  /** Exists from `start` to `stop`. */
  | 'wanted'
  /** The last good lines, and those with which the process was started. */
  | 'accepted'
  | 'started'
  /** The stamp of the files that are in force. */
  | 'stamp'
  | 'pgbouncer.ini'
  | 'trial.ini'
  /** The number of the process. agents/pgbouncer/call reads it, too. */
  | 'server'
  | 'target'
  /** The process that ends the present pause. */
  | 'paused'
  /** The databases that hold their clients after a KILL. */
  | 'killed'
>;

/** As in PgBouncer. */
const INCLUDES_MAX = 10;

/** PgBouncer has no option that only checks a file. If it complains first about this last line, the others are good. */
const LAST_LINE = { place: '', text: '?' };

const Lines = v.array(v.object({ place: v.string(), text: v.string() }));

export interface UserFiles {
  readonly ini: PoolerIni;
  /** Changes with the lines, and with the files of passwords, rules and certificates that they name. */
  readonly stamp: string;
  /** Why one of these files cannot be used. */
  readonly failure: string | undefined;
}

/** Relative paths start at the directory of the main file, in which PgBouncer runs. */
function linesOf(file: string, directory: string, depth = 0): readonly IniLine[] {
  return readFileSync(file, 'utf8')
    .split('\n')
    .flatMap((written, index) => {
      const line = { place: `${file}:${index + 1}`, text: written.trim() };
      const included = /^%include\s+(.*)/.exec(line.text)?.[1];
      if (included === undefined) return /^([#;]|$)/.test(line.text) ? [] : line;
      if (depth >= INCLUDES_MAX)
        throw new Error(`${line.place}: the files include each other: remove this line`);
      const path = resolve(directory, included);
      requireReadable(path, `${line.place}: `);
      return linesOf(path, directory, depth + 1);
    });
}

function requireReadable(file: string, prefix: string): void {
  if (mayAccess(file, 'read')) return;
  throw new Error(
    `${prefix}${userInfo().username} cannot read ${file}: check its name, owner and mode`,
  );
}

export function readUserFiles(file: string): UserFiles {
  try {
    requireReadable(file, '');
    const ini = new PoolerIni(linesOf(file, dirname(file)));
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

export function iniText(lines: readonly IniLine[]): string {
  return lines.map(({ text }) => `${text}\n`).join('');
}

export function keptIni(run: PoolerRun, name: 'accepted' | 'started'): PoolerIni {
  return new PoolerIni(v.parse(Lines, JSON.parse(run.read(name) || '[]')));
}

/** PgBouncer's complaints, without their times and levels. */
export function complaintsIn(output: string): readonly string[] {
  return [...output.matchAll(/ (?:WARNING|ERROR|FATAL) (.*)/g)].map(([, text = '']) => text);
}

/** The first mistake that PgBouncer finds, with its place in the user's files. */
export async function mistakeIn(
  ini: PoolerIni,
  program: string,
  run: PoolerRun,
): Promise<string | undefined> {
  // Else the trial would write its complaint about the last line to the user's log.
  const lines = [
    ...ini.pointedAt('').filter(({ text }) => !/^(logfile|syslog)\s*=/.test(text)),
    LAST_LINE,
  ];
  run.write('trial.ini', iniText(lines));
  const { errors } = await runProgram(program, [run.pathOf('trial.ini')], { limit: 10_000 });
  const line = lines[Number(/trial\.ini:(\d+)\)/.exec(errors)?.[1]) - 1];
  if (line === LAST_LINE) return undefined;
  if (line === undefined) return `${program} cannot check its configuration: ${errors}`;
  // The line of a database may have a password, and checks are public.
  const [complaint = ''] = /password/i.test(line.text)
    ? ['PgBouncer refuses it']
    : complaintsIn(errors);
  return `${line.place}: ${complaint.replace(/ in configuration \(.*/, '')}: correct that line`;
}
