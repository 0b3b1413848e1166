// Runs the programs of this host. They stay in the process group of the request, so its time limit ends them too.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { refused } from '@koi/lib/terminal/command-failure';

/**
 * The directories that are searched after PATH. Red Hat's family has the servers of MariaDB and MySQL in the last one.
 */
const SYSTEM_PATH = [
  '/usr/local/sbin',
  '/usr/local/bin',
  '/usr/sbin',
  '/usr/bin',
  '/sbin',
  '/bin',
  '/usr/libexec',
];

const OUTPUT_MAX = 64 * 1_024 ** 2;

interface LaunchOptions {
  readonly env?: Readonly<Record<string, string>>;
}

interface ProgramResult {
  readonly succeeded: boolean;
  /** The exit code. Null if the program could not be started, or a signal has ended it. */
  readonly code: number | null;
  readonly out: string;
  readonly errors: string;
}

function searchPath(): readonly string[] {
  return [...(process.env['PATH']?.split(':') ?? []), ...SYSTEM_PATH].filter((one) =>
    one.startsWith('/'),
  );
}

/** Returns the path of a program, searched in PATH and the system's directories, or undefined if this host lacks it. */
export function findProgram(name: string): string | undefined {
  const places = name.includes('/') ? [name] : searchPath().map((folder) => join(folder, name));
  return places.find((path) => existsSync(path));
}

/**
 * Runs a program to its end, and returns its exit code and its output, without the last line break. A failure does not
 * throw. The program gets none of the administrator's variables, such as PGHOST.
 */
export function tryProgram(command: readonly string[], { env }: LaunchOptions = {}): ProgramResult {
  const [program = '', ...args] = command;
  const { status, stdout, stderr, error } = spawnSync(program, args, {
    env: { PATH: searchPath().join(':'), LC_ALL: 'C', ...env },
    cwd: '/',
    encoding: 'utf8',
    maxBuffer: OUTPUT_MAX,
  });
  return {
    succeeded: status === 0,
    code: status,
    out: (stdout ?? '').replace(/\n$/, ''),
    errors: stderr?.trim() || (error?.message ?? ''),
  };
}

/** Runs a program to its end, and returns its standard output. Throws with its error output if it fails. */
export function runOrThrow(command: readonly string[], launch: LaunchOptions = {}): string {
  const { succeeded, out, errors } = tryProgram(command, launch);
  if (succeeded) return out;
  // Later words may be whole scripts.
  throw refused(`${errors || out}\n\`${command.slice(0, 3).join(' ')}\` failed`.trim());
}

/** Looks up a user or a group of this host by its name or number. Returns both, or undefined if it does not exist. */
export function accountOf(kind: 'passwd' | 'group', key: string) {
  const { status, stdout } = spawnSync('getent', [kind, '--', key], { encoding: 'utf8' });
  if (status !== 0) return undefined;
  const [name = '', , number] = stdout.split(':');
  return { name, number: Number(number) };
}
