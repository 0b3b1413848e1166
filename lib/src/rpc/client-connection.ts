// The gRPC client of koi-admin and the daemons: a channel with one connection to one address. It repeats nothing and
// never connects again. koi decides that itself, since its times follow the heartbeat.
import type { Socket } from 'node:net';
import type {
  DescMessage,
  DescMethodBiDiStreaming,
  DescService,
  MessageInitShape,
  MessageShape,
} from '@bufbuild/protobuf';
import { connectivityState } from '@grpc/grpc-js';
import type { CallOptions, Channel, ChannelOptions, Client } from 'nice-grpc';
import type { Duration } from '../base/time.ts';
import type { DialTls } from '../tls/tls-dial.ts';
import { clientFactory } from './client-factory.ts';
import { describeNoGreeting } from './dial-error.ts';
import { channelOver } from './grpc-internals.ts';
import { MESSAGE_BYTES_MAX } from './limits.ts';
import { type GrpcDefinition, grpcDefinition } from './rpc-definition.ts';
import { SocketDial } from './socket-dial.ts';

/** A typed gRPC client of a service. It throws the errors that client-factory.ts describes. */
export type RpcClient<Service extends DescService> = Client<GrpcDefinition<Service>>;

export interface DialOptions {
  /** How long it may take until the server speaks HTTP/2. */
  readonly within: Duration;
  /** A longer time instead, if the server's host has accepted the connection by then. */
  readonly handshakeMax?: Duration;
  readonly signal?: AbortSignal;
  /** How often the server is pinged, and how long its answer may take. Absent: there are no pings. */
  readonly keepalive?: Duration;
  /** The certificates for the connection and the expected peer. Absent: no TLS. Never used for a socket file. */
  readonly tls?: DialTls | undefined;
}

export const CHANNEL_OPTIONS: ChannelOptions = {
  'grpc.max_receive_message_length': MESSAGE_BYTES_MAX,
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_channelz': 0,
  // The configuration decides where connections go, not the environment.
  'grpc.enable_http_proxy': 0,
  'grpc.enable_retries': 0,
  // Even without retries, grpc-js would take a megabyte of unsent messages out of an outbox.
  'grpc.per_rpc_retry_buffer_size': 0,
  // This turns off nice-grpc's time limit for an attempt to connect: `dial` has its own.
  'grpc.min_reconnect_backoff_ms': 0,
};

/** The server's host has accepted the connection, but the server has not answered in time. */
export class SilentServer extends Error {}

/** A connection to a server that has answered. */
export class Connection {
  readonly #dial: SocketDial;
  readonly #channel: Channel;

  private constructor(dial: SocketDial, channel: Channel) {
    this.#dial = dial;
    this.#channel = channel;
  }

  /** This host's address on the connection; undefined: it uses a socket file, or is broken. */
  get localAddress(): string | undefined {
    return this.#dial.localAddress;
  }

  /** False if the connection has broken, or the server takes no more calls on it. */
  get isOpen(): boolean {
    return this.#channel.getConnectivityState(false) === connectivityState.READY;
  }

  /** Connects to `host:port` or `unix:/path`. Rejects with the reason if that fails. */
  static async dial(address: string, options: DialOptions): Promise<Connection> {
    const { tls, within, handshakeMax = within, signal, keepalive } = options;
    if (signal?.aborted) throw new Error('stopped');
    const dial = new SocketDial(address, tls);
    let ended: Error | undefined;
    const end = (why: Error) => {
      ended ??= why;
      dial.end();
    };
    const giveUp = (after: Duration) => {
      const why = dial.describeTimeout(after);
      end(dial.isAccepted ? new SilentServer(why) : new Error(why));
    };
    let timer = setTimeout(() => {
      if (!dial.isAccepted || handshakeMax <= within) giveUp(within);
      else timer = setTimeout(() => giveUp(handshakeMax), handshakeMax - within);
    }, within);
    const stopped = () => end(new Error('stopped'));
    signal?.addEventListener('abort', stopped);
    try {
      return new Connection(dial, await greet(await dial.ready, keepalive));
    } catch (error) {
      dial.end();
      throw ended ?? error;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener('abort', stopped);
    }
  }

  client<Service extends DescService>(service: Service): RpcClient<Service> {
    return clientFactory.create(grpcDefinition(service), this.#channel);
  }

  /** Sends all requests, and yields the replies that arrive meanwhile. */
  converse<Input extends DescMessage, Output extends DescMessage>(
    method: DescMethodBiDiStreaming<Input, Output>,
    requests: AsyncIterable<MessageInitShape<Input>>,
    options: CallOptions,
  ): AsyncIterable<MessageShape<Output>> {
    // TypeScript cannot find a method's type by its descriptor.
    const call: unknown = Reflect.get(this.client(method.parent), method.localName);
    return (call as (...given: unknown[]) => AsyncIterable<never>)(requests, options);
  }

  close(): void {
    this.#channel.close();
    // The channel alone would wait for the other side, which may be gone.
    this.#dial.end();
  }
}

/** Resolves to a channel on this socket when the server speaks HTTP/2. */
async function greet(socket: Socket, keepalive: Duration | undefined): Promise<Channel> {
  const unused = [socket];
  const takeSocket = async () => unused.pop() ?? Promise.reject(new Error('the connection broke'));
  const channel = channelOver(takeSocket, {
    ...CHANNEL_OPTIONS,
    ...(keepalive !== undefined && {
      'grpc.keepalive_time_ms': keepalive,
      'grpc.keepalive_timeout_ms': keepalive,
    }),
  });
  if (await becomesReady(channel)) return channel;
  channel.close();
  throw new Error(describeNoGreeting(socket.bytesRead));
}

/** Lets a channel connect. Resolves to whether its first attempt has succeeded. */
async function becomesReady(channel: Channel): Promise<boolean> {
  const { IDLE, CONNECTING, READY } = connectivityState;
  let state = channel.getConnectivityState(true);
  while (state === IDLE || state === CONNECTING) {
    // A deadline of grpc-js would follow the wall clock.
    const never = Number.POSITIVE_INFINITY;
    await new Promise((changed) => channel.watchConnectivityState(state, never, changed));
    state = channel.getConnectivityState(false);
  }
  return state === READY;
}
