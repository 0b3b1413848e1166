// A gRPC caller directly over HTTP/2, for tests that send arbitrary headers, repeated headers and arbitrary paths.
import { connect as connectHttp2 } from 'node:http2';
import { connect as connectSocket, type Socket } from 'node:net';
import { DETAILS_KEY, decodeDetails, koiReason } from '@koi/lib/rpc/errors';
import { type DialTls, startClientTls } from '@koi/lib/tls/tls-dial';
import { WAIT_MAX } from './tls-stage.ts';

/** A listener at host:port or unix:/path, and the certificates for it. */
export interface Callee {
  readonly address: string;
  readonly tls?: DialTls;
}

/** The result of a call. */
export interface RawOutcome {
  /** The number in grpc-status; undefined: there was none. */
  readonly status: number | undefined;
  /** koi's reason, or empty. */
  readonly reason: string;
}

/** Additional headers. */
export type RawHeaders = Readonly<Record<string, string | string[]>>;

/** Makes a call with one empty message. */
export async function callRaw(
  callee: Callee,
  path: string,
  headers: RawHeaders = {},
): Promise<RawOutcome> {
  const socket = await socketTo(callee);
  const session = connectHttp2('http://koi', { createConnection: () => socket });
  session.on('error', () => {});
  try {
    return await new Promise((resolve, reject) => {
      const stream = session.request({
        ':method': 'POST',
        ':path': path,
        'content-type': 'application/grpc',
        te: 'trailers',
        ...headers,
      });
      const told: Record<string, unknown> = {};
      stream.on('response', (response) => Object.assign(told, response));
      stream.on('trailers', (trailers) => Object.assign(told, trailers));
      stream.on('error', reject);
      stream.on('close', () => resolve(outcomeOf(told)));
      stream.setTimeout(WAIT_MAX, () => stream.destroy(new Error(`${path} was not answered`)));
      stream.resume();
      // The gRPC header of an empty, uncompressed message.
      stream.end(Buffer.alloc(5));
    });
  } finally {
    session.destroy();
  }
}

function outcomeOf(told: Readonly<Record<string, unknown>>): RawOutcome {
  const status = told['grpc-status'];
  const details = told[DETAILS_KEY];
  const error =
    typeof details === 'string' ? decodeDetails(Buffer.from(details, 'base64')) : undefined;
  return {
    status: status === undefined ? undefined : Number(status),
    reason: koiReason(error)?.reason ?? '',
  };
}

async function socketTo({ address, tls }: Callee): Promise<Socket> {
  const path = /^unix:(.*)$/.exec(address)?.[1];
  const [host = '', port = ''] = address.split(':');
  const socket = path === undefined ? connectSocket(Number(port), host) : connectSocket(path);
  await new Promise((resolve, reject) => socket.once('connect', resolve).once('error', reject));
  return tls === undefined ? socket : await startClientTls(socket, tls);
}
