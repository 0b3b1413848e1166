// F5: lets a new master keep its databases for a while after another service has failed, until a standby follows them.
// Otherwise only this host would have all data, and the leader would choose it again and again.
import { type Duration, type Instant, LONG_AGO, NEVER } from '@koi/lib/base/time';
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { Say } from '../facts/effect.ts';
import type { ServiceFailure } from './failure-recovery.ts';
import type { Replicas } from './replicas.ts';
import type { Service } from './service.ts';
import type { ServiceList } from './service-list.ts';
import { isSoundDatabase } from './takedown-reason.ts';

/** The time that the last master gets to follow this one. */
export const REJOINS_WITHIN: Duration = 30_000;

/** This host's role, as far as it matters here. */
export interface Role {
  readonly host: string;
  /** The epoch in which this host is master and should stay so. Undefined: there is none. */
  readonly epoch: number | undefined;
  readonly inSync: readonly InSyncSet[];
}

export class HeldFailures {
  readonly #list: ServiceList;
  readonly #replicas: Replicas;
  readonly #say: Say;
  #held: ServiceFailure[] = [];
  #epoch: number;
  #until: Instant = LONG_AGO;

  /** `epoch` is the last epoch of the previous process. It does not start a new wait. */
  constructor(list: ServiceList, replicas: Replicas, say: Say, epoch = 0) {
    this.#list = list;
    this.#replicas = replicas;
    this.#say = say;
    this.#epoch = epoch;
  }

  get deadline(): Instant {
    return this.#held.length > 0 ? this.#until : NEVER;
  }

  /**
   * Defers the host's failure if its databases still wait for a standby. Returns true if it is deferred: `release`
   * returns it later.
   */
  hold(failure: ServiceFailure, role: Role, now: Instant): boolean {
    const service = this.#list.find(failure.service);
    if (service === undefined || service.hasData || !this.#awaitsStandby(role, now)) return false;
    service.isFailureHeld = true;
    this.#held.push(failure);
    this.#say(
      'warn',
      `${service.name} has failed, so this host will step down as soon as a standby has all the data`,
    );
    return true;
  }

  /** Removes and returns the deferred failures for which the host has to fail now. */
  release(role: Role, now: Instant): readonly ServiceFailure[] {
    if (role.epoch !== undefined && role.epoch !== this.#epoch) {
      this.#epoch = role.epoch;
      this.#until = now + REJOINS_WITHIN;
    }
    if (this.#held.length === 0 || this.#awaitsStandby(role, now)) return [];
    for (const service of this.#list.all) service.isFailureHeld = false;
    return this.#held.splice(0);
  }

  /** Whether this new master still waits for an in-sync standby that follows all of its databases. */
  #awaitsStandby(role: Role, now: Instant): boolean {
    const { host, epoch, inSync } = role;
    if (epoch === undefined || now >= this.#until) return false;
    // D4, D5: another host has reported the last data, so it was alive at the election.
    const hasLivingHost = inSync.some(({ needed }) => needed !== undefined && needed.host !== host);
    const { all } = this.#list;
    // F9: the service may have failed for lack of the one that has declined.
    if (!hasLivingHost && !all.some(({ heldDecline }) => heldDecline)) return false;
    const databases = all.filter(
      ({ name, heldDecline }) => !heldDecline && inSync.some(({ service }) => service === name),
    );
    if (!databases.every((one) => one.promoted && isSoundDatabase(one, all))) return false;
    return !standbysOf(role).some((standby) => followsAll(standby, databases, this.#replicas));
  }
}

/** D6: returns the other hosts that are members of every in-sync set. */
export function standbysOf({ host, inSync }: Role): readonly string[] {
  const isMember = (standby: string) => inSync.every(({ members }) => members.includes(standby));
  return inSync[0]?.members.filter((name) => name !== host && isMember(name)) ?? [];
}

/** Whether each of these databases is promoted, and reports that the standby keeps up. */
export function followsAll(standby: string, databases: readonly Service[], replicas: Replicas) {
  return databases.every(
    (one) => one.state === 'promoted' && replicas.reportOf(one)?.replicas.includes(standby),
  );
}
