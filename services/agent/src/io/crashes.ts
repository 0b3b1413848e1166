// Counts a server's crashes. koi restarts a standby after each one, so only their number shows that it cannot run.
import type { Duration, Instant } from '@koi/lib/base/time';
import { type Check, checkOf } from '../core/facts/check.ts';
import { now } from './waiting.ts';

/** The time for which a server must answer before its crashes are forgotten. */
const RECOVERED_AFTER: Duration = 5_000;

/** The time between two starts of a server that keeps crashing. */
const BACK_OFF: Duration = 2_000;

export class Crashes {
  #count = 0;
  #cause = '';
  #answersSince: Instant | undefined;

  /** Records a crash. `cause`: the server's last error. */
  note(cause: string): void {
    this.#count += 1;
    this.#cause = cause;
    this.#answersSince = undefined;
  }

  /** Records that the server answers, and resets the count once it has answered for long enough. */
  noteAnswer(): void {
    this.#answersSince ??= now();
    if (now() - this.#answersSince >= RECOVERED_AFTER) this.#count = 0;
  }

  /** How long the next start waits. */
  get delay(): Duration {
    return this.#count < 2 ? 0 : BACK_OFF;
  }

  /** The failed check `stays-up` from the second crash on, and otherwise no check. */
  checks(advice: string): readonly Check[] {
    if (this.#count < 2) return [];
    const text = `the server keeps crashing: ${this.#cause}. ${advice}`;
    return [checkOf('stays-up', 'failed', text, now())];
  }
}
