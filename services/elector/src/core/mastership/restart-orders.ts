// F7: keeps the orders to restart single services until their runners report them. They end with this leader.
import type { Instant } from '@koi/lib/base/time';
import { RESTART_ORDER_LASTS, type RestartOrder } from '@koi/lib/protocol/report';
import type { RosterEntry } from '../choice/roster.ts';
import { CHANGE } from '../facts/rule-names.ts';
import type { MastershipDependencies } from '../timeline/timeline-writer.ts';

interface OpenOrder extends RestartOrder {
  readonly runner: string;
  readonly session: string;
  readonly until: Instant;
}

export class RestartOrders {
  readonly #dependencies: MastershipDependencies;
  #open: readonly OpenOrder[] = [];
  #count = 0;

  constructor(dependencies: MastershipDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Adds an order, replacing any open one for the same runner and service. Returns its number, which is above those of
   * earlier leaders.
   */
  add({ name: runner, session }: RosterEntry, service: string, now: Instant): number {
    this.#count += 1;
    const number = this.#dependencies.replication.term * 1_000_000 + this.#count;
    const others = this.#open.filter((one) => one.runner !== runner || one.service !== service);
    this.#open = [
      ...others,
      { runner, session, service, number, until: now + RESTART_ORDER_LASTS },
    ];
    return number;
  }

  /** Returns a runner's open orders, or undefined if there are none. */
  ordersFor({ name }: RosterEntry): readonly RestartOrder[] | undefined {
    const own = this.#open.filter(({ runner }) => runner === name);
    return own.length === 0 ? undefined : own.map(({ service, number }) => ({ service, number }));
  }

  /** Drops the orders that their runner has confirmed, and those that have expired or were for an earlier session. */
  update(now: Instant): void {
    const { roster, timeline } = this.#dependencies;
    for (const order of this.#open) {
      const { runner, service, number } = order;
      const { session, report } = roster.get(runner) ?? {};
      const isReported = report?.services.some(({ restartOrder }) => restartOrder === number);
      if (!isReported && session === order.session && now < order.until) continue;
      this.#open = this.#open.filter((one) => one !== order);
      const text = `${runner} did not confirm the restart of ${service}, so the request was dropped`;
      if (!isReported) timeline.note({ subject: runner, rule: CHANGE.restartDropped, text }, now);
    }
  }
}
