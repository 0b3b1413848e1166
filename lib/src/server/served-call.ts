// Serves one gRPC call on its HTTP/2 stream. All calls are streams here, even if they have only one request or one
// answer: the bytes are the same, so one function serves all four kinds of calls.
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { MethodDefinition } from 'nice-grpc';
import { asError, messageOf } from '../base/caught-error.ts';
import type { IdentityRole } from '../base/identity.ts';
import { DETAILS_KEY, encodeDetails, KoiError, koiError } from '../rpc/errors.ts';
import { MESSAGE_BYTES_MAX } from '../rpc/limits.ts';
import { framed, MessageDecoder, readMessages, writeMessages } from '../rpc/message-decoder.ts';
import { RpcError } from '../rpc/rpc-error.ts';
import { Status } from '../rpc/status-code.ts';
import { type CallContext, type Caller, describeCaller } from './caller.ts';
import type { CallerRates } from './caller-rates.ts';
import type { RefusalLog } from './refusal-log.ts';
import { requireRole } from './rights.ts';

/** Returns a promise of the answer, or an iterable of answers. */
export type Implementation = (request: never, context: never) => unknown;

export interface ServedMethod {
  readonly method: MethodDefinition<unknown, unknown, unknown, unknown>;
  readonly implementation: Implementation;
}

interface ServedCall extends ServedMethod {
  readonly caller: Caller;
  /** The roles that may call the method. Undefined: as in `rights.ts`. */
  readonly roles: readonly IdentityRole[] | undefined;
  readonly rates: CallerRates;
  readonly refusals: Pick<RefusalLog, 'note'>;
}

const HEADERS = {
  ':status': 200,
  'content-type': 'application/grpc+proto',
  'grpc-accept-encoding': 'identity,deflate,gzip',
};

/** Serves one call until it has ended on both sides. */
export async function serveCall(
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  { method, implementation, caller, roles, rates, refusals }: ServedCall,
): Promise<void> {
  const gone = new AbortController();
  stream.once('close', () => gone.abort());
  const metadata = new Map(Object.entries(headers));
  const context: CallContext = { metadata, caller, signal: gone.signal };

  function readRequests() {
    const countMessage = rates.messageCounter(caller, method.path);
    const decoder = new MessageDecoder(inflaterFor(String(headers['grpc-encoding'])));
    return readMessages(
      stream,
      (chunk) => split(decoder, chunk),
      (bytes) => countMessage(bytes.length).then(() => decode(bytes)),
    );
  }

  function decode(bytes: Buffer): unknown {
    try {
      return method.requestDeserialize(bytes);
    } catch (error) {
      const text = `the request cannot be read: ${messageOf(error)}`;
      refusals.note(describeCaller(caller), text);
      throw koiError('REQUEST_INVALID', text);
    }
  }

  function encode(answer: unknown): Uint8Array {
    if (!stream.headersSent) stream.respond(HEADERS, { waitForTrailers: true });
    return framed(method.responseSerialize(answer));
  }

  let leave = (): void => {};
  try {
    requireRole(caller, method.path, roles);
    leave = rates.enter(caller, method.path);
    const requests = readRequests();
    const request = method.requestStream ? requests : (await requests.next()).value;
    if (request === undefined) throw koiError('REQUEST_INVALID', 'the request is missing');
    const answer = implementation(request as never, context as never);
    const answers = method.responseStream ? (answer as AsyncIterable<unknown>) : [await answer];
    await writeMessages(answers, stream, encode);
    conclude(stream);
  } catch (error) {
    if (stream.destroyed || stream.closed) return;
    if (error instanceof KoiError && error.reason === 'PERMISSION_DENIED') {
      refusals.note(describeCaller(caller), error.message);
    }
    conclude(stream, asAnswer(error, method.path));
  } finally {
    leave();
  }
}

/** Ends a call with its status, which is OK without an error. */
export function conclude(stream: ServerHttp2Stream, error?: KoiError | RpcError): void {
  if (stream.destroyed || stream.closed) return;
  const status = error instanceof KoiError ? error.status : (error?.code ?? Status.OK);
  const details = error instanceof KoiError ? Buffer.from(encodeDetails(error)) : undefined;
  const trailers = {
    'grpc-status': status,
    'grpc-message': encodeURI((error?.message ?? '').toWellFormed()),
    ...(details && { [DETAILS_KEY]: details.toString('base64') }),
  };
  if (stream.headersSent) {
    stream.once('wantTrailers', () => stream.sendTrailers(trailers));
    stream.end();
  } else {
    stream.respond({ ...HEADERS, ...trailers }, { endStream: true });
  }
  // Without a reader, the rest of the request would keep the stream open.
  stream.removeAllListeners('data').resume();
}

/** The error that the caller gets. The text of unexpected errors is not sent, since it may contain anything. */
function asAnswer(error: unknown, path: string): KoiError | RpcError {
  if (error instanceof KoiError || error instanceof RpcError) return error;
  process.emitWarning(`${path}: ${asError(error).stack}`);
  return new RpcError(Status.UNKNOWN, 'the server failed: see its log');
}

function split(decoder: MessageDecoder, chunk: Buffer): Buffer[] {
  try {
    return decoder.write(chunk);
  } catch (error) {
    if (error instanceof RpcError) throw error;
    const text = `the request cannot be read: ${messageOf(error)}`;
    throw new RpcError(Status.RESOURCE_EXHAUSTED, text, { cause: error });
  }
}

/** Returns the function that reads compressed messages. koi's own programs send none. */
function inflaterFor(encoding: string): (message: Buffer) => Buffer {
  return (message) => {
    const { gunzipSync, inflateSync } = process.getBuiltinModule('node:zlib');
    const inflate = { gzip: gunzipSync, deflate: inflateSync }[encoding];
    if (inflate === undefined) {
      throw new RpcError(Status.UNIMPLEMENTED, 'this compression is not supported here');
    }
    return inflate(message, { maxOutputLength: MESSAGE_BYTES_MAX });
  };
}
