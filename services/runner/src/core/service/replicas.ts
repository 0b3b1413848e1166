// Stores the last report of each service that replicates its data, and passes the leader's requests to its scripts
// (rules D1 to D5). A report holds until the next one.
import type { InSyncSet, ReplicationReport } from '@koi/lib/protocol/in-sync-set';
import type { ScriptReplicationReport } from '../facts/input.ts';
import type { Action } from '../facts/service-definition.ts';
import type { Orders } from './permission.ts';
import type { Service } from './service.ts';
import { hasFiles } from './user-services.ts';

/** The circumstances under which a script was started. */
interface ScriptContext {
  readonly action: Action;
  /** The request to seal; 0: none. */
  readonly seal: number;
  readonly epoch: number;
  /** The epoch of the master that the service should follow or be; 0: there was none. */
  readonly masterEpoch: number;
  /** D15: maintenance has ended since the script began. */
  readonly isOutdated?: boolean;
  /** D16: the service has reported stalled writes since the script began. */
  readonly predatesStall?: boolean;
}

/** D16: the part of a report that a stall overrides. */
const NO_STANDBYS = { replicas: [], inForce: 0 };

const NOTHING: ReplicationReport = {
  sealed: 0,
  inForce: 0,
  ended: 0,
  position: '',
  commits: undefined,
  replicas: [],
  acceptsLoss: false,
};

export class Replicas {
  /** The leader's request to seal; 0: services may follow the master. */
  #seal = 0;
  readonly #reports = new Map<string, ReplicationReport>();
  readonly #scriptContexts = new Map<string, ScriptContext>();
  /** The last request to seal that each service has heard in a status, even if it replicates nothing. */
  readonly #answered = new Map<string, number>();
  /** The newest set for which each service was asked for its status, and whether it was promoted then. */
  readonly #notifiedSets = new Map<string, string>();
  /** D16: the promoted services whose writes wait, because they have lost all their standbys. */
  readonly #stalled = new Set<string>();

  /**
   * D15: the incarnation that each service's first status after maintenance has found. Undefined until that status.
   * It stays in the reports until the service follows the master, even if koi restarts the server meanwhile.
   */
  readonly #foundAfterMaintenance = new Map<string, string | undefined>();

  /** Whether services must stop following the last master, since a new one is about to be chosen. */
  get sealing(): boolean {
    return this.#seal !== 0;
  }

  /** Whether a service has reported about its replication. */
  has({ name }: Pick<Service, 'name'>): boolean {
    return this.#reports.has(name);
  }

  /**
   * S6: makes the databases follow the master again, since the same host is master in a new epoch. Standbys reconnect,
   * because TCP may wait long after an outage.
   */
  followAnew(services: Iterable<Service>): void {
    for (const service of services) {
      const { inSuspension = '' } = service.definition;

      if (hasFiles(service) || ['frozen', 'demoted'].includes(inSuspension))
        service.knownMaster = undefined;
    }
  }

  /**
   * Returns a service's last replication report, or undefined if it does not replicate. One that only reports how much
   * data it has may replicate, and gets an empty report.
   */
  reportOf({ name, data }: Pick<Service, 'name' | 'data'>): ReplicationReport | undefined {
    const report = this.#reports.get(name);
    if (report && this.#stalled.has(name)) return { ...report, ...NO_STANDBYS, stalled: true };
    if (report !== undefined || data === '') return report;
    return { ...NOTHING, sealed: this.#answered.get(name) ?? 0 };
  }

  /**
   * D16: records that a promoted service's writes have stalled, and returns whether that is new. It forgets the
   * standbys from earlier statuses, because otherwise the leader would propose them again as soon as the stall is over.
   */
  stall(service: string): boolean {
    this.#reports.set(service, { ...(this.#reports.get(service) ?? NOTHING), ...NO_STANDBYS });
    const context = this.#scriptContexts.get(service);
    if (context) this.#scriptContexts.set(service, { ...context, predatesStall: true });
    const isNews = !this.#stalled.has(service);
    this.#stalled.add(service);
    return isNews;
  }

  /** D16: ends the stall of each service that may write alone, or is no longer promoted. */
  reviewStalls(services: readonly Service[], alone: readonly string[]): void {
    for (const name of this.#stalled) {
      const isPromoted = services.some((one) => one.name === name && one.promoted);
      if (!isPromoted || alone.includes(name)) this.#stalled.delete(name);
    }
  }

  /** Applies the leader's request to seal. With 0 the request ends, and services follow the master again. */
  ask(seal: number, services: Iterable<Service>): void {
    if (seal === this.#seal) return;
    this.#seal = seal;
    for (const service of services) {
      if (this.reportOf(service) === undefined) continue;
      // No status runs when the request ends: this host may be the next master, and its promotion should not wait for
      // one.
      if (seal === 0) service.knownMaster = undefined;
      else service.status.due = true;
    }
  }

  /**
   * Makes the status of a promoted service due as soon as its in-sync set changes: the status puts the set in force.
   * The same applies to a read replica, which works as a standby while it is in the set (D10).
   */
  refresh(sets: readonly InSyncSet[], services: Iterable<Service>): void {
    for (const { name, promoted, status } of services) {
      const set = sets.find(({ service }) => service === name);
      const isConcerned = promoted || this.#reports.get(name)?.readReplica !== undefined;
      const news = `${set?.number} ${promoted}`;
      if (!isConcerned || set === undefined || this.#notifiedSets.get(name) === news) continue;
      this.#notifiedSets.set(name, news);
      status.due = true;
    }
  }

  /**
   * D15: withdraws the durable positions at the end of maintenance, since somebody may have replaced the data. Only a
   * status that begins from now on reports them again.
   */
  withdrawDurable(services: Iterable<{ name: string; status: { due: boolean } }>): void {
    for (const { name, status } of services) {
      this.#foundAfterMaintenance.set(name, undefined);
      const context = this.#scriptContexts.get(name);
      if (context !== undefined) this.#scriptContexts.set(name, { ...context, isOutdated: true });
      const report = this.#reports.get(name);
      if (report === undefined) continue;
      const { durable: _position, durableEpoch: _epoch, ...rest } = report;
      this.#reports.set(name, rest);
      status.due = true;
    }
  }

  /** Records the start of a script. Returns the request to seal and the in-sync set for its environment. */
  begins(
    { name, promoted }: Pick<Service, 'name' | 'promoted'>,
    action: Action,
    {
      inSync,
      environment,
    }: Pick<Orders, 'inSync'> & {
      environment: Pick<Orders['environment'], 'epoch' | 'masterEpoch'>;
    },
  ) {
    const { epoch } = environment;
    const masterEpoch = promoted ? epoch : (environment.masterEpoch ?? 0);
    this.#scriptContexts.set(name, { action, seal: this.#seal, epoch, masterEpoch });
    if (action === 'promote') this.#outdate(name);
    const set = inSync.find(({ service }) => service === name);
    return { ...(this.sealing && !promoted && { seal: true }), ...(set && { inSync: set }) };
  }

  /**
   * S6: marks a primary as one that has not reported yet. Its last status before a suspension may have found no
   * standby, and the leader would take that for news of the new epoch. A seal stays: the promotion may be declined.
   */
  #outdate(service: string): void {
    // D16: a stall says nothing about the data of a later promotion.
    this.#stalled.delete(service);
    const report = this.#reports.get(service);
    if (report?.position === '') this.#reports.set(service, { ...report, commits: undefined });
  }

  /**
   * Returns why the running script has to be interrupted, or undefined. After a request to seal, an earlier script
   * might still follow the old master.
   */
  cut({ name, running, promoted }: Service): string | undefined {
    const follows = running?.action === 'status' || running?.action === 'master-changed';
    if (!this.sealing || !follows || running.cutting || promoted) return undefined;
    if (!this.#reports.has(name) || this.#scriptContexts.get(name)?.seal === this.#seal)
      return undefined;
    return 'a new master is about to be chosen';
  }

  /** Whether a service must be asked again: its last status began before the request to seal. */
  owesSeal({ name, data, promoted }: Pick<Service, 'name' | 'data' | 'promoted'>): boolean {
    if (!this.sealing || promoted || this.#answered.get(name) === this.#seal) return false;
    return this.reportOf({ name, data }) !== undefined;
  }

  /** D15: returns the incarnation to report after a status. */
  #incarnationOf(service: string, reported: ScriptReplicationReport | undefined) {
    const kept = this.#foundAfterMaintenance;
    if (reported?.durable !== undefined) kept.delete(service);
    const incarnation = kept.get(service) ?? reported?.incarnation;
    if (incarnation === undefined) kept.delete(service);
    else if (kept.has(service)) kept.set(service, incarnation);
    return incarnation;
  }

  /**
   * Stores the replication report of a script that has ended. A status replaces the last report even if it reports
   * nothing, so nothing that an earlier status accepted still holds.
   */
  ended(
    service: string,
    reported: ScriptReplicationReport | undefined,
    isPromotable = false,
  ): void {
    const occasion = this.#scriptContexts.get(service);
    if (occasion === undefined) return;
    const { action, seal, epoch, masterEpoch } = occasion;
    // D3: if the request has ended meanwhile, this report answers none.
    const sealed = seal === this.#seal ? seal : 0;
    if (action === 'status') this.#answered.set(service, sealed);
    const found =
      action === 'status' && !occasion.isOutdated
        ? this.#incarnationOf(service, reported)
        : undefined;
    const isReplaced = action === 'status' && this.#reports.has(service);
    if (reported === undefined && !isReplaced) return;
    const {
      position = '',
      inForce = 0,
      replicas = [],
      commits,
      acceptsLoss = false,
    } = { ...reported, ...(occasion.predatesStall && NO_STANDBYS) };
    if (action === 'status' && replicas.length > 0) this.#stalled.delete(service);
    const before = this.#reports.get(service) ?? NOTHING;
    const durable = action === 'status' ? reported?.durable : before.durable;
    const incarnation = action === 'status' ? found : before.incarnation;
    const durableEpoch = action === 'status' ? masterEpoch : before.durableEpoch;
    const onDisk = durable &&
      !occasion.isOutdated && { durable, ...(durableEpoch ? { durableEpoch } : {}) };
    // A stopped service, or a status that was cut short, says nothing. The host is a read replica all the same.
    const isSilent = reported === undefined && !isPromotable;
    const readReplica =
      action === 'status' && !isSilent ? reported?.readReplica : before.readReplica && 'unready';
    const told = {
      ...NOTHING,
      commits,
      replicas,
      acceptsLoss,
      ...onDisk,
      ...(incarnation && { incarnation }),
      ...(readReplica && { readReplica }),
    };
    if (action === 'demote' && position !== '') {
      this.#reports.set(service, { ...told, ended: epoch, position });
    } else if (position !== '') {
      this.#reports.set(service, { ...told, sealed, position });
    } else if (commits !== undefined) {
      this.#reports.set(service, { ...told, inForce });
    } else {
      // The leader may not have received the report of the shutdown yet, unless the service follows a later master.
      const { ended, position: end } = before;
      const isPast = ended === 0 || (reported?.durable !== undefined && masterEpoch > ended);
      const last = isPast ? { sealed } : { ended, position: end };
      this.#reports.set(service, { ...told, ...last });
    }
  }
}
