// Finds out how a gRPC call ended: successfully, with a reason of koi, with a status alone, with a broken connection,
// or with an answer that is not gRPC.
import type { ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2';
import { DETAILS_KEY, decodeDetails } from './errors.ts';
import { Status } from './status-code.ts';

export class RpcError extends Error {
  readonly code: number;

  constructor(code: number, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'RpcError';
    this.code = code;
  }
}

/** The connection broke before the answer came. The request may have been carried out. */
export class LostAnswer extends RpcError {
  constructor(cause?: unknown) {
    super(Status.UNAVAILABLE, 'the connection broke', { cause });
    this.name = 'LostAnswer';
  }
}

/** Another program, such as a proxy, has answered instead of the daemon. */
export class ForeignAnswer extends RpcError {
  constructor(status: number, type: string | undefined) {
    const what = type === undefined ? '' : ` with ${type.slice(0, 100)}`;
    super(Status.UNKNOWN, `HTTP status ${status}${what}, which is not gRPC`);
    this.name = 'ForeignAnswer';
  }
}

/** Follows the headers and trailers of a stream. Resolves to the error of the call, or to undefined if it succeeded. */
export function outcomeOf(stream: ClientHttp2Stream): Promise<Error | undefined> {
  return new Promise((resolve) => {
    stream.once('response', (headers) => {
      const { ':status': status = 0, 'content-type': type } = headers;
      // The body of such an answer is of no use. Its reader gets the error.
      if (status !== 200 || type?.startsWith('application/grpc') !== true) {
        const error = new ForeignAnswer(status, type);
        resolve(error);
        stream.destroy(error);
      }
      // A refusal without any message has its status in the headers.
      else if ('grpc-status' in headers) resolve(errorIn(headers));
    });
    stream.once('trailers', (trailers) => resolve(errorIn(trailers)));
    stream.once('end', () => stream.closed && resolve(new LostAnswer()));
    stream.once('close', () => resolve(new LostAnswer()));
  });
}

function errorIn(headers: IncomingHttpHeaders): Error | undefined {
  const { 'grpc-status': status, [DETAILS_KEY]: details } = headers;
  if (typeof status !== 'string') return new LostAnswer();
  const reason =
    typeof details === 'string' ? decodeDetails(Buffer.from(details, 'base64')) : undefined;
  const code = Number(status);
  return reason ?? (code === Status.OK ? undefined : new RpcError(code, textOf(headers)));
}

/** The text is percent-encoded. If it is not, it is returned as it is. */
function textOf({ 'grpc-message': text }: IncomingHttpHeaders): string {
  if (typeof text !== 'string') return '';
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
