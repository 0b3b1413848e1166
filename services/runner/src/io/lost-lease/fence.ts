// M4: calls the self-fence hook, the last resort if a service cannot be taken down: a program of the
// administrator that makes sure that this host does nothing more. It gets the reason and has a time limit, and
// the caller need not wait for it.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { messageOf } from '@koi/lib/base/caught-error';
import { FENCE_TIMEOUT } from '@koi/lib/config/lost-lease-times';
import type { SentenceLog } from '@koi/lib/log/log-throttle';
import { signalGroup } from '../process/living-process.ts';

/** The hook and its environment, to which KOI_REASON and KOI_EPOCH are added. */
export interface FenceHook {
  readonly file: string;
  readonly environment: Readonly<Record<string, string>>;
}

/**
 * Runs the administrator's self-fence hook, kills it after `timeout`, and logs the result. Without a hook, only logs an
 * error. Resolves when the hook has ended, and never rejects.
 */
export async function callFence(
  hook: FenceHook | undefined,
  { reason, epoch }: { readonly reason: string; readonly epoch: number },
  log: Pick<SentenceLog, 'warn' | 'error'>,
  timeout = FENCE_TIMEOUT,
): Promise<void> {
  if (hook === undefined) {
    log.error(`no self-fence hook is configured: ${reason}`);
    return;
  }
  const { file, environment } = hook;
  log.error(`running the self-fence hook ${file}: ${reason}`);
  const child = spawn(file, [], {
    cwd: '/',
    env: { ...environment, KOI_REASON: reason, KOI_EPOCH: String(epoch) },
    // In its own process group, so that it can be killed with everything that it has started.
    detached: true,
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  let late = false;
  const timer = setTimeout(() => {
    late = true;
    signalGroup(child.pid ?? 0, 'SIGKILL');
  }, timeout);
  try {
    const [code, signal] = await once(child, 'exit');
    const how = late ? `was killed after ${timeout} ms` : `exited with ${code ?? signal}`;
    log[code === 0 ? 'warn' : 'error'](`the self-fence hook ${file} ${how}`);
  } catch (error) {
    log.error(`the self-fence hook ${file} cannot be run: ${messageOf(error)}`);
  }
  clearTimeout(timer);
}
