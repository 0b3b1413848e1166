// An application with one connection and the loop of docs/guides/applications.md: it repeats a statement after each
// error.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration, Instant } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import type { ClientProcess, Target } from './client-process.ts';

const PAUSE: Duration = 50;

/** Its loops end with its process, which then gives no more answers. */
export class RetryingApplication {
  readonly name: string;
  /** Whether a statement is still without an answer. */
  isWaiting = false;
  lastError = 'no error';
  readonly #process: ClientProcess;
  readonly #target: Target;

  constructor(name: string, process: ClientProcess, target: Target) {
    this.name = name;
    this.#process = process;
    this.#target = target;
  }

  /** Returns the time of the confirmation. */
  async untilConfirmed(statement: string): Promise<Instant> {
    await until(() => this.#attempt(statement), { every: PAUSE });
    return performance.now();
  }

  /** Runs statements until the signal. Returns when the last one has ended. */
  async keepRunning(statement: () => string, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#attempt(statement());
      await sleep(PAUSE);
    }
  }

  async #attempt(statement: string): Promise<boolean> {
    this.isWaiting = true;
    const answer = await this.#process.run(this.name, statement, this.#target);
    this.isWaiting = false;
    if (answer !== 'ok') this.lastError = answer;
    return answer === 'ok';
  }
}
