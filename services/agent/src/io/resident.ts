// The resident agent: it answers one call after the other by observing, deciding and acting (A5), and watches the
// server between calls.
import { messageOf } from '@koi/lib/base/caught-error';
import { ACTIONS } from '@koi/lib/base/service-action';
import type { Duration } from '@koi/lib/base/time';
import type { Decisions } from '../core/decisions.ts';
import type { Assignment } from '../core/facts/agent-assignment.ts';
import { atCallStart, type CallMemory } from '../core/facts/agent-memory.ts';
import { type AnyStep, type End, EXIT, type Taken } from '../core/facts/move.ts';
import { assignmentIn } from './call-environment.ts';
import { type Agent, type Database, Declined, type Task } from './database.ts';
import { gistOf, reportLines } from './report-lines.ts';
import { StubCall } from './stub-call.ts';
import type { Environment, Link } from './stub-link.ts';
import { now, pause, unlessAborted, within } from './waiting.ts';

const watchEvery: Duration = 1_000;

/** How long a look waits for the server. Actions that stop it need no answer. */
const answerMax: Duration = 3_000;
const answerMaxBeforeStop: Duration = 200;

/** An interrupted call that has not ended by then may still change something, so the process ends instead. */
const unwindMax: Duration = 2_000;

/** Without a server, a job or a call for so long, koi-runner is gone or has removed the service. */
const idleMax: Duration = 30_000;

export interface ResidentProcess {
  /** Writes to koi's log outside of a call. */
  log(text: string): void;
  exit(): void;
  /** Whether koi's files are gone, so that no call will come any more. */
  isUninstalled(): boolean;
}

export class Resident<Seen, Act extends AnyStep, Found, Known extends CallMemory> implements Agent {
  readonly #link: Link;
  readonly #process: ResidentProcess;
  readonly #decisions: Decisions<Seen, Act, Found, Known>;
  readonly #database: Database<Seen, Act, Found>;
  #memory: Known;
  #assignment: Assignment | undefined;
  #snapshot: Seen | undefined;
  #call: StubCall | undefined;
  /** Ends when the present call or look has. */
  #work: Promise<void> = Promise.resolve();
  #watch: AbortController | undefined;
  #calledAt = now();
  /** What koi has last heard from a status. */
  #told = '';
  /** Steps of root that jobs need. Only a call has a stub that can take them. */
  #forRoot: ((call: StubCall) => Promise<void>)[] = [];

  constructor(
    link: Link,
    process: ResidentProcess,
    decisions: Decisions<Seen, Act, Found, Known>,
    open: (agent: Agent) => Database<Seen, Act, Found>,
  ) {
    this.#link = link;
    this.#process = process;
    this.#decisions = decisions;
    this.#memory = decisions.noMemory;
    this.#database = open(this);
  }

  run(): void {
    this.#link.listen({
      onCall: (id, environment) => this.#begin(new StubCall(id, this.#link), environment),
      onDone: (id, code) => this.#callOf(id)?.rootStepEnded(code),
      onCancel: (id) => this.#callOf(id)?.close(),
    });
    setInterval(() => this.wake(), watchEvery);
  }

  background(signal: AbortSignal): Task {
    return {
      signal,
      say: (text) => this.log(text),
      asRoot: (name, ...words) => {
        const { promise, resolve } = Promise.withResolvers<boolean>();
        this.#forRoot.push(async (call) =>
          resolve(!signal.aborted && (await call.asRoot(name, ...words))),
        );
        this.askStatus();
        return unlessAborted(promise, signal);
      },
    };
  }

  askStatus(): void {
    this.#link.askStatus();
  }

  log(text: string): void {
    this.#process.log(text);
  }

  wake(): void {
    if (this.#link.isAbandoned || this.#process.isUninstalled()) this.#leave();
    if (this.#call !== undefined || this.#watch !== undefined) return;
    if (!this.#hasWork) {
      if (now() - this.#calledAt > idleMax) this.#leave();
      return;
    }
    const watch = new AbortController();
    this.#watch = watch;
    this.#work = this.#lookAround(watch.signal).finally(() => {
      this.#watch = undefined;
    });
  }

  get #hasWork(): boolean {
    return (
      this.#hasJob || (this.#snapshot !== undefined && this.#decisions.hasServer(this.#snapshot))
    );
  }

  get #hasJob(): boolean {
    return this.#snapshot !== undefined && this.#decisions.hasJob(this.#snapshot);
  }

  #callOf(id: string): StubCall | undefined {
    return this.#call?.id === id ? this.#call : undefined;
  }

  #leave(): void {
    this.#link.sayGoodbye();
    this.#process.exit();
  }

  /** Asks for a status if that would do or report something. Only a call acts: koi may be in maintenance. */
  async #lookAround(signal: AbortSignal): Promise<void> {
    if (this.#assignment === undefined) return;
    const assignment = { ...this.#assignment, action: 'status' } as const;
    try {
      const snapshot = await this.#observe(assignment, this.background(signal));
      const { move, memory } = this.#decisions.decide(
        snapshot,
        assignment,
        atCallStart(this.#memory, now()),
        now(),
      );
      this.#memory = { ...memory, said: this.#memory.said };
      if (move.kind !== 'end' || toldBy(move) !== this.#told) this.askStatus();
    } catch {
      // The status meets the same error, and reports it.
      if (!signal.aborted) this.askStatus();
    }
  }

  #begin(call: StubCall, environment: Environment): void {
    // koi runs one script at a time, so the stub of an earlier call is gone.
    this.#call?.close();
    this.#watch?.abort();
    this.#call = call;
    this.#work = within(unwindMax, this.#work).then(
      () => this.#serve(call, environment),
      () => this.#process.exit(),
    );
  }

  async #serve(call: StubCall, environment: Environment): Promise<void> {
    try {
      await this.#answer(call, environment);
    } catch (error) {
      if (call.signal.aborted) return;
      // A6: a fault of the agent is none of the database, and the stub does without it.
      call.send([['fault', messageOf(error)]]);
      // A file that cannot be read would stop the next process, too. After anything else, that one looks anew.
      if (!(error instanceof Error && 'syscall' in error)) this.#process.exit();
    } finally {
      call.close();
      if (this.#call === call) this.#call = undefined;
      this.#calledAt = now();
    }
  }

  async #answer(call: StubCall, environment: Environment): Promise<void> {
    call.signal.throwIfAborted();
    // An upgrade has replaced this program. A copy would have to begin anew, so that ends first.
    const isOutdated = environment['AGENT_IS_OUTDATED'] === '1' && !this.#hasJob;
    if (isOutdated) return this.#leave();
    const action = ACTIONS.find((name) => name === environment['AGENT_ACTION']);
    const assignment = assignmentIn(action ?? 'status', environment);
    await this.#database.assign(assignment, environment);
    if (action === undefined) return await this.#dryRun(call);
    this.#assignment = assignment;
    for (let step = this.#forRoot[0]; step !== undefined; step = this.#forRoot[0]) {
      await step(call);
      this.#forRoot.shift();
    }
    const { end, rule } = await this.#converge(assignment, call);
    // The stub logs why a host declines.
    if (end.say !== undefined && end.ending !== 'declined') call.say(end.say);
    call.send([...reportLines(end.reports ?? {}, now()), ['rule', rule]]);
    if (end.ending === 'declined') call.send([['declined', end.say ?? '']]);
    this.#told = action === 'status' ? toldBy(end) : '';
    const isOver = action === 'stop' && end.ending === 'ok';
    if (isOver) call.send([['stopped', this.#database.runningFile]]);
    call.exit(EXIT[end.ending]);
    if (isOver) this.#leave();
  }

  async #dryRun(call: StubCall): Promise<void> {
    try {
      await this.#database.dryRun?.(call);
      call.exit(EXIT.ok);
    } catch (error) {
      call.say(`refused: ${messageOf(error)}`);
      call.exit(EXIT.failed);
    }
    this.#leave();
  }

  async #converge(assignment: Assignment, call: StubCall): Promise<{ end: End; rule: string }> {
    this.#memory = atCallStart(this.#memory, now());
    for (;;) {
      const snapshot = await this.#observe(assignment, call);
      const { rule, move, memory } = this.#decisions.decide(
        snapshot,
        assignment,
        this.#memory,
        now(),
      );
      this.#memory = memory;
      if (move.kind === 'end') return { end: move, rule };
      if (move.kind === 'wait') await pause(move.duration, call.signal);
      if (move.kind !== 'step') continue;
      if (move.say !== undefined) call.say(move.say);
      if (move.needsTime !== undefined) call.send([['need-time', `${move.needsTime}`]]);
      const start = now();
      const outcome = await this.#perform(move.step, assignment, call);
      const duration = now() - start;
      this.#memory = this.#decisions.withOutcome(this.#memory, { ...outcome, duration });
    }
  }

  async #observe({ action }: Assignment, task: Task): Promise<Seen> {
    const isStopping = action === 'demote' || action === 'stop' || action === 'failed';
    const look = this.#database.observe(
      isStopping ? answerMaxBeforeStop : answerMax,
      action === 'status' || action === 'before-demote',
    );
    this.#snapshot = await unlessAborted(look, task.signal);
    return this.#snapshot;
  }

  async #perform(
    step: Act,
    { action }: Assignment,
    call: StubCall,
  ): Promise<Taken<Act> | (Taken<Act> & Found)> {
    call.signal.throwIfAborted();
    try {
      return { step, ...(await this.#database.perform(step, call)) };
    } catch (error) {
      call.signal.throwIfAborted();
      const failure = messageOf(error);
      // Other actions end with the failure.
      const isReported = this.#decisions.isReported(step);
      if (action === 'master-changed' || (action === 'status' && !isReported))
        call.say(`${step.kind}: ${failure}`);
      return { step, failure, isHarmless: error instanceof Declined };
    }
  }
}

function toldBy({ ending, reports }: End): string {
  return `${ending} ${gistOf(reports ?? {})}`;
}
