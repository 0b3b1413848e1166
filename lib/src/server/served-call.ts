// koi's part of each call. A grpc-js interceptor checks the caller before a request is read, and reads no faster than
// allowed. A nice-grpc middleware gives the service its caller, and sends the reason of an error.
import {
  Metadata,
  ServerInterceptingCall,
  type ServerInterceptor,
  type StatusObject,
} from '@grpc/grpc-js';
import { ServerError, type ServerMiddleware, Status } from 'nice-grpc';
import { messageOf } from '../base/caught-error.ts';
import type { IdentityRole } from '../base/identity.ts';
import { DETAILS_KEY, encodeDetails, KoiError, koiError } from '../rpc/errors.ts';
import { TooManyFields } from '../rpc/field-count.ts';
import type { AnyMethod } from '../rpc/grpc-internals.ts';
import { STREAMS_PER_CONNECTION_MAX } from '../rpc/limits.ts';
import { type Caller, describeCaller } from './caller.ts';
import type { CallerRates } from './caller-rates.ts';
import type { ReadQueue } from './read-queue.ts';
import type { RefusalLog } from './refusal-log.ts';
import { requireRole } from './rights.ts';

export interface ServedMethod {
  /** The full name of its service. */
  readonly service: string;
  readonly method: AnyMethod;
  /** Whether it changes nothing, and no daemon depends on it. */
  readonly isRead: boolean;
  /** Returns a promise of the answer, or an iterable of answers. */
  readonly implementation: (request: never, context: never) => unknown;
}

/** What all connections of a listener share. */
export interface Serving {
  /** By path. */
  readonly methods: ReadonlyMap<string, ServedMethod>;
  /** The roles that may call a method. Undefined: as in `rights.ts`. */
  readonly rolesFor: ((path: string) => readonly IdentityRole[]) | undefined;
  /** Returns why a caller with the right role is refused. It is asked at the start of a call, and for each message. */
  readonly objectionTo: ((caller: Caller, path: string) => KoiError | undefined) | undefined;
  readonly rates: CallerRates;
  readonly reads: ReadQueue;
  readonly refusals: Pick<RefusalLog, 'note'>;
}

/** For each open stream of a connection, the function that ends it with a reason. */
export type OpenStreams = Set<(reason: KoiError) => void>;

/**
 * Returns a grpc-js interceptor that checks the caller's role, and limits its open streams and its rate of messages. It
 * also decodes the requests: grpc-js would do that before they are counted, and give no reason if it fails.
 */
export function guardCalls(
  caller: Caller,
  streams: OpenStreams,
  { methods, rolesFor, objectionTo, rates, refusals }: Serving,
): ServerInterceptor {
  return ({ path, responseStream }, call) => {
    const fail = (error: KoiError) => call.sendStatus(statusOf(error));
    const countMessage = rates.messageCounter(caller, path);
    let leave = (): void => {};

    /**
     * Checks the caller's role and counts a stream. Returns why the call is refused, or undefined if it is admitted.
     */
    function admit(): KoiError | undefined {
      try {
        requireRole(caller, path, rolesFor?.(path));
        const objection = objectionTo?.(caller, path);
        if (objection !== undefined) throw objection;
        if (responseStream) enterStream();
        return undefined;
      } catch (error) {
        if (!(error instanceof KoiError)) throw error;
        refusals.note(describeCaller(caller), error.message);
        return error;
      }
    }

    function enterStream(): void {
      if (streams.size >= STREAMS_PER_CONNECTION_MAX) {
        const text =
          `${streams.size} streams are already open on this connection: ` +
          'close some of them, or open another connection';
        throw koiError('OVERLOADED', text);
      }
      leave = methods.get(path)?.isRead
        ? rates.enterWatch(caller, path)
        : rates.enterStream(caller, path);
      streams.add(fail);
    }

    function decode(bytes: Buffer, next: (request: unknown) => void): void {
      let request: unknown;
      try {
        request = methods.get(path)?.method.requestDeserialize(bytes);
      } catch (error) {
        const text = `the request cannot be read: ${messageOf(error)}`;
        const status = error instanceof TooManyFields ? Status.RESOURCE_EXHAUSTED : Status.INTERNAL;
        refusals.note(describeCaller(caller), text);
        fail(new KoiError('REQUEST_INVALID', text, { status }));
        return;
      }
      next(request);
    }

    return new ServerInterceptingCall(call, {
      start: (listen) =>
        listen({
          onReceiveMetadata(metadata, next) {
            const refusal = admit();
            if (refusal === undefined) next(metadata);
            else fail(refusal);
          },
          onReceiveMessage(bytes: Buffer, next) {
            const objection = objectionTo?.(caller, path);
            if (objection !== undefined) fail(objection);
            else void countMessage(bytes.length).then(() => decode(bytes, next));
          },
          // grpc-js calls this once at the end of every call, also of one that has succeeded.
          onCancel() {
            streams.delete(fail);
            leave();
          },
        }),
    });
  };
}

/** Converts a `KoiError` to a gRPC status, with its reason in the trailer. */
export function statusOf(error: KoiError): StatusObject {
  const metadata = new Metadata();
  metadata.set(DETAILS_KEY, Buffer.from(encodeDetails(error)));
  return { code: Number(error.status), details: error.message, metadata };
}

/**
 * Returns a nice-grpc middleware that adds the caller to each call's context, and sends a thrown `KoiError` to the
 * client with its reason. nice-grpc logs unexpected errors, and does not send their text, since it may contain
 * anything.
 */
export function callerAndErrorMiddleware(
  caller: Caller,
  { refusals }: Serving,
): ServerMiddleware<{ readonly caller: Caller }> {
  return async function* (call, context) {
    try {
      return yield* call.next(call.request, { ...context, caller });
    } catch (error) {
      // grpc-js throws outside of any call if a text has half of a surrogate pair.
      if (error instanceof ServerError) {
        throw new ServerError(error.code, error.details.toWellFormed());
      }
      if (!(error instanceof KoiError)) throw error;
      if (error.reason === 'PERMISSION_DENIED')
        refusals.note(describeCaller(caller), error.message);
      context.trailer.set(DETAILS_KEY, encodeDetails(error));
      throw new ServerError(error.status, error.message);
    }
  };
}
