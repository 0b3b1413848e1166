// One call of koi-runner on its gRPC stream, from the invocation to the result.
import { PassThrough } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { MessageInitShape } from '@bufbuild/protobuf';
import {
  Action,
  type CallResponseSchema,
  type Assignment as WireInvocation,
} from '@koi/gen/koi/agent/v1/agent_service_pb';
import type { Duration } from '@koi/lib/base/time';
import { durationToWire } from '@koi/lib/rpc/wire-value';
import { ServerError, Status } from 'nice-grpc';
import type { Invocation } from '../core/facts/invocation.ts';
import type { End, Reports } from '../core/facts/move.ts';
import type { Call, EndFacts } from './call.ts';
import { callSettingsIn, invocationIn } from './call-invocation.ts';
import { passwordIn } from './call-password.ts';
import { resultOf } from './call-result.ts';
import type { CallSettings } from './call-settings.ts';
import { now, unlessAborted } from './waiting.ts';

export type Response = MessageInitShape<typeof CallResponseSchema>;

/** The time allowed for sending a failure. gRPC does not report when the status of a call has left the process. */
const SENDING_TIME: Duration = 20;

export class CallStream implements Call {
  readonly invocation: Invocation;
  readonly isDryRun: boolean;
  readonly settings: CallSettings;
  readonly isProgramReplaced: boolean;
  /** Why there is no password, if a link is the cause. */
  readonly passwordRefusal: string | undefined;
  readonly #isWatched: () => boolean;
  readonly #controller = new AbortController();
  readonly #responses = new PassThrough({ objectMode: true });
  /** The resolvers of the unanswered questions. koi-runner answers in the order in which they were asked. */
  readonly #questions: ((isGranted: boolean) => void)[] = [];
  #fault: string | undefined;

  /** Throws if the invocation has something unknown. `isWatched`: whether koi would hear a request for a status. */
  constructor(wire: WireInvocation, isWatched: () => boolean) {
    const { text, refusal } = passwordIn(wire);
    this.settings = callSettingsIn(wire, text);
    this.invocation = invocationIn(wire, this.settings.values);
    this.isDryRun = wire.action === Action.DRY_RUN;
    this.isProgramReplaced = wire.programReplaced;
    this.passwordRefusal = refusal;
    this.#isWatched = isWatched;
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Yields the messages for koi-runner until the call ends. After `fail` it then throws a gRPC error. */
  async *responses(): AsyncIterable<Response> {
    yield* this.#responses;
    if (this.#fault !== undefined) throw new ServerError(Status.FAILED_PRECONDITION, this.#fault);
  }

  /** Resolves the oldest unanswered question with koi-runner's answer. */
  takeAnswer(isGranted: boolean): void {
    this.#questions.shift()?.(isGranted);
  }

  say(text: string): void {
    this.#send({ kind: { case: 'log', value: text } });
  }

  hasLease(): Promise<boolean> {
    return unlessAborted(this.#ask({ kind: { case: 'hasLease', value: {} } }), this.signal);
  }

  needTime(time: Duration): Promise<boolean> {
    return this.#ask({ kind: { case: 'needTime', value: durationToWire(time) } });
  }

  asRoot(name: string, ...words: readonly string[]): Promise<boolean> {
    const value = { name, arguments: [...words] };
    return unlessAborted(this.#ask({ kind: { case: 'rootStep', value } }), this.signal);
  }

  end(end: End, facts: EndFacts): void {
    const reports = this.#completed(end.reports ?? {});
    this.#send({ kind: { case: 'result', value: resultOf({ ...end, reports }, facts, now()) } });
    this.close();
  }

  async fail(cause: string): Promise<void> {
    if (!this.signal.aborted) this.#fault = cause;
    this.close();
    await sleep(SENDING_TIME);
  }

  close(): void {
    if (this.signal.aborted) return;
    this.#responses.end();
    this.#controller.abort(new Error('koi interrupted the call'));
    for (const answer of this.#questions.splice(0)) answer(false);
  }

  /** Adds the warning about an unreadable password file to a status, and drops `rest` unless koi-runner watches. */
  #completed({ rest, ...reports }: Reports): Reports {
    const text = this.invocation.action === 'status' ? this.passwordRefusal : undefined;
    // A database that cannot take over without the password fails a check of its own.
    const check = { name: 'password-file', result: 'warning', triedAt: now() } as const;
    return {
      ...reports,
      ...(text !== undefined && { checks: [{ ...check, text }, ...(reports.checks ?? [])] }),
      // A koi-runner that is not watching would miss a request for a status, so it has to ask at its usual times.
      ...(rest !== undefined && this.#isWatched() && { rest }),
    };
  }

  /** Sends a request to koi-runner. Resolves with whether it was granted, and with false if the call has ended. */
  #ask(question: Response): Promise<boolean> {
    if (this.signal.aborted) return Promise.resolve(false);
    this.#send(question);
    return new Promise((resolve) => this.#questions.push(resolve));
  }

  #send(response: Response): void {
    if (!this.signal.aborted) this.#responses.write(response);
  }
}
