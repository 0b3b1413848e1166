// Holds a lock on a host for as long as a command runs. It needs no koi there, and nobody ever has to remove it. It
// ends with the connection, or when this machine has been silent for a minute.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import type { Duration } from '@koi/lib/base/time';
import { refused } from '@koi/lib/terminal/command-failure';
import { bashWords } from './local-shell.ts';
import { type Host, on, words } from './shell-host.ts';

const LOCK_FILE = '/run/koi-apply.lock';

/** The exit code for a lock that is taken. Neither ssh nor sudo has it. */
const EXIT_TAKEN = 9;

const SIGN_OF_LIFE_EVERY: Duration = 10_000;

const HOLD = 'echo held; while read -rt 60; do :; done';

/** Takes the lock. Returns undefined if another command has it, and throws if the host cannot be asked. */
export async function holdLock(host: Host, file = LOCK_FILE): Promise<Disposable | undefined> {
  // The connection of a command that has just ended may take a moment to close.
  const line = words(
    'flock',
    '--wait',
    '2',
    '-E',
    `${EXIT_TAKEN}`,
    file,
    'bash',
    '--norc',
    '-c',
    HOLD,
  );
  const shell = spawn('bash', bashWords(on(host, line)));
  // The steps on a host that has gone away report that themselves.
  shell.stdin.on('error', () => {});
  const [errors, closed] = [text(shell.stderr), once(shell, 'close')];
  const isHeld = await Promise.race([
    once(shell.stdout, 'data').then(() => true),
    closed.then(() => false),
  ]);
  if (!isHeld && shell.exitCode === EXIT_TAKEN) return undefined;
  if (!isHeld) throw refused(`cannot lock ${host.name}: ${(await errors).trim()}`);
  const timer = setInterval(() => shell.stdin.write('\n'), SIGN_OF_LIFE_EVERY);
  return {
    [Symbol.dispose]() {
      clearInterval(timer);
      shell.stdin.end();
    },
  };
}
