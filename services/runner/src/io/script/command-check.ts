// K1: runs the command of a check under a keeper, which ends all of its processes with it. Its output is not logged: a
// test that passes would fill the log.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { CommandCheck } from '@koi/lib/base/service-action';
import type { Duration } from '@koi/lib/base/time';
import { asOrdinaryProcess } from '@koi/lib/daemon/scheduling';
import { causeInOutput, oneLine } from './answer-text.ts';
import { underKeeper } from './check-keeper.ts';

/** How many characters at the end of the output are kept. */
const OUTPUT_MAX = 16_384;

/** The pause after each read, so that a flood leaves koi-runner its time. */
const READ_PAUSE: Duration = 3;

/** How long to wait for the rest of a failed command's output. A process that survives SIGKILL keeps the pipe open. */
const OUTPUT_WAIT: Duration = 500;

/** Runs its arguments as the user in `$1`. `runuser` would log a session each time. */
const AS_USER = `exec 2>&1
entry=$(getent passwd "$1") || { echo "this host has no user $1"; exit 1; }
IFS=: read -r USER _ uid gid _ HOME _ <<<"$entry"
export USER HOME LOGNAME=$USER
exec setpriv --reuid="$uid" --regid="$gid" --init-groups -- "\${@:2}"`;

/** Runs its arguments with a pipe of their own user as output. With Node's socket, they could not open /dev/stderr. */
const WITH_PIPE = 'exec &> >(exec cat); exec -- "$@"';

/** Where a command runs. */
export interface CheckPlace {
  readonly directory: string;
  readonly environment: Readonly<Record<string, string>>;
}

/**
 * Returns why a check fails, as the words after its program, or '' if it passes. Rejects if nothing can be started.
 * `hide` removes the check's secrets from a text.
 */
export async function checkCommand(
  { command, user }: CommandCheck,
  { directory, environment }: CheckPlace,
  timeout: Duration,
  signal: AbortSignal,
  hide: (text: string) => string,
): Promise<string> {
  const shell = (text: string) => ['/bin/bash', '--norc', '-c', text, 'koi-check'];
  const asUser = user === undefined ? [] : [...shell(AS_USER), user];
  const [program, ...words] = asOrdinaryProcess(
    underKeeper([...asUser, ...shell(WITH_PIPE), ...command], timeout),
  );
  const child = spawn(program, words, {
    cwd: directory,
    env: environment,
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  const streams = [child.stdout, child.stderr];
  const closed = new Promise((resolve) => child.once('close', resolve));
  const exited = once(child, 'exit', { signal });
  for (const stream of streams) {
    stream?.setEncoding('utf8').on('data', (chunk: string) => {
      output = `${output}${chunk}`.slice(-OUTPUT_MAX);
      stream.pause();
      setTimeout(() => stream.resume(), READ_PAUSE);
    });
  }
  try {
    const [code, killer] = await exited;
    if (code === 0) return '';
    await Promise.race([closed, sleep(OUTPUT_WAIT)]);
    const cause = oneLine(
      hide(causeInOutput(output)).replace(/koi-check: line \d+: (exec: )?/g, ''),
    );
    return `${killer ? `was killed by ${killer}` : `exited with code ${code}`}${cause && `: ${cause}`}`;
  } finally {
    child.kill('SIGTERM');
    for (const stream of streams) stream?.destroy();
  }
}
