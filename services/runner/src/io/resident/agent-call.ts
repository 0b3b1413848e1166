// One call of a resident agent: sends the assignment, answers the agent's questions, and waits for the result. Both
// koi-runner and the client of scripts use this.
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import type { CallResponse, RootStep } from '@koi/gen/koi/agent/v1/agent_service_pb';
import { quoted } from '@koi/lib/base/escape-control-characters';
import { EXIT_CODES } from '@koi/lib/base/service-action';
import type { Duration } from '@koi/lib/base/time';
import { CHECK_NAME_PATTERN } from '@koi/lib/protocol/service-health';
import type { AgentAction } from '@koi/lib/protocol/wire-agent';
import { hasLease } from '../process/lease-file.ts';
import { findLiving, readWork } from '../process/living-process.ts';
import { whenGone } from '../process/when-gone.ts';
import { requestMoreTime } from '../reports/report-directory.ts';
import { type AgentConnection, causeOf, isBroken, paced } from './agent-connection.ts';
import { AgentSilence } from './agent-silence.ts';
import type { AssignmentMessage, Variables } from './assignment-message.ts';
import { type Answer, answerFromResult, millisecondsFromWire } from './result-message.ts';

/** An agent is replaced if it answers no ping for so long. A pause of this process counts as one ping. */
const SILENCE_MAX: Duration = 4_000;
const PING_EVERY: Duration = 1_000;

/** How long the stream of a call may stay open after its result. */
const ENDS_WITHIN: Duration = 2_000;

/** The most time that an agent may ask for, as with koi_need_time. */
const NEEDED_TIME_MAX: Duration = 999_999_999;

const ROOT_ARGUMENTS_MAX = 256;
const ROOT_ARGUMENT = /^\P{Cc}{0,4096}$/u;

export interface CallOptions {
  readonly action: AgentAction;
  /** The environment of the script in whose place the agent is called. */
  readonly variables: Variables;
  /** Cancels the call. */
  readonly signal: AbortSignal;
  readonly say: (text: string) => void;
  /** Runs a program as root, with that environment. Resolves with whether it has succeeded. */
  readonly runAsRoot: (file: string, parameters: readonly string[]) => Promise<boolean>;
}

export type CallEnd =
  | ({ readonly kind: 'answered' } & Answer)
  /** A6: the agent runs, but cannot tell anything about the service. */
  | { readonly kind: 'fault'; readonly cause: string }
  /** The agent has ended or has been killed, without a result. */
  | { readonly kind: 'lost' }
  | { readonly kind: 'cancelled' };

/**
 * Whether koi-runner can call the connected agent directly, because the agent's script would only pass this action on
 * to it.
 */
export function needsNoScript(
  { directory }: AgentConnection,
  action: AgentAction,
  variables: Variables,
): boolean {
  const { KOI_AGENT: agent = '', KOI_REASON: reason, KOI_IS_REMOVED: removed } = variables;
  if (reason === 'lost-lease' || removed === '1' || !directory.isOf(agent)) return false;
  // New settings may name a program that is missing, or another user for the agent. The script checks that.
  return action !== 'start' || directory.hasSettings(variables);
}

/**
 * Whether the lease of the epoch in a script's environment still holds, like koi_has_lease. Also true without
 * KOI_LEASE, since there is no lease to check then.
 */
export function holdsLease({ KOI_LEASE: directory = '', KOI_EPOCH: epoch }: Variables): boolean {
  return directory === '' || hasLease(directory, Number(epoch));
}

/**
 * Sends one action to a resident agent, answers its requests, and returns how the call has ended. Kills the agent if it
 * hangs or the call breaks off, and after a successful stop.
 */
export async function callAgent(
  connection: AgentConnection,
  assignment: AssignmentMessage,
  options: CallOptions,
): Promise<CallEnd> {
  const end = await new AgentCall(connection, options).run(assignment);
  if (end.kind === 'lost') connection.kill();
  if (end.kind === 'answered' && options.action === 'stop' && end.code === EXIT_CODES.ok)
    await endAfterStop(connection, end.runningFile);
  return end;
}

/**
 * Kills the agent after a stop and waits for its end, because koi counts every process that outlives a stop. Only one
 * that hangs in the kernel outlasts this wait.
 */
async function endAfterStop(connection: AgentConnection, runningFile: string): Promise<void> {
  if (runningFile !== '') connection.directory.noteStopped(runningFile);
  connection.directory.noteIntendedEnd();
  connection.kill();
  const { promise, resolve } = Promise.withResolvers<void>();
  const isGone = () => findLiving(connection.process) === undefined;
  await promise.finally(whenGone({ isGone, onGone: resolve, onLate: resolve }));
}

type Responses = AsyncIterator<CallResponse>;

class AgentCall {
  readonly #connection: AgentConnection;
  readonly #options: CallOptions;
  readonly #requests = new PassThrough({ objectMode: true });
  readonly #ending = new AbortController();
  readonly #silence = new AgentSilence(() => readWork(this.#connection.process.pid));

  constructor(connection: AgentConnection, options: CallOptions) {
    this.#connection = connection;
    this.#options = options;
  }

  async run(assignment: AssignmentMessage): Promise<CallEnd> {
    if (this.#options.signal.aborted) return { kind: 'cancelled' };
    const cancel = () => this.#ending.abort();
    this.#options.signal.addEventListener('abort', cancel);
    const pings = setInterval(() => this.#ping(), PING_EVERY);
    const { signal } = this.#ending;
    this.#requests.write({ kind: { case: 'assignment', value: assignment } });
    try {
      const responses = paced(this.#connection.client.call(this.#requests, { signal }));
      const end = await this.#converse(responses, assignment);
      void this.#awaitEnd(responses);
      return end;
    } catch (error) {
      const end = this.#endBy(error);
      cancel();
      return end;
    } finally {
      clearInterval(pings);
      this.#options.signal.removeEventListener('abort', cancel);
      this.#requests.end();
    }
  }

  /** Handles the agent's log lines and requests until its result arrives. */
  async #converse(responses: Responses, assignment: AssignmentMessage): Promise<CallEnd> {
    for (let next = await responses.next(); !next.done; next = await responses.next()) {
      const { kind } = next.value;
      this.#ending.signal.throwIfAborted();
      this.#silence.end();
      if (kind.case === 'result')
        return { kind: 'answered', ...answerFromResult(kind.value, assignment.inSync?.number) };
      if (kind.case === 'log') this.#options.say(kind.value);
      else await this.#answer(await this.#grants(kind));
    }
    return { kind: 'lost' };
  }

  /**
   * Gives the agent time to end its stream before the call is cancelled: an HTTP/2 server closes a connection with many
   * cancelled calls.
   */
  async #awaitEnd(responses: Responses): Promise<void> {
    const limit = setTimeout(() => this.#ending.abort(), ENDS_WITHIN).unref();
    // Nothing after the result counts, not even an error.
    await responses.next().catch(() => {});
    clearTimeout(limit);
    this.#ending.abort();
  }

  /**
   * Sends an answer, and waits while the stream is full. Answers must not pile up for an agent that asks and does not
   * read.
   */
  async #answer(isGranted: boolean): Promise<void> {
    const hasRoom = this.#requests.write({ kind: { case: 'granted', value: isGranted } });
    if (!hasRoom) await once(this.#requests, 'drain', { signal: this.#ending.signal });
  }

  /** Carries out a request of the agent, and returns whether it is granted. */
  async #grants(question: CallResponse['kind']): Promise<boolean> {
    switch (question.case) {
      case 'hasLease':
        return holdsLease(this.#options.variables);
      case 'needTime':
        return this.#grantTime(millisecondsFromWire(question.value));
      case 'rootStep':
        return await this.#takeRootStep(question.value);
      default:
        throw new Error('it sent a message that koi does not recognise');
    }
  }

  #grantTime(time: Duration): boolean {
    const {
      KOI_TELL: directory,
      KOI_TIME_SET: fixed,
      KOI_REASON: reason,
    } = this.#options.variables;
    if (fixed || reason === 'lost-lease' || !(time >= 0 && time <= NEEDED_TIME_MAX)) return false;
    if (directory) requestMoreTime(directory, time);
    return true;
  }

  /** Runs the agent's program `root-step` as root, if the request is valid. Returns whether it has succeeded. */
  async #takeRootStep({ name, arguments: words }: RootStep): Promise<boolean> {
    const { variables, say, runAsRoot } = this.#options;
    const isValid =
      CHECK_NAME_PATTERN.test(name) &&
      words.length <= ROOT_ARGUMENTS_MAX &&
      words.every((word) => ROOT_ARGUMENT.test(word));
    if (isValid) return await runAsRoot(`${variables['KOI_AGENT']}/root-step`, [name, ...words]);
    say(`koi refused the agent's step ${quoted(name)}: its name or an argument is invalid`);
    return false;
  }

  #ping(): void {
    if (this.#silence.add(PING_EVERY) >= SILENCE_MAX) {
      this.#options.say(
        `the agent has not responded for ${SILENCE_MAX / 1_000} s: koi is replacing it`,
      );
      this.#ending.abort();
      return;
    }
    // An error status is an answer, too. A broken connection ends the call.
    const heard = () => this.#silence.end();
    this.#connection.client.ping({}, { signal: this.#ending.signal }).then(heard, heard);
  }

  /** Translates an error into the end of the call. */
  #endBy(error: unknown): CallEnd {
    if (this.#options.signal.aborted) return { kind: 'cancelled' };
    if (this.#ending.signal.aborted) return { kind: 'lost' };
    if (!isBroken(error)) return { kind: 'fault', cause: causeOf(error) };
    this.#connection.giveUp(error, this.#options.say);
    return { kind: 'lost' };
  }
}
