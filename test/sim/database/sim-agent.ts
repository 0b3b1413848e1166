// The resident agent of one service: its real loop and decisions, with their effects on a simulated server.
import { assert } from '@koi/lib/base/assert';
import type { ByKind } from '@koi/lib/base/by-kind';
import { type Clock, type Duration, NEVER } from '@koi/lib/base/time';
import { createLoop, type Loop } from '@koi/lib/loop/loop';
import type { Decisions } from '../../../services/agent/src/core/decisions.ts';
import type { CallMemory } from '../../../services/agent/src/core/facts/call-memory.ts';
import type { Invocation } from '../../../services/agent/src/core/facts/invocation.ts';
import {
  type AnyStep,
  type End,
  EXIT,
  type Move,
} from '../../../services/agent/src/core/facts/move.ts';
import { AgentLoop } from '../../../services/agent/src/core/loop/agent-loop.ts';
import type {
  AgentEffect,
  AgentInput,
  CallOrder,
  WorkResult,
} from '../../../services/agent/src/core/loop/loop-events.ts';
import type { ScriptReport } from '../../../services/runner/src/core/facts/input.ts';
import { describeError } from '../simulation/describe-error.ts';
import type { Timers } from '../simulation/pausable-timers.ts';
import type { Random } from '../simulation/random.ts';
import type { Simulation } from '../simulation/simulation.ts';
import { type AgentCall, type AgentSettings, invocationOf, reportOf } from './agent-words.ts';
import { runWork, type Work } from './timed-work.ts';

/** How long a request for a status takes to reach the runner, and a new process to replace one that dies in a call. */
const ASKS_WITHIN = 30;
const RESTARTS_AFTER = 150;

/** No call needs so many steps. */
const STEPS_MAX = 2_000;

export type OnEnd = (code: number, reported: ScriptReport) => void;

/** What the scripts of a host need of a service that has an agent. */
export interface ServiceAgent {
  /** `isStalled`: its writes wait for a lost standby (D16). */
  askStatus: (isStalled?: boolean) => void;
  /** D16: koi-runner creates or removes the file `alone`. */
  keepAlone?(exists: boolean): void;
  /** Whether the server accepts writes, or is about to. */
  readonly isWritable: boolean;
  /** S1: whether the server is frozen. */
  readonly isSuspended?: boolean;
  /** Runs a script. Returns a function that interrupts it. */
  call(order: AgentCall, onEnd: OnEnd): () => void;
  /** All processes of the service are killed. */
  kill(): void;
  /** The host loses its power. */
  crash(): void;
}

export type StepResult<Findings> = Findings & {
  readonly failure?: string;
  readonly isHarmless?: boolean;
};

/** The simulated twin of `Database` in the agent's io/database.ts. */
export interface AgentIo<Snapshot, Step, Findings> {
  assign?(invocation: Invocation): void;
  /** `invocation` is that of the last call. */
  observe(invocation: Invocation, timeout: Duration, isThorough: boolean): Work<Snapshot>;
  perform(step: Step, invocation: Invocation): Work<StepResult<Findings>>;
  /** The agent's process has ended, with its jobs and its probes. */
  processEnded(): void;
}

export interface AgentParts<Snapshot, Step extends AnyStep, Findings, Memory> {
  readonly sim: Simulation;
  /** Those of its host, if it stands still with that. Its own clock counts every pause. */
  readonly timers?: Timers;
  /** How many simulated milliseconds one of the agent's takes. */
  readonly scale: number;
  readonly random: Random;
  readonly settings: AgentSettings;
  readonly decisions: Decisions<Snapshot, Step, Findings, Memory>;
  readonly io: AgentIo<Snapshot, Step, Findings>;
  readonly askStatus: () => void;
}

/** The side of a simulated agent that is the same for all databases. */
export type AgentProcess = Pick<
  SimAgent<never, never, never, never>,
  'call' | 'repeat' | 'end' | 'isCalled' | 'statuses'
>;

interface SimCall extends CallOrder {
  readonly order: AgentCall;
  readonly onEnd: OnEnd;
  steps: number;
  isSent?: boolean;
}

export class SimAgent<Snapshot, Step extends AnyStep, Findings, Memory extends CallMemory> {
  /** How many statuses it has completed. */
  statuses = 0;
  readonly #parts: AgentParts<Snapshot, Step, Findings, Memory>;
  /** Undefined while no process runs. A call starts one. */
  #loop: Loop<AgentInput<SimCall, Snapshot, Findings>> | undefined;
  /** The call whose script runs. */
  #call: SimCall | undefined;
  #invocation: Invocation | undefined;
  /** The step under way. */
  #step: { readonly ticket: number; readonly interrupt: () => void } | undefined;

  constructor(parts: AgentParts<Snapshot, Step, Findings, Memory>) {
    this.#parts = parts;
  }

  get isCalled(): boolean {
    return this.#call !== undefined;
  }

  get #now(): number {
    return this.#parts.sim.now / this.#parts.scale;
  }

  after(delay: Duration, run: () => void): () => void {
    const { sim, timers = sim, scale } = this.#parts;
    return timers.after(delay * scale, run);
  }

  /** Passes a script's action to the agent. Returns a function that interrupts it. */
  call(order: AgentCall, onEnd: OnEnd): () => void {
    const invocation = invocationOf(order, this.#parts.settings, this.#parts.scale);
    const call = { invocation, isDryRun: false, isProgramReplaced: false, order, onEnd, steps: 0 };
    this.#call = call;
    this.#send(call);
    return () => {
      if (this.#call?.onEnd === onEnd) this.#cancel(this.#call);
    };
  }

  /** The call under way is cancelled, and comes again after `delay`, as at a restart of koi-runner. */
  repeat(delay: Duration): void {
    if (this.#call === undefined) return;
    const again = { ...this.#call, isSent: false };
    this.#cancel(this.#call);
    this.#call = again;
    this.after(delay, () => {
      if (this.#call === again && !again.isSent) this.#send(again);
    });
  }

  #cancel(call: SimCall): void {
    this.#call = undefined;
    this.#loop?.feed({ kind: 'interrupted', call });
    this.#interruptStep();
  }

  /** Something has happened to the server, and the agent notices that at once. */
  wake(): void {
    this.#loop?.feed({ kind: 'wake' });
  }

  /** Its process ends. A call under way goes to the next process, which remembers nothing. */
  end(): void {
    this.#loop?.stop();
    this.#loop = undefined;
    this.#step?.interrupt();
    this.#step = undefined;
    this.#parts.io.processEnded();
    const call = this.#call;
    if (call === undefined) return;
    this.after(RESTARTS_AFTER, () => {
      if (this.#call === call && this.#loop === undefined) this.#send(call);
    });
  }

  #send(call: SimCall): void {
    call.isSent = true;
    this.#loop ??= this.#startProcess();
    this.#loop.feed({ kind: 'call', call });
  }

  #startProcess(): Loop<AgentInput<SimCall, Snapshot, Findings>> {
    const clock: Clock = {
      now: () => this.#now,
      wall: () => this.#now,
      at: (instant, run) => (instant === NEVER ? () => {} : this.after(instant - this.#now, run)),
    };
    const loop = createLoop<AgentInput<SimCall, Snapshot, Findings>, AgentEffect<SimCall, Step>>({
      core: new AgentLoop<SimCall, Snapshot, Step, Findings, Memory>(this.#traced(), this.#now),
      clock,
      world: this.#world((ticket, result) => loop.feed({ kind: 'result', ticket, result })),
      onFault: (error) => this.#breakDown(describeError(error)),
    });
    loop.start();
    return loop;
  }

  /** The decisions, with a line in the trace for each move of a call, except for a repeated wait. */
  #traced(): Decisions<Snapshot, Step, Findings, Memory> {
    const { decisions, sim, settings } = this.#parts;
    let waitsBy: string | undefined;
    return {
      ...decisions,
      decide: (...situation) => {
        const decision = decisions.decide(...situation);
        const { rule, move } = decision;
        if (!this.isCalled || (move.kind === 'wait' && rule === waitsBy)) return decision;
        waitsBy = move.kind === 'wait' ? rule : undefined;
        sim.say(`agent of ${settings.host}`, `${rule}: ${describeMove(move)}`);
        return decision;
      },
    };
  }

  #world(
    report: (ticket: number, result: WorkResult<Snapshot, Findings>) => void,
  ): ByKind<AgentEffect<SimCall, Step>> {
    const { io, askStatus } = this.#parts;
    const ignore = () => {};
    return {
      assign: ({ ticket, call }) => {
        this.#invocation = call.invocation;
        io.assign?.(call.invocation);
        report(ticket, { kind: 'done' });
      },
      observe: ({ ticket, timeout, isThorough }) => {
        assert(this.#invocation !== undefined, 'the agent looks only after an invocation');
        runWork(io.observe(this.#invocation, timeout, isThorough), this, (snapshot) =>
          report(ticket, { kind: 'observed', snapshot }),
        );
      },
      perform: ({ ticket, call, step }) => {
        call.steps += 1;
        if (call.steps > STEPS_MAX) this.#breakDown(`${call.invocation.action} does not end`);
        const interrupt = runWork(io.perform(step, call.invocation), this, (findings) => {
          this.#step = undefined;
          const { failure: cause, isHarmless = false } = findings;
          if (cause === undefined) report(ticket, { kind: 'performed', findings });
          else report(ticket, { kind: 'failed', cause, isHarmless });
        });
        this.#step = { ticket, interrupt };
      },
      answer: ({ call, end }) => this.#answer(call, end),
      fail: ({ cause }) => this.#breakDown(cause),
      close: () => this.#interruptStep(),
      'ask-status': askStatus,
      leave: () => this.end(),
      exit: () => this.end(),
      // Simulated calls are no dry runs, and their jobs need no root. The trace has what they say.
      'dry-run': ignore,
      'take-root-step': ignore,
      say: ignore,
      'need-time': ignore,
      'check-dismissal': ignore,
    };
  }

  #interruptStep(): void {
    const step = this.#step;
    if (step === undefined) return;
    this.#step = undefined;
    step.interrupt();
    const result = { kind: 'failed', cause: 'koi has interrupted the script' } as const;
    this.#loop?.feed({ kind: 'result', ticket: step.ticket, result });
  }

  #answer(call: SimCall, end: End): void {
    const { random, scale, askStatus } = this.#parts;
    this.#call = undefined;
    if (call.invocation.action === 'status') this.statuses += 1;
    if (end.reports?.asksStatus) this.after(random.between(0, ASKS_WITHIN), askStatus);
    call.onEnd(EXIT[end.ending], reportOf(end, call.order, { now: this.#now, scale }));
  }

  #breakDown(text: string): void {
    this.#parts.sim.violate('no fault in a core', `agent of ${this.#parts.settings.host}: ${text}`);
  }
}

function describeMove(move: Move<AnyStep>): string {
  if (move.kind === 'wait') return 'waits';
  const what = move.kind === 'end' ? move.ending : move.step.kind;
  return move.say === undefined ? what : `${what}: ${move.say}`;
}
