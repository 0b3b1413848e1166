// D15: marks a standby as proven again when it reaches a position that the primary reported after the maintenance. It
// then has every commit that it may have confirmed while koi was not watching.
import type { Instant } from '@koi/lib/base/time';
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { ServiceReport } from '@koi/lib/protocol/report';
import { compareServiceData } from '@koi/lib/protocol/service-data';
import { isPlainPrimary, withUnproven } from '../choice/unproven-standbys.ts';
import type { MastershipDependencies } from '../timeline/timeline-writer.ts';

export class CatchUpWatch {
  readonly #dependencies: MastershipDependencies;
  /** For each service, the primary's first position since the maintenance. Later ones would be a moving target. */
  readonly #targets = new Map<string, string>();
  /** The epoch and the maintenance to which `#targets` apply. */
  #occasion = '';

  constructor(dependencies: MastershipDependencies) {
    this.#dependencies = dependencies;
  }

  /** Proposes the sets without the unproven standbys that have caught up or left, if there are any. */
  review(now: Instant): void {
    const { replication, timeline } = this.#dependencies;
    const { maintenance, maintenanceChange, epoch, master, inSync } = replication.draft;
    if (maintenance || master === undefined || !inSync.some(({ unproven }) => unproven)) return;
    const occasion = `${epoch} ${maintenanceChange}`;
    if (occasion !== this.#occasion) this.#targets.clear();
    this.#occasion = occasion;
    const next = inSync.map((set) => this.#nextOf(set, master));
    if (next.some((set, index) => set !== inSync[index]))
      timeline.propose({ inSync: next }, undefined, now);
  }

  /** Removes the unproven standbys that have caught up or left the set. Returns the same object if there are none. */
  #nextOf(set: InSyncSet, master: string): InSyncSet {
    const { service, unproven, members, next, commits } = set;
    if (unproven === undefined) return set;
    const primary = this.#reportOf(master, service);
    const target = this.#targets.get(service) ?? this.#positionIn(primary);
    if (target !== undefined) this.#targets.set(service, target);
    const hasCaughtUp = (host: string) => {
      const position = this.#positionIn(this.#reportOf(host, service));
      return target !== undefined && compareServiceData(position ?? '0', target) >= 0;
    };
    const isExempt = commits === 'off' || isPlainPrimary(primary);
    const left = unproven.standbys.filter(
      ({ host }) => !isExempt && [...members, ...next].includes(host) && !hasCaughtUp(host),
    );
    return left.length < unproven.standbys.length ? withUnproven(set, unproven.primary, left) : set;
  }

  /** Returns a host's report of a service, if its runner has heard of the end of maintenance. */
  #reportOf(host: string, service: string): ServiceReport | undefined {
    const { roster, replication } = this.#dependencies;
    const report = roster.get(host)?.report;
    if (report?.maintenanceChange !== replication.draft.maintenanceChange) return undefined;
    return report.services.find(({ name }) => name === service);
  }

  /**
   * Returns a service's position, provided that it is the current master or follows it. Runners withdraw the durable
   * position when maintenance ends, so a matching `durableEpoch` also proves that a status has run since then.
   */
  #positionIn(service: ServiceReport | undefined): string | undefined {
    const { epoch } = this.#dependencies.replication.draft;
    return service?.replication?.durableEpoch === epoch ? service.data : undefined;
  }
}
