// Serves koi.agent.v1 on the agent's socket.
import { fstatSync, openSync } from 'node:fs';
import { dirname } from 'node:path';
import { PassThrough } from 'node:stream';
import { AgentService, type CallRequest } from '@koi/gen/koi/agent/v1/agent_service_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import { createServer, ServerError, Status } from 'nice-grpc';
import type { Call, RunnerLink } from './call.ts';
import { CallStream, type Response } from './call-stream.ts';

/** The gRPC server through which koi-runner calls the agent, and watches for the agent's requests for a status. */
export class CallServer implements RunnerLink {
  readonly #server = createServer({ 'grpc.enable_channelz': 0 });
  /** The socket's directory stays open, because this process may not enter it once it has given up root. */
  readonly #directory: number;
  readonly #watches = new Set<PassThrough>();
  #onCall = (call: Call): void => call.close();
  /** Whether the agent asked for a status while no watch stream was open. */
  #owesStatus = false;

  private constructor(socket: string) {
    this.#directory = openSync(dirname(socket), 'r');
    this.#server.add(grpcDefinition(AgentService), {
      call: (requests, { signal }) => this.#call(requests[Symbol.asyncIterator](), signal),
      watch: (_, { signal }) => this.#watch(signal),
      ping: async () => ({}),
    });
  }

  static async open(socket: string): Promise<CallServer> {
    const server = new CallServer(socket);
    await server.#server.listen(`unix://${socket}`);
    return server;
  }

  /** Whether the socket's directory has been removed. The script that starts another agent makes a new directory. */
  get isAbandoned(): boolean {
    return fstatSync(this.#directory).nlink === 0;
  }

  listen(onCall: (call: Call) => void): void {
    this.#onCall = onCall;
  }

  askStatus(): void {
    this.#owesStatus = this.#watches.size === 0;
    // A koi-runner that does not read needs only one request.
    for (const watch of this.#watches) if (watch.readableLength === 0) watch.write({});
  }

  async sayGoodbye(): Promise<void> {
    for (const watch of this.#watches) watch.end();
    this.#watches.clear();
    await this.#server.shutdown();
  }

  async *#call(requests: AsyncIterator<CallRequest>, signal: AbortSignal): AsyncIterable<Response> {
    const call = this.#begin(await requests.next());
    signal.throwIfAborted();
    signal.addEventListener('abort', () => call.close());
    void passAnswers(requests, call);
    const { passwordRefusal, invocation, isDryRun } = call;
    if (passwordRefusal !== undefined && (invocation.action === 'start' || isDryRun)) {
      call.say(passwordRefusal);
      call.end({ kind: 'end', ending: 'failed' }, {});
    } else {
      this.#onCall(call);
    }
    yield* call.responses();
  }

  /** Creates the call from its first message. Throws INVALID_ARGUMENT unless that is a valid assignment. */
  #begin(first: IteratorResult<CallRequest>): CallStream {
    try {
      const kind = first.done ? undefined : first.value.kind;
      if (kind?.case !== 'assignment') throw new Error('the call has no assignment');
      return new CallStream(kind.value, () => this.#watches.size > 0);
    } catch (error) {
      throw new ServerError(Status.INVALID_ARGUMENT, messageOf(error));
    }
  }

  /** Streams an empty message whenever the agent asks for a status. */
  async *#watch(signal: AbortSignal): AsyncIterable<Record<never, never>> {
    signal.throwIfAborted();
    const watch = new PassThrough({ objectMode: true });
    this.#watches.add(watch);
    signal.addEventListener('abort', () => {
      if (this.#watches.delete(watch)) watch.end();
    });
    if (this.#owesStatus) this.askStatus();
    yield* watch;
  }
}

/**
 * Passes koi-runner's answers to the call. Closes the call when the request stream ends, since no answer can follow.
 */
async function passAnswers(requests: AsyncIterator<CallRequest>, call: CallStream): Promise<void> {
  try {
    for (let next = await requests.next(); !next.done; next = await requests.next()) {
      const { kind } = next.value;
      call.takeAnswer(kind.case === 'granted' && kind.value);
    }
  } catch {
    // koi has cancelled the call, or its connection has broken.
  }
  call.close();
}
