// Work that outlasts the call that has begun it, such as a copy. One of a kind runs at a time.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Bytes, Repair } from '../core/facts/check.ts';
import type { Agent, Task } from './database.ts';
import { pause } from './waiting.ts';

/** A job that has failed waits so long before it ends, and koi begins the next. */
const retryAfter: Duration = 10_000;

export interface JobTask extends Task {
  /** Tells what the job does now, and how far it has got. */
  progress(activity: string, bytes?: Bytes): void;
}

export class BackgroundJob {
  readonly #agent: Agent;
  #running: { readonly controller: AbortController; readonly end: Promise<void> } | undefined;
  #state: Repair | undefined;
  /** The same problem is logged once. */
  #lastTrouble: string | undefined;

  constructor(agent: Agent) {
    this.#agent = agent;
  }

  /** Undefined if no job runs. */
  get state(): Repair | undefined {
    return this.#state;
  }

  begin(activity: string, work: (task: JobTask) => Promise<void>): void {
    if (this.#running !== undefined) return;
    const controller = new AbortController();
    this.#state = { activity, trouble: this.#lastTrouble };
    this.#running = { controller, end: this.#run(work, controller.signal) };
  }

  /** Resolves when the job changes nothing any more. */
  async end(): Promise<void> {
    this.#running?.controller.abort(new Error('koi has ended this job'));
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

  async #giveUp(trouble: string, task: Task): Promise<void> {
    if (trouble !== this.#lastTrouble) task.say(trouble);
    this.#lastTrouble = trouble;
    this.#state = { activity: 'waits before the next attempt', trouble };
    // The pause is interrupted only when the job is ended.
    await pause(retryAfter, task.signal).catch(() => {});
  }
}
