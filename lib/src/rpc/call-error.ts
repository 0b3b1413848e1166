// The failures of a call for which gRPC has no status of its own.
import { ClientError, Status } from 'nice-grpc-common';

/** The connection broke before the answer came. The request may have been carried out. */
export class LostAnswer extends ClientError {
  constructor(cause: ClientError) {
    super(cause.path, Status.UNAVAILABLE, 'the connection broke');
    this.cause = cause;
  }
}

/** Another program, such as a proxy, has answered instead of the daemon. */
export class ForeignAnswer extends ClientError {
  constructor(path: string, status: number, contentType: string | undefined) {
    const what = contentType === undefined ? '' : ` with ${contentType.slice(0, 100)}`;
    super(path, Status.UNKNOWN, `HTTP status ${status}${what}, which is not gRPC`);
  }
}
