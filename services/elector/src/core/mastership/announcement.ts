// M14: passes a master's announcement of a switchover on to the proxies of all hosts, and tells them which services
// are promoted. Only the master waits for proxies. The leader never does, so they cannot delay a failover.
import type { Instant } from '@koi/lib/base/time';
import type { ProxyOrders } from '@koi/lib/protocol/report';
import type { Roster, RosterEntry } from '../choice/roster.ts';
import type { Charter } from '../facts/charter.ts';

export class Announcement {
  readonly #roster: Roster;
  /** The number of the last announcement. No two leaders use the same one. */
  #last: number;
  /** Undefined if no runner has a proxy. */
  #orders: Omit<ProxyOrders, 'restarting'> | undefined;

  constructor(term: number, roster: Roster) {
    this.#roster = roster;
    this.#last = term * 1_000_000;
  }

  /**
   * Updates the proxies' orders from the master's last report. `stays`: whether the master has no reason to step down.
   */
  update({ master, epoch }: Charter, stays: boolean, now: Instant): void {
    const roster = this.#roster;
    const hosts = roster.all().filter(hasProxy);
    if (hosts.length === 0) {
      this.#orders = undefined;
      return;
    }
    const holder = roster.get(master);
    const report =
      roster.heard(holder, now) && holder.report.epoch === epoch ? holder.report : undefined;
    const announces = report?.announces === true;
    if (announces && !this.#orders?.announcement) this.#last += 1;
    const announcement = announces ? this.#last : 0;
    // M15: a master that prepares a switchover still serves its clients.
    const serves = stays || report?.state === 'master';
    const serving = serves && !announces ? (report?.services ?? []) : [];
    this.#orders = {
      announcement,
      awaited: hosts.some(
        (host) => roster.heard(host, now) && host.report.prepared !== announcement,
      ),
      promoted: serving.filter(({ state }) => state === 'promoted').map(({ name }) => name),
    };
  }

  /** Returns the orders for a runner's proxies, or undefined if no runner has a proxy. */
  ordersFor(runner: string, { master, restart }: Charter): ProxyOrders | undefined {
    return (
      this.#orders && {
        ...this.#orders,
        awaited: runner === master && this.#orders.awaited,
        restarting: restart?.step === 'stop' && restart.left[0] === runner,
      }
    );
  }
}

function hasProxy({ report }: RosterEntry): boolean {
  return report?.services.some(({ proxy }) => proxy) === true;
}
