// Serves one bidirectional stream for as long as both sides live. Its first message introduces the caller, an outbox
// contains the messages for the caller, and its end is reported exactly once.
import { asError } from '../base/caught-error.ts';
import type { Clock, Duration, Instant } from '../base/time.ts';
import { koiError } from '../rpc/errors.ts';
import { Outbox } from '../rpc/outbox.ts';

/** The stream of a caller that sends nothing for this time is ended. */
export const CALLER_SILENCE_MAX: Duration = 30_000;

/** The handlers of a bidirectional stream, independent of its transport. */
export interface ConversationOptions<Request, Response> {
  readonly clock: Clock;
  readonly capacity?: number;
  /** Receives the first message. Throws a `KoiError` to refuse the stream. */
  readonly onFirst: (message: Request, stream: ServedStream<Response>) => void;
  /** Receives every other message. An exception ends the stream. */
  readonly onMessage: (message: Request, stream: ServedStream<Response>) => void;
  /** The stream has ended. Called once, even if the first message was refused. */
  readonly onEnd: (stream: ServedStream<Response>) => void;
}

/** The service's side of a stream. */
export interface ServedStream<Response> {
  /** Sends a message in this turn of the loop. False: the stream has ended, or its outbox was full. */
  send(message: Response, kind?: string): boolean;
  /** When the latest message of the caller arrived. */
  readonly lastHeard: Instant;
  /** Sends the waiting messages and ends the stream. */
  end(): void;
  /** Ends the stream at once, with a reason for the caller. */
  refuse(error: Error): void;
}

/**
 * Creates the server's side of a bidirectional stream, without a transport. The transport passes each message of the
 * caller to `receive`, sends those in `outbox`, and calls `finish` at the end. A long silence also ends the stream.
 */
export function converse<Request, Response>(options: ConversationOptions<Request, Response>) {
  const { clock, capacity } = options;
  const outbox = new Outbox<Response>({
    capacity,
    onOverflow: () =>
      finish(koiError('OVERLOADED', 'the caller is not reading the messages sent to it')),
  });
  let lastHeard = clock.now();
  let introduced = false;
  let over = false;
  let cancelWatch = () => {};

  const stream: ServedStream<Response> = {
    send: (message, kind) => outbox.push(message, kind),
    get lastHeard() {
      return lastHeard;
    },
    end: () => outbox.end(),
    refuse: (error) => finish(error),
  };

  function finish(error?: Error): void {
    if (over) return;
    over = true;
    cancelWatch();
    outbox.close(error);
    options.onEnd(stream);
  }

  function watchSilence(): void {
    cancelWatch = clock.at(lastHeard + CALLER_SILENCE_MAX, () => {
      if (clock.now() < lastHeard + CALLER_SILENCE_MAX) watchSilence();
      else finish(koiError('STREAM_ENDED', 'the caller was silent for too long'));
    });
  }

  /** Passes a message of the caller to its handler. Returns whether the conversation continues. */
  function receive(message: Request): boolean {
    if (over) return false;
    lastHeard = clock.now();
    try {
      if (introduced) options.onMessage(message, stream);
      else options.onFirst(message, stream);
      introduced = true;
    } catch (error) {
      finish(asError(error));
    }
    return !over;
  }

  watchSilence();
  return { outbox, receive, finish };
}

/** Serves one bidirectional gRPC stream: passes each request to the handlers, and returns the responses to send. */
export function serveStream<Request, Response>(
  options: ConversationOptions<Request, Response> & {
    readonly requests: AsyncIterable<Request>;
    readonly context: { readonly signal: AbortSignal };
  },
): AsyncIterable<Response> {
  const { requests, context } = options;
  const { outbox, receive, finish } = converse<Request, Response>(options);

  async function listen(): Promise<void> {
    for await (const request of requests) if (!receive(request)) return;
  }

  context.signal.addEventListener('abort', () => finish());
  listen().then(
    () => finish(),
    (error: unknown) => finish(asError(error)),
  );
  return outbox;
}
