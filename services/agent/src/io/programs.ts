// Runs the database's own programs.

import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import { signalQuietly } from './server-processes.ts';

/** The number of characters that are kept from the end of each output. */
const OUTPUT_MAX = 200_000;

/** The time to wait for more output after a program's exit. A child of the program may keep the output open. */
const OUTPUT_WAIT_MAX: Duration = 200;

export interface ProgramEnd {
  readonly succeeded: boolean;
  readonly out: string;
  /** Its error output, or why it could not be run. */
  readonly errors: string;
}

export interface ProgramOptions {
  /** Kills the program when the signal aborts. */
  readonly signal?: AbortSignal;
  /** Gives it a process group of its own, which is killed after this time, but outlives the agent. */
  readonly limit?: Duration;
  readonly directory?: string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly input?: string;
  /** Keeps the whole standard output, for a caller that reads the start of one longer than `OUTPUT_MAX`. */
  readonly keepsAll?: boolean;
  /** Sees each line of the error output, and returns whether it shall be left out. */
  readonly takesLine?: (line: string) => boolean;
}

/**
 * Runs a program with the arguments `words`, and resolves with its output and whether it exited with 0. A program that
 * fails or is missing causes no rejection, but an aborted signal does.
 */
export function runProgram(
  program: string,
  words: readonly string[],
  options: ProgramOptions = {},
): Promise<ProgramEnd> {
  const { signal, limit, directory, environment, input = '', keepsAll, takesLine } = options;
  signal?.throwIfAborted();
  const child = spawn(program, words, {
    // koi reads the English messages.
    env: { ...process.env, LC_MESSAGES: 'C', ...environment },
    cwd: directory,
    detached: limit !== undefined,
  });
  let [out, errors, rest] = ['', '', ''];
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    out = `${out}${text}`.slice(keepsAll ? 0 : -OUTPUT_MAX);
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    const lines = `${rest}${text}`.split(/[\r\n]/);
    rest = (lines.pop() ?? '').slice(-OUTPUT_MAX);
    const kept = lines.filter((line) => line !== '' && !takesLine?.(line));
    errors = `${errors}${kept.map((line) => `${line}\n`).join('')}`.slice(-OUTPUT_MAX);
  });
  // A program need not read its input.
  child.stdin.on('error', () => {}).end(input);
  const kill = () => {
    if (child.pid !== undefined)
      signalQuietly(limit === undefined ? child.pid : -child.pid, 'SIGKILL');
  };
  const timer = limit === undefined ? undefined : setTimeout(kill, limit);
  signal?.addEventListener('abort', kill);
  return new Promise((resolve, reject) => {
    const finish = (succeeded: boolean, why = '') => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', kill);
      if (signal?.aborted) reject(signal.reason);
      else resolve({ succeeded, out, errors: `${errors}${rest}${why}`.trim() });
    };
    child.once('error', (error) => finish(false, error.message));
    child.once('close', (code) => finish(code === 0));
    child.once('exit', (code) => setTimeout(() => finish(code === 0), OUTPUT_WAIT_MAX).unref());
  });
}

/** Runs a program and returns its standard output. Rejects with its error output if it fails. */
export async function outputOf(
  program: string,
  words: readonly string[],
  options?: ProgramOptions,
): Promise<string> {
  const { succeeded, out, errors } = await runProgram(program, words, options);
  if (!succeeded) throw new Error(errors || `${program} failed`);
  return out;
}

/**
 * Whether a program has failed because the host lacks it. If a directory on PATH may not be searched, the system
 * reports a missing program as forbidden.
 */
export function isProgramMissing(program: string, errors: string): boolean {
  if (errors === `spawn ${program} ENOENT`) return true;
  if (errors !== `spawn ${program} EACCES` || program.includes('/')) return false;
  const directories = process.env['PATH']?.split(':');
  return directories?.every((directory) => !existsSync(join(directory, program))) ?? false;
}
