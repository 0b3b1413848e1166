// Keeps the commands that the core has not answered yet, and the callers that wait for them.
import { koiError } from '@koi/lib/rpc/errors';
import type { CommandRefusal, OrderChoice } from '../../core/facts/effect.ts';
import type { Command, Input } from '../../core/facts/input.ts';

export interface OrderAnswer {
  /** The revision of the charter that contains the result. */
  readonly revision: number;
  /** Whether the command changed nothing, because its result was already in force. */
  readonly held: boolean;
  readonly choice?: OrderChoice;
}

export type OpenOrders = ReturnType<typeof createOpenOrders>;

/** Tracks commands until the core has answered them: each gets a number, and its caller waits for that answer. */
export function createOpenOrders(feed: (input: Input) => void) {
  const waiting = new Map<number, PromiseWithResolvers<OrderAnswer>>();
  let last = 0;

  function take(id: number): PromiseWithResolvers<OrderAnswer> | undefined {
    const found = waiting.get(id);
    waiting.delete(id);
    return found;
  }

  return {
    /** Gives a command to the core, with its author. Resolves once it is committed, or rejects with the reason. */
    order(command: Command, signal: AbortSignal, orderedBy?: string, group?: string) {
      const id = ++last;
      const answer = Promise.withResolvers<OrderAnswer>();
      waiting.set(id, answer);
      // If the caller has gone, it gets no answer, but its command is still carried out.
      const gone = () => {
        const text = 'the caller gave up before the command was committed';
        take(id)?.reject(koiError('OUTCOME_UNKNOWN', text));
      };
      signal.addEventListener('abort', gone, { once: true });
      feed({
        kind: 'command',
        id,
        command,
        ...(orderedBy && { orderedBy }),
        ...(group !== undefined && { group }),
      });
      return answer.promise;
    },
    answer: (id: number, answer: OrderAnswer) => take(id)?.resolve(answer),
    refuse: (id: number, reason: CommandRefusal, text: string) =>
      take(id)?.reject(koiError(reason, text)),
  };
}
