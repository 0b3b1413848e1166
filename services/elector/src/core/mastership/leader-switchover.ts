// M15: tells a master who will take over, and finds out when that switchover should be given up. Giving up only
// removes the target, as M5 does. The master keeps its epoch and its lease throughout, so nobody else is elected.
import type { SwitchoverOrders } from '@koi/lib/protocol/report';
import { rejectionOf } from '../choice/eligibility.ts';
import type { RuleInput } from '../choice/rule-input.ts';
import { slownessOf } from '../choice/successor-time.ts';
import type { GivingUpRule } from '../facts/rule-names.ts';

export class LeaderSwitchover {
  /** For the master. Undefined if there is no switchover, or the master has to step down anyway. */
  orders: SwitchoverOrders | undefined;
  /** The number of the last switchover. No two leaders use the same one. */
  #last: number;

  constructor(term: number) {
    this.#last = term * 1_000_000;
  }

  /** `input` has the committed charter. `couldStay`: whether nothing but the target makes the master step down. */
  look(input: RuleInput, couldStay: boolean): void {
    const { master, target: successor, forced } = input.charter;
    if (master === undefined || successor === undefined || successor === master || !couldStay) {
      this.orders = undefined;
      return;
    }
    if (this.orders?.successor !== successor) this.#last += 1;
    const waits = rejectionOf(successor, input) !== undefined;
    this.orders = { number: this.#last, successor, forced, waits };
  }

  /** Why the switchover should be given up now. Undefined if it continues. */
  objection(input: RuleInput): { rule: GivingUpRule; text: string } | undefined {
    const { charter, roster, now } = input;
    const { master, target, forced } = charter;
    const holder = roster.get(master);
    if (target === undefined || target !== this.orders?.successor || forced) return undefined;
    if (!roster.heard(holder, now)) return undefined;
    const { declinedSwitchover: declined, state } = holder.report;
    const givenUp = `the switchover to ${target} is given up, and ${master} stays master`;
    if (declined?.number === this.orders.number)
      return { rule: 'switchover-declined', text: `${givenUp}: ${declined.text}` };
    // Once the master has started to step down, clients wait already, and the way back may be no quicker.
    const slowness = state === 'master' ? slownessOf(target, input) : undefined;
    return slowness === undefined
      ? undefined
      : { rule: 'target-slow', text: `${givenUp}: ${slowness}` };
  }
}
