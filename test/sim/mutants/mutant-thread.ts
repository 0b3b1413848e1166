// Sends trials to a worker thread, one at a time, and replaces a thread that has crashed or does not answer.
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { describeError } from '../simulation/describe-error.ts';
import type { Outcome, TrialOrder } from './mutant.ts';

const WORKER = new URL('./mutant-worker.ts', import.meta.url);

/** A trial that takes longer will never end. In milliseconds. */
const TRIAL_MAX = 240_000;

/** Node calls the function that removes types experimental. */
const QUIET = ['--disable-warning=ExperimentalWarning'];

export class MutantThread {
  #worker: Worker | undefined;

  /** Runs a trial. A crash, an error in loading the code and an endless run are breakdowns. */
  async tryOut(order: TrialOrder): Promise<Outcome> {
    this.#worker ??= new Worker(WORKER, { execArgv: QUIET });
    this.#worker.postMessage(order);
    try {
      const signal = AbortSignal.timeout(TRIAL_MAX);
      const [outcome] = await once(this.#worker, 'message', { signal });
      return outcome;
    } catch (error) {
      await this.end();
      return { broken: [], breakdown: describeError(error) };
    }
  }

  async end(): Promise<void> {
    await this.#worker?.terminate();
    this.#worker = undefined;
  }
}
