// Delays the end of maintenance while `koi-admin try` runs on this host. The core learns of that end only after
// the trial. Until this runner has confirmed the end, no other host becomes master (M8).
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { lockDirectory } from '@koi/lib/daemon/directory-lock';
import type { SentenceLog } from '@koi/lib/log/log-throttle';
import type { Input } from '../core/facts/input.ts';
import { fileNameOf } from './process/text-file.ts';

/** The wait before a trial that has not ended is asked again. */
const ASK_AGAIN: Duration = 1_000;

/** Returns the path of the directory that `koi-admin try` locks while it tests this service. */
export function trialDirectory(stateDirectory: string, service: string): string {
  return join(stateDirectory, TRIALS, fileNameOf(service));
}

const TRIALS = 'trials';

export class TrialGate {
  readonly #directory: string;
  readonly #log: Pick<SentenceLog, 'info' | 'warn'>;
  #ending: Promise<void> | undefined;

  constructor(stateDirectory: string, log: Pick<SentenceLog, 'info' | 'warn'>) {
    this.#directory = join(stateDirectory, TRIALS);
    this.#log = log;
  }

  /**
   * Returns the input for the core. If it ends maintenance while a trial runs, asks the trial to end, and removes the
   * end of maintenance from the input; an elector repeats it until it is confirmed.
   */
  pass(input: Input, inMaintenance: boolean): Input {
    const endsIt = input.kind === 'assignment' && input.assignment.maintenance?.on === false;
    if (!endsIt || !inMaintenance || this.#locked.length === 0) return input;
    void this.#end();
    return { ...input, assignment: { ...input.assignment, maintenance: undefined } };
  }

  /** Asks all trials to end, and calls `then` when none runs any more, at once if there is none. */
  async whenOver(then: () => void): Promise<void> {
    while (this.#locked.length > 0) await this.#end();
    then();
  }

  /** The directories with a lock of a trial, which may also have been killed. */
  get #locked(): readonly string[] {
    if (!existsSync(this.#directory)) return [];
    const directories = readdirSync(this.#directory).map((name) => join(this.#directory, name));
    return directories.filter((one) => readdirSync(one).some((name) => name.startsWith('lock.')));
  }

  /** Asks each trial to end, and waits for that. */
  #end(): Promise<void> {
    this.#ending ??= this.#ask().finally(() => {
      this.#ending = undefined;
    });
    return this.#ending;
  }

  async #ask(): Promise<void> {
    this.#log.info('waiting for koi-admin try to finish on this host');
    try {
      // This also removes the lock of a trial that was killed.
      for (const directory of this.#locked) await (await lockDirectory(directory)).release();
    } catch (error) {
      this.#log.warn(`still waiting for koi-admin try to finish on this host: ${messageOf(error)}`);
      await sleep(ASK_AGAIN);
    }
  }
}
