// Runs a shell command on this machine. It stays in the terminal's process group: ssh may ask for a passphrase or
// about a host's key, sudo remembers its password by the terminal, and Ctrl-C has to end them.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { unless } from '@koi/lib/base/files';
import type { Duration } from '@koi/lib/base/time';
import { formatDuration } from '@koi/lib/config/config-duration';
import type { ChangeEffect } from '@koi/lib/terminal/command-failure';

/** The exit status and the output of a shell command. */
export interface ShellResult {
  readonly succeeded: boolean;
  /** Null: a signal or the time limit has ended it. */
  readonly code: number | null;
  readonly out: string;
  readonly errors: string;
  readonly hints?: readonly string[];
  readonly effect?: ChangeEffect | undefined;
}

/**
 * The time after the limit at which the local processes are killed. A host ends its own processes at the limit, but the
 * local ones remain if it is dead or cut off.
 */
const GRACE: Duration = 2_000;

/** Node's timers fire at once for a longer time. */
const TIMER_MAX: Duration = 2 ** 31 - 1;

/**
 * A login may print a banner or a greeting. So each ssh first prints a null byte on both outputs, and only the rest is
 * passed on. Without that byte the command has not run, and the last line says why.
 *
 * A closed terminal does not end a step, since the command may outlast its terminal.
 */
const PRELUDE = `trap '' HUP
after_login() { if IFS= read -rd '' login; then cat; else printf %s "$login" | tr -s '\\r\\n' '\\n' | tail -n 1; fi; }
ssh() {
  local marks="sh -c 'printf \\"\\\\000\\"; printf \\"\\\\000\\" >&2'"
  { command ssh "\${@:1:$#-1}" "$marks; \${!#}" 2>&1 >&3 3>&- | after_login >&2; } 3>&1 | after_login
}`;

/**
 * Returns the arguments with which bash runs a command line. A pipeline fails if any of its parts does, and ssh's login
 * banners are dropped.
 */
export function bashWords(line: string): readonly string[] {
  // If its input is a socket, bash takes itself for a remote shell, and reads .bashrc.
  return ['--norc', '-o', 'pipefail', '-c', `${PRELUDE}\n${line}`];
}

/**
 * Runs a command line with bash on this machine, and returns its exit status and output. A command that exceeds `limit`
 * is killed and reported as failed. `input`: its standard input.
 */
export async function runLine(line: string, limit?: Duration, input = ''): Promise<ShellResult> {
  const start = performance.now();
  const shell = spawn('bash', bashWords(line));
  // A command that ends before it has read everything reports that by its exit code.
  shell.stdin.on('error', () => {}).end(input);
  const out: string[] = [];
  const errors: string[] = [];
  shell.stdout.setEncoding('utf8').on('data', (text: string) => out.push(text));
  shell.stderr.setEncoding('utf8').on('data', (text: string) => errors.push(text));
  const end = () => {
    if (shell.pid !== undefined && (shell.exitCode ?? shell.signalCode) === null)
      endTree(shell.pid);
    // A process that has left the tree may keep the outputs open.
    shell.stdout.destroy();
    shell.stderr.destroy();
  };
  const timer = limit && setTimeout(end, Math.min(limit + GRACE, TIMER_MAX));
  const [code] = await once(shell, 'close').finally(() => clearTimeout(timer));
  if (code === 0 || limit === undefined || performance.now() - start < limit)
    return { succeeded: code === 0, code, out: out.join(''), errors: errors.join('').trim() };
  return {
    succeeded: false,
    code: null,
    out: '',
    errors: `no answer in time: the command was stopped after ${formatDuration(limit)}`,
    hints: [
      'the host or its server may be hung, or an earlier step may still be running there',
      'use --timeout to allow more time for each step',
    ],
  };
}

/** Sends SIGTERM to a process and its descendants. With that signal, an ssh that is prompting restores the terminal. */
function endTree(top: number): void {
  const all = existsSync('/proc') ? readdirSync('/proc').map(Number).filter(Boolean) : [];
  const children = Map.groupBy(all, (id) => ifPossible(() => parentOf(id)));
  const tree = new Set([top]);
  for (const id of tree) {
    for (const child of children.get(id) ?? []) tree.add(child);
    ifPossible(() => process.kill(id, 'SIGTERM'));
  }
}

function parentOf(id: number): number {
  return Number(/^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${id}/status`, 'utf8'))?.[1]);
}

/** Returns the result of `work` on a process, or undefined if that process has ended meanwhile or belongs to root. */
function ifPossible<Result>(work: () => Result): Result | undefined {
  return unless(['ENOENT', 'ESRCH', 'EPERM', 'EACCES'], work);
}
