// M15: tells a master who will take over, and what speaks against that. Only the master knows whether it has
// stopped a client yet, so the leader gives up only after the master has declined. Giving up only removes the target,
// as M5 does. The master keeps its epoch and its lease throughout, so nobody else is elected.
import type { SwitchoverOrders } from '@koi/lib/protocol/report';
import { rejectionOf } from '../choice/eligibility.ts';
import type { RuleInput } from '../choice/rule-input.ts';
import { objectionTo } from '../choice/successor-objection.ts';

export class LeaderSwitchover {
  /** For the master. Undefined if there is no switchover, or the master has to step down anyway. */
  orders: SwitchoverOrders | undefined;
  /** The number of the last switchover. No two leaders use the same one. */
  #last: number;

  constructor(term: number) {
    this.#last = term * 1_000_000;
  }

  /**
   * Updates the master's orders about a switchover. `input` has the committed charter. `couldStay`: whether nothing but
   * the target makes the master step down. A forced switchover is passed on in any case, since it ends the wait of a
   * master that cannot stop a service (L3).
   */
  update(input: RuleInput, couldStay: boolean): void {
    const { master, target: successor, forced } = input.charter;
    const isOpen = couldStay || forced;
    if (master === undefined || successor === undefined || successor === master || !isOpen) {
      this.orders = undefined;
      return;
    }
    if (this.orders?.successor !== successor) this.#last += 1;
    const waits = couldStay && rejectionOf(successor, input) !== undefined;
    const objection = forced ? undefined : objectionTo(successor, input)?.text;
    this.orders = { number: this.#last, successor, forced, waits, objection };
  }

  /** Why the switchover should be given up now. Undefined if it continues. */
  reasonToGiveUp({ charter, roster, now }: RuleInput): string | undefined {
    const { master, target, forced } = charter;
    const holder = roster.get(master);
    if (target === undefined || target !== this.orders?.successor || forced) return undefined;
    if (!roster.heard(holder, now)) return undefined;
    const { declinedSwitchover: declined } = holder.report;
    if (declined?.number !== this.orders.number) return undefined;
    return `the switchover to ${target} was abandoned, and ${master} stays master: ${declined.text}`;
  }
}
