// A gRPC client for tests. Unlike a `Connection`, its channel connects with the first call, and again after a failure.
import type { Channel, Client, CompatServiceDefinition } from 'nice-grpc';
import type { Duration } from '../base/time.ts';
import type { DialTls } from '../tls/tls-dial.ts';
import { CHANNEL_OPTIONS } from './client-connection.ts';
import { clientFactory } from './client-factory.ts';
import { channelOver } from './grpc-internals.ts';
import { SocketDial } from './socket-dial.ts';

/** Time for an attempt to connect: less than TCP waits before it repeats a lost SYN. */
const CONNECT_TIMEOUT: Duration = 500;

export interface ChannelSettings {
  /** How long one attempt to connect may take. */
  readonly connectTimeout?: Duration;
  /** The certificates for the connection and the expected peer. Absent: no TLS. Never used for a socket file. */
  readonly tls?: DialTls | undefined;
}

/** Opens a channel to `host:port` or `unix:/path`. */
export function openChannel(address: string, settings: ChannelSettings = {}): Channel {
  const { connectTimeout = CONNECT_TIMEOUT, tls } = settings;
  async function openSocket() {
    const dial = new SocketDial(address, tls);
    const timer = setTimeout(() => dial.end(), connectTimeout);
    return await dial.ready.finally(() => clearTimeout(timer));
  }
  return channelOver(openSocket, {
    ...CHANNEL_OPTIONS,
    'grpc.initial_reconnect_backoff_ms': 50,
    'grpc.max_reconnect_backoff_ms': CONNECT_TIMEOUT,
    // nice-grpc limits one attempt to connect by this.
    'grpc.min_reconnect_backoff_ms': connectTimeout,
  });
}

/** A client whose errors are a `KoiError` if the server gave a reason. */
export function openClient<Service extends CompatServiceDefinition>(
  definition: Service,
  channel: Channel,
): Client<Service> {
  return clientFactory.create(definition, channel);
}
