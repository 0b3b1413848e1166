// M15: a master's part in a switchover that can still be given up. While its services prepare, or it has declined, or
// the successor is not ready, it demotes nothing and still counts as master. This promotes nothing and needs the lease,
// so to the leader it is only a slow demotion.
import type { DeclinedSwitchover, SwitchoverOrders } from '@koi/lib/protocol/report';
import type { Say } from '../facts/effect.ts';
import { isPreparing, type Orders } from './permission.ts';
import type { Service } from './service.ts';

export class Preparation {
  /** Whether the demotion waits. */
  keepsRole = false;
  /**
   * The switchover that this master has declined. It stays declined even if the cause goes away, because the leader may
   * be abandoning it already.
   */
  declined: DeclinedSwitchover | undefined;
  readonly #say: Say;
  #switchover: Orders['switchover'];

  constructor(say: Say) {
    this.#say = say;
  }

  /**
   * Declines the switchover for a service whose `before-demote` has declined. A forced switchover or another demotion
   * continues, with a warning.
   */
  decline({ name, isPrepared }: Service, reason: string): void {
    // The script ran for an earlier switchover, and is repeated.
    if (!isPrepared) return;
    const text = `${name}: ${reason}`;
    const switchover = this.#switchover;
    if (switchover === undefined || switchover.forced) {
      this.#say('warn', `continuing with the demotion, although it was declined: ${text}`);
      return;
    }
    this.#declineWith(switchover, text);
  }

  /** L3: declines the switchover, if there is one, because a service cannot be taken down. */
  giveUp(reason: string): void {
    if (this.#switchover && this.declined === undefined)
      this.#declineWith(this.#switchover, reason);
  }

  /**
   * Updates `keepsRole` and `declined`. `isAnnounced`: whether proxies were asked to hold their clients, who should not
   * wait for the successor as well.
   */
  refresh(all: readonly Service[], orders: Orders, isAnnounced: boolean): void {
    const { switchover } = orders;
    const before = this.#switchover;
    this.#switchover = switchover;
    const isOver = switchover?.number !== this.declined?.number || switchover?.forced === true;
    const isForAnother = before && switchover && before.successor !== switchover.successor;
    if ((this.declined !== undefined && isOver) || isForAnother) {
      this.declined = undefined;
      for (const service of all) service.isPrepared = false;
    }
    if (switchover === undefined || !isFullyPromoted(all)) {
      this.keepsRole = false;
      return;
    }
    if (switchover.objection !== undefined && !isAnnounced && this.declined === undefined)
      this.#declineWith(switchover, switchover.objection);
    const isHeld = this.declined !== undefined || (switchover.waits && !isAnnounced);
    this.keepsRole = isHeld || all.some(isPreparing);
  }

  #declineWith({ number, successor }: SwitchoverOrders, text: string): void {
    this.#say('warn', `the switchover to ${successor} was declined: ${text}`);
    this.declined ??= { number, text };
  }
}

/**
 * Whether this master still serves its clients: at least one service is promoted, and so is every service that the host
 * cannot do without.
 */
export function isFullyPromoted(all: readonly Service[]): boolean {
  return (
    all.some(({ promoted }) => promoted) &&
    all.every(({ state, counts, isContained }) => state === 'promoted' || !counts || isContained)
  );
}
