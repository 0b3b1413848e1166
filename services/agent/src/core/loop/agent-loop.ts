// The agent's loop: it answers one call after the other by observing, deciding and acting (A5), and watches the server
// between calls. io/resident.ts carries out its effects on a real server, and the simulator on a simulated one.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Action } from '@koi/lib/base/service-action';
import { type Duration, earliest, type Instant, NEVER } from '@koi/lib/base/time';
import type { Decisions } from '../decisions.ts';
import { atCallStart, type CallMemory } from '../facts/call-memory.ts';
import type { Invocation } from '../facts/invocation.ts';
import type { AnyStep, End, Move } from '../facts/move.ts';
import type { AgentEffect, AgentInput, CallOrder, Failure, WorkResult } from './loop-events.ts';
import { statusFingerprintOf } from './status-fingerprint.ts';
import { WatchPace } from './watch-pace.ts';

/** How long an observation waits for the server. Actions that stop the server need no answer, and wait less. */
const ANSWERS_WITHIN: Duration = 3_000;
const ANSWERS_BEFORE_STOP_WITHIN: Duration = 200;

/**
 * The time in which an interrupted call must end. Otherwise the process exits, since the call may still change
 * something.
 */
export const UNWINDS_WITHIN: Duration = 2_000;

/**
 * The extra time for an interrupted call after this process was paused: the timer fires first, although a result may be
 * waiting.
 */
const WAKES_WITHIN: Duration = 10;

/** The agent exits after this time without a server, a job or a call: koi-runner is gone or has removed the service. */
export const IDLE_MAX: Duration = 30_000;

/** The inputs from lib/src/loop/loop.ts. */
type ClockInput = { readonly kind: 'time' | 'late' | 'wall' };

/** What the loop waits for. */
type PendingWork<Call, Step> =
  | { readonly kind: 'watch'; readonly invocation: Invocation }
  | { readonly kind: 'assign' | 'root-step' | 'dry-run' | 'observe'; readonly call: Call }
  | { readonly kind: 'pause'; readonly call: Call; readonly until: Instant }
  | StepWork<Call, Step>;

interface StepWork<Call, Step> {
  readonly kind: 'step';
  readonly call: Call;
  readonly step: Step;
  readonly since: Instant;
}

/** Work that changes nothing, so that an interruption need not wait for its end. */
const READ_ONLY: ReadonlySet<PendingWork<never, never>['kind']> = new Set([
  'watch',
  'observe',
  'pause',
]);

type Effects<Call, Step> = readonly AgentEffect<Call, Step>[];

/** The agent's state machine. It turns calls and the results of its work into effects, and does no I/O itself. */
export class AgentLoop<
  Call extends CallOrder,
  Snapshot,
  Step extends AnyStep,
  Findings,
  Memory extends CallMemory,
> {
  readonly #decisions: Decisions<Snapshot, Step, Findings, Memory>;
  #memory: Memory;
  /** The last invocation that the database has got, and the last snapshot. */
  #invocation: Invocation | undefined;
  #snapshot: Snapshot | undefined;
  /** The `statusFingerprintOf` the last answer, if that call was a status. */
  #lastStatusFingerprint: string | undefined;
  /** The call whose answer koi-runner waits for. Work for any other call is interrupted. */
  #call: Call | undefined;
  #work: PendingWork<Call, Step> | undefined;
  /** The number of the present work. A result with another number belongs to an abandoned observation. */
  #ticket = 0;
  /** The steps of root that jobs wait for, oldest first. */
  readonly #rootRequests: number[] = [];
  /** When the process exits unless the work of an interrupted call has ended. */
  #unwoundBy = NEVER;
  readonly #pace: WatchPace;
  #calledAt: Instant;
  #isOver = false;

  constructor(decisions: Decisions<Snapshot, Step, Findings, Memory>, now: Instant) {
    this.#decisions = decisions;
    this.#memory = decisions.noMemory;
    this.#pace = new WatchPace(decisions.mayDoze === true, now);
    this.#calledAt = now;
  }

  get deadline(): Instant {
    if (this.#isOver) return NEVER;
    const pausesUntil = this.#work?.kind === 'pause' ? this.#work.until : NEVER;
    return earliest(this.#pace.deadline, this.#unwoundBy, pausesUntil);
  }

  /** Handles one input, and returns the effects to carry out, in order. */
  step(
    input: AgentInput<Call, Snapshot, Findings> | ClockInput,
    now: Instant,
  ): Effects<Call, Step> {
    if (this.#isOver) return input.kind === 'call' ? [{ kind: 'close', call: input.call }] : [];
    switch (input.kind) {
      case 'call':
        return [...this.#closeCall(), ...this.#accept(input.call, now)];
      case 'interrupted':
        return input.call === this.#call ? this.#interrupt(now) : [];
      case 'result':
        return input.ticket === this.#ticket ? this.#takeResult(input.result, now) : [];
      case 'root-needed':
        this.#rootRequests.push(input.request);
        return [{ kind: 'ask-status' }];
      case 'wake':
        return this.#watch(now);
      case 'dismissed':
        return this.#leave();
      case 'time':
        return this.#passTime(now);
      case 'late':
        this.#unwoundBy = Math.max(this.#unwoundBy, now + WAKES_WITHIN);
        return [];
      case 'wall':
        return [];
    }
  }

  #passTime(now: Instant): Effects<Call, Step> {
    if (now >= this.#unwoundBy) {
      this.#isOver = true;
      return [{ kind: 'exit' }];
    }
    const work = this.#work;
    const effects = work?.kind === 'pause' && now >= work.until ? this.#observe(work.call) : [];
    if (now < this.#pace.deadline) return effects;
    const needsStatus = this.#pace.take(now) === 'status' && this.#work === undefined;
    const look: Effects<Call, Step> = needsStatus ? [{ kind: 'ask-status' }] : this.#watch(now);
    return [...effects, { kind: 'check-dismissal' }, ...look];
  }

  /** Records the work as the present one, and returns its ticket. */
  #beginWork(work: PendingWork<Call, Step>): number {
    this.#work = work;
    this.#ticket += 1;
    return this.#ticket;
  }

  /** Whether the present work may change something, so that a new call has to wait for its end. */
  get #mayChange(): boolean {
    return this.#work !== undefined && !READ_ONLY.has(this.#work.kind);
  }

  get #hasJob(): boolean {
    return this.#snapshot !== undefined && this.#decisions.hasJob(this.#snapshot);
  }

  get #hasServer(): boolean {
    return this.#snapshot !== undefined && this.#decisions.hasServer(this.#snapshot);
  }

  /**
   * Closes the present call without an answer. koi runs one script at a time, so nobody waits for it once the next call
   * arrives.
   */
  #closeCall(): Effects<Call, Step> {
    const call = this.#call;
    this.#call = undefined;
    return call === undefined ? [] : [{ kind: 'close', call }];
  }

  #accept(call: Call, now: Instant): Effects<Call, Step> {
    this.#call = call;
    if (!this.#mayChange) return this.#beginCall(call);
    this.#unwoundBy = earliest(this.#unwoundBy, now + UNWINDS_WITHIN);
    return [];
  }

  #beginCall(call: Call): Effects<Call, Step> {
    // A new process would have to restart a running copy, so this process stays until the copy ends.
    if (call.isProgramReplaced && !this.#hasJob) return this.#leave();
    return [{ kind: 'assign', ticket: this.#beginWork({ kind: 'assign', call }), call }];
  }

  #interrupt(now: Instant): Effects<Call, Step> {
    this.#call = undefined;
    if (!this.#mayChange) this.#endWork(now);
    return [];
  }

  /** Records that a call's last work has ended. */
  #endWork(now: Instant): void {
    this.#work = undefined;
    this.#unwoundBy = NEVER;
    this.#calledAt = now;
  }

  #endCall(now: Instant): void {
    this.#call = undefined;
    this.#endWork(now);
  }

  /** Closes the present call, and ends the process in an orderly way. */
  #leave(): Effects<Call, Step> {
    this.#isOver = true;
    return [...this.#closeCall(), { kind: 'leave' }];
  }

  #takeResult(result: WorkResult<Snapshot, Findings>, now: Instant): Effects<Call, Step> {
    const work = this.#work;
    if (work === undefined) return [];
    if (result.kind === 'observed') this.#snapshot = result.snapshot;
    if (work.kind === 'watch') {
      this.#work = undefined;
      // After a failed observation the status meets the same error, and reports it.
      const isQuiet =
        result.kind === 'observed' && this.#isQuiet(result.snapshot, work.invocation, now);
      if (isQuiet) return [];
      this.#pace.stopDozing(now);
      return [{ kind: 'ask-status' }];
    }
    this.#recordSuccess(work, result, now);
    const { call } = work;
    if (call !== this.#call) {
      this.#endWork(now);
      return this.#call === undefined ? [] : this.#beginCall(this.#call);
    }
    if (work.kind === 'dry-run') return this.#endDryRun(call, result, now);
    switch (result.kind) {
      case 'done':
        return this.#prepare(call, now);
      case 'observed':
        return this.#decide(call, result.snapshot, now);
      case 'performed':
        return this.#observe(call);
      case 'failed':
        return work.kind === 'step'
          ? this.#failStep(work, result, now)
          : this.#fail(call, result, now);
    }
  }

  /** Records the result of work that has succeeded, even if its call was interrupted. */
  #recordSuccess(
    work: PendingWork<Call, Step>,
    result: WorkResult<Snapshot, Findings>,
    now: Instant,
  ): void {
    if (result.kind === 'failed') return;
    if (work.kind === 'assign' && !work.call.isDryRun) this.#invocation = work.call.invocation;
    if (work.kind === 'root-step') this.#rootRequests.shift();
    if (work.kind === 'step' && result.kind === 'performed') {
      const outcome = { step: work.step, ...result.findings, duration: now - work.since };
      this.#memory = this.#decisions.withOutcome(this.#memory, outcome);
    }
  }

  /** Starts what follows the invocation: the dry run, a pending step of root, or else the call's first observation. */
  #prepare(call: Call, now: Instant): Effects<Call, Step> {
    if (call.isDryRun) {
      return [{ kind: 'dry-run', ticket: this.#beginWork({ kind: 'dry-run', call }), call }];
    }
    const [request] = this.#rootRequests;
    if (request !== undefined) {
      const ticket = this.#beginWork({ kind: 'root-step', call });
      return [{ kind: 'take-root-step', ticket, call, request }];
    }
    this.#memory = atCallStart(this.#memory, now);
    return this.#observe(call);
  }

  #observe(call: Call): Effects<Call, Step> {
    const ticket = this.#beginWork({ kind: 'observe', call });
    return [{ kind: 'observe', ticket, ...observeOptionsFor(call.invocation.action) }];
  }

  #decide(call: Call, snapshot: Snapshot, now: Instant): Effects<Call, Step> {
    try {
      const { rule, move, memory } = this.#decisions.decide(
        snapshot,
        call.invocation,
        this.#memory,
        now,
      );
      this.#memory = memory;
      return this.#makeMove(call, this.#withoutFalseDecline(call, move, snapshot), rule, now);
    } catch (error) {
      return this.#fail(call, { cause: messageOf(error) }, now);
    }
  }

  /**
   * Turns a declined promotion into a failure if the server may take writes (A11). After a decline koi-runner releases
   * the lease without a demotion. After a failure it stops the server.
   */
  #withoutFalseDecline({ invocation }: Call, move: Move<Step>, snapshot: Snapshot): Move<Step> {
    const declines =
      invocation.action === 'promote' && move.kind === 'end' && move.ending === 'declined';
    if (!declines || !this.#decisions.mayTakeWrites(snapshot, invocation)) return move;
    const say = `the promotion failed, but the server may already be accepting writes: ${move.say}`;
    return { ...move, ending: 'failed', say };
  }

  #makeMove(call: Call, move: Move<Step>, rule: string, now: Instant): Effects<Call, Step> {
    if (move.kind === 'end') return this.#answer(call, move, rule, now);
    if (move.kind === 'wait') {
      this.#beginWork({ kind: 'pause', call, until: now + move.duration });
      return [];
    }
    const { step, say, needsTime } = move;
    const effects: AgentEffect<Call, Step>[] = [...logEffects(call, say)];
    if (needsTime !== undefined) effects.push({ kind: 'need-time', call, time: needsTime });
    const ticket = this.#beginWork({ kind: 'step', call, step, since: now });
    return [...effects, { kind: 'perform', ticket, call, step }];
  }

  #failStep(
    { call, step, since }: StepWork<Call, Step>,
    { cause, isHarmless = false }: Failure,
    now: Instant,
  ): Effects<Call, Step> {
    const outcome = { step, failure: cause, isHarmless, duration: now - since };
    this.#memory = this.#decisions.withOutcome(this.#memory, outcome);
    // Other actions end with the failure.
    const { action } = call.invocation;
    const isLogged =
      action === 'master-changed' || (action === 'status' && !this.#decisions.isReported(step));
    return [
      ...logEffects(call, isLogged ? `${step.kind}: ${cause}` : undefined),
      ...this.#observe(call),
    ];
  }

  #answer(call: Call, end: End, rule: string, now: Instant): Effects<Call, Step> {
    const { action } = call.invocation;
    const isStopped = action === 'stop' && end.ending === 'ok';
    const before = this.#lastStatusFingerprint;
    this.#lastStatusFingerprint = action === 'status' ? statusFingerprintOf(end) : undefined;
    const isSteady = action === 'status' && end.reports?.rest !== undefined;
    this.#pace.noteAnswer({ isSteady, hasNews: this.#lastStatusFingerprint !== before }, now);
    this.#endCall(now);
    return [
      // koi-runner logs why a host declines.
      ...logEffects(call, end.ending === 'declined' ? undefined : end.say),
      { kind: 'answer', call, end, rule, isStopped },
      ...(isStopped ? this.#leave() : []),
    ];
  }

  #endDryRun(
    call: Call,
    result: WorkResult<Snapshot, Findings>,
    now: Instant,
  ): Effects<Call, Step> {
    const refusal = result.kind === 'failed' ? `refused: ${result.cause}` : undefined;
    const end: End = { kind: 'end', ending: refusal === undefined ? 'ok' : 'failed' };
    this.#endCall(now);
    return [...logEffects(call, refusal), { kind: 'answer', call, end }, ...this.#leave()];
  }

  /**
   * Ends the call with a fault of the agent. That is not a fault of the database, and koi continues without the agent
   * (A6).
   */
  #fail(call: Call, { cause, isSystemError }: Failure, now: Instant): Effects<Call, Step> {
    this.#endCall(now);
    // An unreadable file would stop the next process too. After any other error this process ends, and a new one tries
    // again.
    this.#isOver = !isSystemError;
    return [{ kind: 'fail', call, cause, isFatal: this.#isOver }];
  }

  /**
   * Observes the server between calls, or exits after a long idle time. It takes no step, since koi may be in
   * maintenance.
   */
  #watch(now: Instant): Effects<Call, Step> {
    if (this.#work !== undefined) return [];
    if (this.#invocation === undefined || !(this.#hasServer || this.#hasJob)) {
      return now - this.#calledAt > IDLE_MAX ? this.#leave() : [];
    }
    const invocation: Invocation = { ...this.#invocation, action: 'status' };
    const ticket = this.#beginWork({ kind: 'watch', invocation });
    return [{ kind: 'observe', ticket, ...observeOptionsFor('status') }];
  }

  /** Whether a status would neither take a step nor report anything new. */
  #isQuiet(snapshot: Snapshot, invocation: Invocation, now: Instant): boolean {
    try {
      const before = atCallStart(this.#memory, now);
      const { move, memory } = this.#decisions.decide(snapshot, invocation, before, now);
      // The message of this trial status was not logged, so it must not be remembered.
      this.#memory = { ...memory, said: before.said };
      return move.kind === 'end' && statusFingerprintOf(move) === this.#lastStatusFingerprint;
    } catch {
      // The status meets the same error, and reports it.
      return false;
    }
  }
}

/** Returns how long an observation for this action waits for the server, and whether it is thorough. */
function observeOptionsFor(action: Action): {
  readonly timeout: Duration;
  readonly isThorough: boolean;
} {
  const isStopping = action === 'demote' || action === 'stop' || action === 'failed';
  return {
    timeout: isStopping ? ANSWERS_BEFORE_STOP_WITHIN : ANSWERS_WITHIN,
    isThorough: action === 'status' || action === 'before-demote',
  };
}

/** Returns the effect that logs `text`, or no effect if there is no text. */
function logEffects<Call>(call: Call, text: string | undefined): Effects<Call, never> {
  return text === undefined ? [] : [{ kind: 'say', call, text }];
}
