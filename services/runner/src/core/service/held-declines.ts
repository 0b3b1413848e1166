// F9: lets a master keep its other databases after one has declined, until a standby follows them. Otherwise no host
// would be master for long enough that another one catches up, and the elections would never end.
import type { Duration, Instant } from '@koi/lib/base/time';
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { ServiceReport } from '@koi/lib/protocol/report';
import type { Say } from '../facts/effect.ts';
import { followsAll, type Role, standbysOf } from './held-failures.ts';
import type { Replicas } from './replicas.ts';
import type { Service } from './service.ts';
import { isRedis } from './user-services.ts';

/** The pause before the next attempt. Only an attempt shows that the cause has passed. */
const RETRY_AFTER: Duration = 6_000;

/**
 * If the role returns after this many handovers in a row, the standbys that took part are evidently unable to serve.
 */
const HANDOVERS_MAX = 2;

interface Supervised {
  readonly services: readonly Service[];
  readonly replicas: Replicas;
}

export class HeldDeclines {
  readonly #supervised: Supervised;
  readonly #say: Say;
  #epoch: number | undefined;
  /** For each standby, the number of handovers in a row in which it could have been elected. */
  readonly #handovers = new Map<string, number>();

  constructor(supervised: Supervised, say: Say) {
    this.#supervised = supervised;
    this.#say = say;
  }

  /**
   * Defers a service's decline if this host should stay master for its other databases. Returns true if it is deferred:
   * `release` returns it later. `isRepeated`: this host has given up the role for a decline lately.
   */
  hold(service: Service, reason: string, role: Role, isRepeated: boolean, now: Instant): boolean {
    if (service.heldDecline === undefined) {
      if (!this.#isWorthHolding(service, role)) return false;
      if (!isRepeated) this.#handovers.clear();
      if (!isRepeated && standbysOf(role).length > 0) return false;
      this.#epoch = role.epoch;
      this.#say(
        'warn',
        `this host stays master without ${service.name}, so that a standby can catch up with its other databases`,
      );
    }
    service.heldDecline = { reason, retryAt: now + RETRY_AFTER };
    return true;
  }

  /** Lets the services try again whose pause is over. Returns the decline for which this host gives up the role now. */
  release(role: Role, now: Instant): string | undefined {
    for (const service of this.#supervised.services) {
      const held = service.heldDecline;
      if (held === undefined) continue;
      if (role.epoch !== this.#epoch || service.state === 'promoted' || service.failure !== '') {
        service.heldDecline = undefined;
      } else if (!service.promoted && this.#hasSuccessor(role)) {
        for (const host of standbysOf(role)) this.#handovers.set(host, this.#handoversTo(host) + 1);
        service.heldDecline = undefined;
        return `${service.name}: ${held.reason}`;
      } else if (now >= (held.retryAt ?? now)) {
        service.heldDecline = { ...held, retryAt: undefined };
      }
    }
    return undefined;
  }

  /** An SQL database, or a service with confirmed commits, may decline only to get a new epoch or new seals. */
  #isWorthHolding(service: Service, role: Role): boolean {
    const set = role.inSync.find((one) => one.service === service.name);
    if (set?.commits !== 'off' || service.definition.inSuspension === 'frozen') return false;
    return role.epoch !== undefined && this.#willingDatabases(role).some((one) => one !== service);
  }

  #hasSuccessor(role: Role): boolean {
    const databases = this.#willingDatabases(role);
    return standbysOf(role)
      .filter((host) => this.#handoversTo(host) < HANDOVERS_MAX)
      .some((host) => followsAll(host, databases, this.#supervised.replicas));
  }

  #handoversTo(host: string): number {
    return this.#handovers.get(host) ?? 0;
  }

  #willingDatabases({ inSync }: Role): readonly Service[] {
    return this.#supervised.services.filter(
      ({ name, heldDecline }) => !heldDecline && inSync.some(({ service }) => service === name),
    );
  }
}

/**
 * Returns the reports for the leader. At position 0 it would elect nobody, not even for the other databases. So next to
 * them, Redis reports the least position of a restarted server instead: its agent declines without the data.
 */
export function withElectableRedis(
  reports: readonly ServiceReport[],
  services: readonly Service[],
  inSync: readonly InSyncSet[],
): readonly ServiceReport[] {
  if (inSync.length < 2) return reports;
  return reports.map((report) => {
    const { name, replication } = report;
    if (replication?.position !== '0') return report;
    // For a DRBD volume the position 0 is final.
    return services.some((one) => one.name === name && isRedis(one, inSync))
      ? { ...report, replication: { ...replication, position: '0.0' } }
      : report;
  });
}
