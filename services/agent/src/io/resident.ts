// The resident agent: carries out the effects of core/loop on a database and on the calls of koi-runner.
import type { ByKind } from '@koi/lib/base/by-kind';
import { messageOf } from '@koi/lib/base/caught-error';
import { type Clock, type Duration, NEVER } from '@koi/lib/base/time';
import { createLoop, type Loop } from '@koi/lib/loop/loop';
import type { Decisions } from '../core/decisions.ts';
import type { CallMemory } from '../core/facts/call-memory.ts';
import type { AnyStep } from '../core/facts/move.ts';
import { AgentLoop } from '../core/loop/agent-loop.ts';
import type { AgentEffect, AgentInput, Failure, WorkResult } from '../core/loop/loop-events.ts';
import type { Call, RunnerLink } from './call.ts';
import { type Agent, type Database, Declined, type Task } from './database.ts';
import { now, unlessAborted, within } from './waiting.ts';

/** How long the process waits before its exit for its last messages to be sent. */
const FINAL_SEND_TIMEOUT: Duration = 1_000;

/** The loop's clock. Probes and snapshots take their times from the same source. */
const CLOCK: Clock = {
  now,
  wall: Date.now,
  at(instant, callback) {
    if (instant === NEVER) return () => {};
    const timer = setTimeout(callback, Math.max(1, Math.ceil(instant - now())));
    return () => clearTimeout(timer);
  },
};

/** The operations that the agent needs from its own process. */
export interface ResidentProcess {
  /** Writes to koi's log outside of a call. */
  log(text: string): void;
  exit(): void;
  /** Whether koi's files are gone, so that no call will come any more. */
  isUninstalled(): boolean;
  /** Whether somebody has removed the directory with the agent's notes, which only root can create again. */
  hasLostDirectory?(): boolean;
}

export class Resident<Snapshot, Step extends AnyStep, Findings, Memory extends CallMemory>
  implements Agent
{
  readonly #link: RunnerLink;
  readonly #process: ResidentProcess;
  readonly #loop: Loop<AgentInput<Call, Snapshot, Findings>>;
  readonly #database: Database<Snapshot, Step, Findings>;
  /** The steps of root that jobs wait for, by the numbers of their requests. */
  readonly #rootSteps = new Map<number, (call: Call) => Promise<void>>();
  #requests = 0;

  constructor(
    link: RunnerLink,
    process: ResidentProcess,
    decisions: Decisions<Snapshot, Step, Findings, Memory>,
    open: (agent: Agent) => Database<Snapshot, Step, Findings>,
  ) {
    this.#link = link;
    this.#process = process;
    this.#loop = createLoop<AgentInput<Call, Snapshot, Findings>, AgentEffect<Call, Step>>({
      core: new AgentLoop<Call, Snapshot, Step, Findings, Memory>(decisions, now()),
      clock: CLOCK,
      world: this.#world(),
      onFault: (error) => {
        process.log(`the agent is exiting because of an internal error: ${messageOf(error)}`);
        process.exit();
      },
    });
    this.#database = open(this);
  }

  run(): void {
    this.#loop.start();
    this.#link.listen((call) => {
      if (call.signal.aborted) return;
      if (this.#process.hasLostDirectory?.()) {
        // The script that repeats the call starts the next agent, with a new directory.
        this.log("the agent's directory in /run was removed, so the agent is restarting");
        return this.#process.exit();
      }
      call.signal.addEventListener('abort', () => this.#loop.feed({ kind: 'interrupted', call }));
      this.#loop.feed({ kind: 'call', call });
    });
  }

  background(signal: AbortSignal): Task {
    return {
      signal,
      say: (text) => this.log(text),
      hasLease: async () => false,
      needTime: async () => true,
      asRoot: (name, ...words) => {
        const { promise, resolve } = Promise.withResolvers<boolean>();
        this.#requests += 1;
        this.#rootSteps.set(this.#requests, async (call) =>
          resolve(!signal.aborted && (await call.asRoot(name, ...words))),
        );
        this.#loop.feed({ kind: 'root-needed', request: this.#requests });
        return unlessAborted(promise, signal);
      },
    };
  }

  wake(): void {
    this.#loop.feed({ kind: 'wake' });
  }

  askStatus(): void {
    this.#link.askStatus();
  }

  log(text: string): void {
    this.#process.log(text);
  }

  /** Returns the handler for each kind of effect of the loop. */
  #world(): ByKind<AgentEffect<Call, Step>> {
    return {
      assign: ({ ticket, call }) =>
        this.#work(ticket, async () => {
          await this.#database.assign(call.invocation, call.settings);
          return { kind: 'done' };
        }),
      'dry-run': ({ ticket, call }) =>
        this.#work(ticket, async () => {
          await this.#database.dryRun?.(call);
          return { kind: 'done' };
        }),
      'take-root-step': ({ ticket, call, request }) =>
        this.#work(ticket, async () => {
          await this.#rootSteps.get(request)?.(call);
          this.#rootSteps.delete(request);
          return { kind: 'done' };
        }),
      observe: ({ ticket, timeout, isThorough }) =>
        this.#work(ticket, async () => ({
          kind: 'observed',
          snapshot: await this.#database.observe(timeout, isThorough),
        })),
      perform: ({ ticket, call, step }) =>
        this.#work(ticket, async () => {
          call.signal.throwIfAborted();
          return { kind: 'performed', findings: await this.#database.perform(step, call) };
        }),
      say: ({ call, text }) => call.say(text),
      'need-time': ({ call, time }) => void call.needTime(time),
      answer: ({ call, end, rule, isStopped }) =>
        call.end(end, {
          ...(rule !== undefined && { rule }),
          ...(isStopped && { runningFile: this.#database.runningFile }),
        }),
      fail: ({ call, cause, isFatal }) => {
        const sending = call.fail(cause);
        if (isFatal) this.#exitAfter(sending);
      },
      close: ({ call }) => call.close(),
      'ask-status': () => this.askStatus(),
      'check-dismissal': () => {
        const isDismissed = this.#link.isAbandoned || this.#process.isUninstalled();
        if (isDismissed) this.#loop.feed({ kind: 'dismissed' });
      },
      leave: () => this.#exitAfter(this.#link.sayGoodbye()),
      exit: () => this.#process.exit(),
    };
  }

  /** Starts `work`, and feeds its result or failure to the loop under `ticket`. */
  #work(ticket: number, work: () => Promise<WorkResult<Snapshot, Findings>>): void {
    const report = (result: WorkResult<Snapshot, Findings>) =>
      this.#loop.feed({ kind: 'result', ticket, result });
    work().then(report, (error) => report({ kind: 'failed', ...failureOf(error) }));
  }

  #exitAfter(sending: Promise<void>): void {
    within(FINAL_SEND_TIMEOUT, sending)
      .catch((error) => this.log(`exiting without notifying koi-runner: ${messageOf(error)}`))
      .finally(() => this.#process.exit());
  }
}

function failureOf(error: unknown): Failure {
  return {
    cause: messageOf(error),
    isHarmless: error instanceof Declined,
    isSystemError: error instanceof Error && 'syscall' in error,
  };
}
