// Follows one action that koi-runner passes to a resident agent itself, in place of the agent's script.
import { once } from 'node:events';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { ScriptEnd } from '../../core/facts/input.ts';
import { hasLease } from '../process/lease-file.ts';
import { type CallEnd, type CallOptions, callAgent, holdsLease } from '../resident/agent-call.ts';
import type { AgentConnection } from '../resident/agent-connection.ts';
import { assignmentOf, type Variables } from '../resident/assignment-message.ts';
import { FileReadings } from '../resident/file-readings.ts';
import type { Answer } from '../resident/result-message.ts';
import type { RunOrder } from './run-directory.ts';
import { ScriptRun } from './script-run.ts';
import type { ScriptState } from './script-state.ts';
import type { ScriptPlan } from './script-wrapper.ts';
import { watchTimeLimit } from './time-limit.ts';

/**
 * How long after its time limit a call's result is still read. After a pause of this process the timer is due first,
 * although the result may be waiting.
 */
const READING_TIME: Duration = 50;

/** Checks whether a path exists. */
const presences = new FileReadings((_, status) => status !== undefined);

export interface CallRunOptions {
  readonly order: RunOrder;
  readonly plan: ScriptPlan;
  readonly connection: AgentConnection;
  readonly leaseDirectory: string;
  readonly state: ScriptState;
}

export type CallOutcome =
  | ({ readonly kind: 'answered' } & Answer)
  | { readonly kind: 'ended'; readonly end: ScriptEnd }
  /** M4: a promotion was not started. */
  | { readonly kind: 'no-lease' }
  /** The script has to take the action: it starts another agent, does without one, or finds the service gone. */
  | { readonly kind: 'unanswered' };

export class CallRun {
  readonly order: RunOrder;
  readonly #options: CallRunOptions;
  readonly #variables: Variables;
  readonly #cancelling = new AbortController();
  #reason: ScriptEnd | undefined;

  constructor(options: CallRunOptions) {
    const { order, plan, leaseDirectory } = options;
    this.order = order;
    this.#options = options;
    // The wrapper does the same for a script.
    const isLeased = order.action === 'promote' || (order.action === 'status' && this.#isPromoted);
    this.#variables = { ...plan.environment, ...(isLeased && { KOI_LEASE: leaseDirectory }) };
  }

  get #isPromoted(): boolean {
    return this.#options.plan.environment['KOI_IS_PROMOTED'] === '1';
  }

  async run(): Promise<CallOutcome> {
    const cancelLimit = watchTimeLimit(this.order, this.#options.state.reportFiles, (end) => {
      setTimeout(() => this.end(end), READING_TIME);
    });
    try {
      const end = await this.#call();
      if (end.kind === 'answered' || end.kind === 'no-lease') return end;
      if (end.kind === 'fault') this.#say(`the agent cannot perform this action: ${end.cause}`);
      const reason = this.#reason ?? (end.kind === 'lost' ? this.#endByDeadman() : undefined);
      return reason === undefined ? { kind: 'unanswered' } : { kind: 'ended', end: reason };
    } finally {
      cancelLimit();
    }
  }

  /** Ends the call early. If there are several reasons, the first one counts. */
  end(reason: ScriptEnd): void {
    this.#reason ??= reason;
    this.#cancelling.abort();
  }

  async #call(): Promise<CallEnd | Extract<CallOutcome, { kind: 'no-lease' | 'unanswered' }>> {
    const { connection, plan } = this.#options;
    const { action } = this.order;
    const { signal } = this.#cancelling;
    const options: CallOptions = {
      action,
      variables: this.#variables,
      signal,
      say: (text) => this.#say(text),
      runAsRoot: (file, parameters) => this.#runStep({ ...plan, file, parameters }),
    };
    try {
      const read = await Promise.race([
        Promise.all([
          assignmentOf(action, this.#variables, connection.directory),
          presences.of(plan.directory),
        ]),
        // The first reading of a file may hang.
        once(signal, 'abort').then(() => undefined),
      ]);
      if (read === undefined) return { kind: 'cancelled' };
      const [assignment, isPresent] = read;
      // The service was removed since the last reading of the services directory. Its server may be another manager's.
      if (!isPresent) return { kind: 'unanswered' };
      // M4: checked as late as possible, because this process or a disk may have paused since the order.
      if (action === 'promote' && !holdsLease(this.#variables)) return { kind: 'no-lease' };
      return await callAgent(connection, assignment, options);
    } catch (error) {
      return { kind: 'fault', cause: messageOf(error) };
    }
  }

  /**
   * Runs a program as root for the agent, like a script of the service, and returns whether it has succeeded. It is
   * stored as a status without a number: koi-deadman and the next koi-runner end such a script, and draw no conclusion
   * from its exit code.
   */
  async #runStep(plan: ScriptPlan): Promise<boolean> {
    const { state } = this.#options;
    const { signal } = this.#cancelling;
    const directory = state.runs.create({ ...this.order, run: 0, action: 'status' }, plan);
    const { promise, resolve } = Promise.withResolvers<ScriptEnd | undefined>();
    const onOutlived = () =>
      this.#say('some processes of a step that ran as root have survived SIGKILL');
    const script = new ScriptRun({
      directory,
      state,
      onStarted() {},
      onEnded: resolve,
      onOutlived,
    });
    const interrupt = () => script.end({ kind: 'cut-short' });
    signal.addEventListener('abort', interrupt);
    try {
      script.begin(false);
      const end = await promise;
      if (directory.exit === 'missing') this.#say(`${plan.file} is missing`);
      return end === undefined && directory.exit === '0';
    } finally {
      signal.removeEventListener('abort', interrupt);
      script.leave();
      directory.remove();
    }
  }

  /**
   * Returns an unknown result if the service is promoted and its lease is over, or else undefined. M4: koi-deadman
   * kills the agent first, and no script may start another one while it takes the service down.
   */
  #endByDeadman(): ScriptEnd | undefined {
    const { leaseDirectory, plan } = this.#options;
    const isLost = !hasLease(leaseDirectory, Number(plan.environment['KOI_EPOCH']));
    if (!this.#isPromoted || !isLost) return undefined;
    return { kind: 'unknown', reason: 'its agent did not respond, and the lease has expired' };
  }

  #say(text: string): void {
    this.#options.state.output.say(this.order.service, this.order.action, text);
  }
}
