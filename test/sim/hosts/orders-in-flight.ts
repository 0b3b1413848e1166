// Keeps the orders that an administrator has given to a simulated elector until its core answers them.

import type { CommandRefusal } from '../../../services/elector/src/core/facts/effect.ts';
import type { Command } from '../../../services/elector/src/core/facts/input.ts';
import type { OrderAnswer } from '../../../services/elector/src/io/admin/open-orders.ts';

/** The result of an order. */
export interface Outcome extends Partial<OrderAnswer> {
  readonly reason: CommandRefusal | undefined;
  readonly text?: string;
}

/** An order that waits for its answer. */
export interface Order {
  readonly command: Command;
  readonly done: (outcome: Outcome) => void;
}

/** Functions that are called for answers, refusals and violations. */
interface Witness {
  readonly say: (text: string) => void;
  readonly answered: (command: Command, revision: number) => void;
  readonly violate: (text: string) => void;
}

/**
 * Passes each answer of the core to the administrator who gave the order, and reports an order that is answered
 * twice.
 */
export function orderBook(orders: Map<number, Order>, witness: Witness) {
  const take = (id: number): Order | undefined => {
    const order = orders.get(id);
    orders.delete(id);
    return order;
  };
  return {
    answer: (id: number, answer: OrderAnswer): void => {
      const order = take(id);
      if (order === undefined) {
        witness.violate(`${id} again`);
        return;
      }
      witness.answered(order.command, answer.revision);
      order.done({ ...answer, reason: undefined });
    },
    refuse: (id: number, reason: CommandRefusal, text: string): void => {
      const order = take(id);
      witness.say(`refuses ${order?.command.kind}: ${reason}: ${text}`);
      order?.done({ reason, text });
    },
  };
}
