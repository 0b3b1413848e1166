// M8: no status runs in maintenance, so a Redis master would refuse writes for as long as its replica is away. It gets
// one more status first, in which it stops relying on replicas. To the leader, the delay looks like a slow message.
import type { Duration, Instant } from '@koi/lib/base/time';
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { Assignment } from '@koi/lib/protocol/report';
import type { Service } from './service.ts';
import { isRedis } from './user-services.ts';

/** Maintenance begins with the first assignment after this time, even if that status is still running. */
export const NOTICE_MAX: Duration = 500;

type Maintenance = NonNullable<Assignment['maintenance']>;

interface Notice {
  readonly maintenance: Maintenance;
  readonly since: Instant;
  /** The services whose last status has not ended, and whether it has begun. */
  readonly awaited: Map<Service, boolean>;
}

export class MaintenanceNotice {
  #notice: Notice | undefined;

  /**
   * Returns whether the start of maintenance has to wait. `coming`: the maintenance that an assignment would start, if
   * any.
   */
  delays(
    coming: Maintenance | undefined,
    services: readonly Service[],
    inSync: readonly InSyncSet[],
    now: Instant,
  ): boolean {
    const masters = services.filter((one) => one.state === 'promoted' && isRedis(one, inSync));
    if (coming !== undefined && coming.change === this.#notice?.maintenance.change) {
      if (now < this.#notice.since + NOTICE_MAX) return true;
      this.#notice = undefined;
      return false;
    }
    // If maintenance is called off, the next status takes the notice back.
    if ((coming ?? this.#notice) !== undefined) for (const { status } of masters) status.due = true;
    const awaited = new Map(masters.map((one) => [one, false]));
    this.#notice =
      coming && awaited.size > 0 ? { maintenance: coming, since: now, awaited } : undefined;
    return this.#notice !== undefined;
  }

  /** Returns why a service's running script has to make way for its last status, or undefined. */
  cut(service: Service): string | undefined {
    const isEarlier = this.#notice?.awaited.get(service) === false;
    if (!isEarlier || service.running?.action !== 'status' || service.running.cutting)
      return undefined;
    service.status.due = true;
    return 'maintenance is about to begin';
  }

  /** Records the start of a status, and returns whether maintenance is about to begin. */
  begins(service: Service): boolean {
    if (this.#notice?.awaited.has(service)) this.#notice.awaited.set(service, true);
    return this.#notice !== undefined;
  }

  /** Records the end of a script. Returns the maintenance that can begin now, if this was the last awaited one. */
  ended(service: Service): Maintenance | undefined {
    const notice = this.#notice;
    if (notice?.awaited.get(service) !== true) return undefined;
    notice.awaited.delete(service);
    if (notice.awaited.size > 0) return undefined;
    this.#notice = undefined;
    return notice.maintenance;
  }
}
