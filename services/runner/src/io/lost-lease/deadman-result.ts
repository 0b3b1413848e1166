// Reads the files that koi-deadman leaves: its process, its running scripts, and
// the result of a demotion with the outcome for each service.
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import {
  findLiving,
  killLiving,
  type ProcessIdentity,
  parseIdentity,
} from '../process/living-process.ts';
import { readText } from '../process/text-file.ts';

/**
 * `stopped`: a stop script of koi-runner was running and succeeded. `killed`: its stop script failed, but it
 * had nothing but processes, which are gone. `stop-failed`: the same for any other service, which may still be active.
 * `left`: it was still up at the end of demoteGrace.
 */
export type DeadmanOutcome =
  'demoted' | 'stopped' | 'killed' | 'killed-and-stopped' | 'stop-failed' | 'left';

export interface DeadmanResult {
  readonly epoch: number;
  /** Both in milliseconds since boot, with the resolution of /proc/uptime. */
  readonly leaseEnd: Duration;
  readonly done: Duration;
  readonly services: readonly { readonly name: string; readonly outcome: DeadmanOutcome }[];
  /** Sentences for the log. */
  readonly story: readonly string[];
}

/**
 * Parses the file in which koi-deadman reports a demotion, with the outcome for each service. Returns undefined for an
 * empty text. The file is replaced as a whole, so it is never partial.
 */
export function parseResult(text: string): DeadmanResult | undefined {
  if (text === '') return undefined;
  const wordsAfter = (name: string) =>
    [...text.matchAll(new RegExp(`^${name} (.*)$`, 'gm'))].map(([, words = '']) => words);
  return {
    epoch: Number(wordsAfter('epoch')[0]),
    leaseEnd: Number(wordsAfter('end')[0]),
    done: Number(wordsAfter('done')[0]),
    services: wordsAfter('service').map((words) => {
      // OUTCOME TIME NAME
      const [outcome, , id = ''] = words.split(' ');
      return { name: decodeURIComponent(id), outcome: outcome as DeadmanOutcome };
    }),
    story: wordsAfter('said'),
  };
}

/** How long to wait for the end of a killed process. One that hangs in the kernel does no harm any more. */
export const GONE_WAIT: Duration = 500;

/** How often to check whether a process has ended. */
const POLL_INTERVAL: Duration = 5;

/**
 * Reads the process identity of the last koi-deadman from the pid file in its directory. Undefined if none has written
 * it. The process may have ended since.
 */
export function readDeadmanIdentity(directory: string): ProcessIdentity | undefined {
  return parseIdentity(readText(join(directory, 'pid')));
}

/** Kills the scripts and helpers of a deadman that is no longer active. Each leads a process group. */
export function endJobs(directory: string): void {
  for (const name of readdirSync(directory).filter((found) => found.startsWith('job.'))) {
    const path = join(directory, name);
    const job = parseIdentity(readText(path));
    if (job !== undefined) killLiving(job, 'group');
    rmSync(path, { force: true });
  }
}

/** Waits until a process has ended, for `longest` at most. Resolves in both cases. */
export async function untilGone(target: ProcessIdentity, longest: Duration): Promise<void> {
  for (let waited = 0; waited < longest; waited += POLL_INTERVAL) {
    if (findLiving(target) === undefined) return;
    await sleep(POLL_INTERVAL);
  }
}
