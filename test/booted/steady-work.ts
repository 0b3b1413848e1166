// Repeats a user's work on an application until it is stopped. Errors are expected, and go into a log.
import { setTimeout as sleep } from 'node:timers/promises';
import { keepText } from '@koi/lib/base/kept-logs.fixture';
import type { Duration } from '@koi/lib/base/time';

const PAUSE: Duration = 300;

export class SteadyWork {
  lastError = '';
  readonly #log: string;
  readonly #work: (number: number) => Promise<void>;
  #number = 0;
  #isWorking = false;
  #working: Promise<unknown> = Promise.resolve();

  /** `work` gets a new number each time. */
  constructor(log: string, work: (number: number) => Promise<void>) {
    this.#log = log;
    this.#work = work;
  }

  start(): void {
    this.#isWorking = true;
    this.#working = this.#repeat();
  }

  async stop(): Promise<void> {
    this.#isWorking = false;
    await this.#working;
  }

  async #repeat(): Promise<void> {
    while (this.#isWorking) {
      this.#number += 1;
      await this.#work(this.#number).catch((error) => {
        this.lastError = String(error);
        keepText(this.#log, `${new Date().toISOString()} ${error}\n`);
      });
      await sleep(PAUSE);
    }
  }
}
