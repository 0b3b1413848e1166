// Makes nice-grpc clients that tell apart how a call has failed: with a reason of koi (`KoiError`), with a broken
// connection, with an answer that is not gRPC, or with a status alone (`ClientError`).
import {
  ClientError,
  type ClientMiddleware,
  createClientFactory,
  type Metadata,
  Status,
} from 'nice-grpc';
import { ForeignAnswer, LostAnswer } from './call-error.ts';
import { DETAILS_KEY, decodeDetails } from './errors.ts';
import { httpStatusOf, wasReset } from './grpc-internals.ts';

const explainFailures: ClientMiddleware = async function* (call, options) {
  let header: Metadata | undefined;
  let trailer: Metadata | undefined;
  try {
    return yield* call.next(call.request, {
      ...options,
      onHeader(metadata) {
        header = metadata;
        options.onHeader?.(metadata);
      },
      onTrailer(metadata) {
        trailer = metadata;
        options.onTrailer?.(metadata);
      },
    });
  } catch (error) {
    options.signal?.throwIfAborted();
    throw error instanceof ClientError ? explain(error, header, trailer) : error;
  }
};

export const clientFactory = createClientFactory().use(explainFailures);

/** Turns a failed call's error into the `KoiError` in its trailer, or else classifies it. */
function explain(error: ClientError, header?: Metadata, trailer?: Metadata): Error {
  const details = trailer?.get(DETAILS_KEY);
  const reason = details === undefined ? undefined : decodeDetails(details);
  if (reason !== undefined) return Object.assign(reason, { cause: error });
  const failure = withoutReason(error, header, trailer);
  // nice-grpc starts the message with the path of the method, which says nothing to an administrator.
  failure.message = failure.details;
  return failure;
}

/** Classifies an error without a reason of koi: an answer that is not gRPC, a broken connection, or a plain status. */
function withoutReason(error: ClientError, header?: Metadata, trailer?: Metadata): ClientError {
  // A refusal without any message has its headers and its status in one block, which counts as the trailer.
  const isRefusal = trailer?.has('content-type') === true;
  const type = (isRefusal ? trailer : header)?.get('content-type');
  const httpStatus = httpStatusOf(error);
  if (httpStatus !== undefined || type?.startsWith('application/grpc') === false) {
    return new ForeignAnswer(error.path, httpStatus ?? 200, type);
  }
  const isCutOff = error.code === Status.UNAVAILABLE || error.code === Status.CANCELLED;
  return (isCutOff && !isRefusal) || wasReset(error) ? new LostAnswer(error) : error;
}
