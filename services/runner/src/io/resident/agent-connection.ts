// The connection to one process of a resident agent.
import { closeSync, existsSync, openSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { AgentService } from '@koi/gen/koi/agent/v1/agent_service_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { unless } from '@koi/lib/base/files';
import type { Duration } from '@koi/lib/base/time';
import { type GrpcDefinition, grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import { boundedText } from '@koi/lib/rpc/wire-value';
import {
  type Channel,
  type Client,
  ClientError,
  createChannel,
  createClient,
  Status,
} from 'nice-grpc';
import type { ProcessIdentity } from '../process/living-process.ts';
import type { AgentDirectory } from './agent-directory.ts';

/** The largest message that is accepted from a resident agent. */
export const AGENT_MESSAGE_BYTES_MAX = 256 * 1024;

/** After so many messages of a stream, reading pauses. So an agent cannot keep koi-runner from renewing its lease. */
const MESSAGES_IN_ROW_MAX = 10;
const READING_PAUSE: Duration = 10;

/**
 * The status codes by which grpc-js reports a broken connection. INTERNAL also stands for a message that it cannot
 * decode.
 */
const BROKEN: ReadonlySet<Status> = new Set([
  Status.UNAVAILABLE,
  Status.CANCELLED,
  Status.INTERNAL,
]);

export class AgentConnection {
  readonly directory: AgentDirectory;
  readonly process: ProcessIdentity;
  readonly client: Client<GrpcDefinition<typeof AgentService>>;
  readonly #channel: Channel;
  /**
   * The agent's open directory. The socket is reached through it, because the path of a socket has at most 107 bytes.
   */
  readonly #descriptor: number;
  readonly #closing = new AbortController();

  private constructor(directory: AgentDirectory, process: ProcessIdentity) {
    this.directory = directory;
    this.process = process;
    this.#descriptor = openSync(directory.path, 'r');
    this.#channel = createChannel(`unix:///proc/self/fd/${this.#descriptor}/socket`, undefined, {
      'grpc.max_receive_message_length': AGENT_MESSAGE_BYTES_MAX,
      // The same address may lead to another agent later.
      'grpc.use_local_subchannel_pool': 1,
      'grpc.enable_retries': 0,
      'grpc.enable_channelz': 0,
      'grpc.enable_http_proxy': 0,
    });
    this.client = createClient(grpcDefinition(AgentService), this.#channel);
  }

  /** Connects to the agent in this directory. Returns undefined if none listens. */
  static open(directory: AgentDirectory): AgentConnection | undefined {
    const process = directory.livingProcess;
    if (process === undefined || !existsSync(directory.socket)) return undefined;
    // The socket is missing while a script replaces the agent.
    return unless(['ENOENT'], () => new AgentConnection(directory, process));
  }

  /** Whether scripts would call the same process. */
  get isCurrent(): boolean {
    return !this.#closing.signal.aborted && deepEqual(this.directory.process, this.process);
  }

  /** Calls `onAsk` whenever the agent asks for a status, and when it ends unexpectedly. */
  async watch(onAsk: () => void, say: (text: string) => void): Promise<void> {
    const { signal } = this.#closing;
    try {
      for await (const _ of paced(this.client.watch({}, { signal }))) onAsk();
    } catch (error) {
      // An agent need not have this stream.
      if (isBroken(error) && this.giveUp(error, say)) onAsk();
    }
  }

  /**
   * Kills the agent after its connection has broken. Returns false, and does nothing, if koi had already killed it or
   * closed the connection.
   */
  giveUp(error: unknown, say: (text: string) => void): boolean {
    if (!this.isCurrent) return false;
    if (!this.directory.isDismissed)
      say(`the connection to the agent was lost, so koi is replacing the agent: ${causeOf(error)}`);
    this.kill();
    return true;
  }

  kill(): void {
    this.directory.kill(this.process);
  }

  close(): void {
    if (this.#closing.signal.aborted) return;
    this.#closing.abort();
    this.#channel.close();
    closeSync(this.#descriptor);
  }
}

/**
 * Whether a gRPC error means that the connection to the agent has broken, as opposed to an error status that the agent
 * has returned.
 */
export function isBroken(error: unknown): boolean {
  return error instanceof ClientError && BROKEN.has(error.code);
}

/** Returns the message of an error, or the details of a gRPC error, limited in length for the log. */
export function causeOf(error: unknown): string {
  return boundedText(error instanceof ClientError ? error.details : messageOf(error));
}

/**
 * Yields all messages of a stream, with a short pause after every few, so that a flood cannot keep koi-runner from
 * renewing its lease.
 */
export async function* paced<Message>(messages: AsyncIterable<Message>): AsyncGenerator<Message> {
  let count = 0;
  for await (const message of messages) {
    yield message;
    count += 1;
    if (count % MESSAGES_IN_ROW_MAX === 0) await sleep(READING_PAUSE);
  }
}
