// Runs work that outlasts the call that started it, such as a copy. Each `BackgroundJob` runs one job at a time.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Bytes, Repair } from '../core/facts/check.ts';
import type { Agent, Task } from './database.ts';
import { pause } from './waiting.ts';

/** The time for which a failed job waits before it ends. Only then can koi start the next attempt. */
const RETRY_AFTER: Duration = 10_000;

export interface JobTask extends Task {
  /** Reports the job's current activity and its progress in bytes. */
  progress(activity: string, bytes?: Bytes): void;
}

export class BackgroundJob {
  readonly #agent: Agent;
  #running: { readonly controller: AbortController; readonly end: Promise<void> } | undefined;
  #state: Repair | undefined;
  /** The error of the last job, if it failed. A repeated error is logged only once. */
  #lastTrouble: string | undefined;

  constructor(agent: Agent) {
    this.#agent = agent;
  }

  /** The activity and progress of the running job, or undefined if no job runs. */
  get state(): Repair | undefined {
    return this.#state;
  }

  /** Starts `work` in the background, unless a job is already running. `activity` describes it in the status. */
  begin(activity: string, work: (task: JobTask) => Promise<void>): void {
    if (this.#running !== undefined) return;
    const controller = new AbortController();
    this.#state = { activity, trouble: this.#lastTrouble };
    this.#running = { controller, end: this.#run(work, controller.signal) };
  }

  /** Aborts the running job, if any. Resolves when the job can change nothing any more. */
  async end(): Promise<void> {
    this.#running?.controller.abort(new Error('koi cancelled this job'));
    await this.#running?.end;
  }

  async #run(work: (task: JobTask) => Promise<void>, signal: AbortSignal): Promise<void> {
    const task = this.#agent.background(signal);
    const progress: JobTask['progress'] = (activity, bytes) => {
      this.#state = { activity, trouble: undefined, ...(bytes && { bytes }) };
    };
    try {
      await work({ ...task, progress });
      this.#lastTrouble = undefined;
    } catch (error) {
      if (!signal.aborted) await this.#giveUp(messageOf(error), task);
    }
    this.#running = undefined;
    this.#state = undefined;
    if (!signal.aborted) this.#agent.askStatus();
  }

  /** Records and logs the job's error, and waits until the next attempt is allowed. */
  async #giveUp(trouble: string, task: Task): Promise<void> {
    if (trouble !== this.#lastTrouble) task.say(trouble);
    this.#lastTrouble = trouble;
    this.#state = { activity: 'is waiting to try again', trouble };
    // The pause is interrupted only when the job is ended.
    await pause(RETRY_AFTER, task.signal).catch(() => {});
  }
}
