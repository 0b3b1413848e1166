// What koi's daemons and the agent do with hosts in memory, as far as an upgrade depends on it. The rules are those
// of docs/development/PROTOCOL.md with `synchronous: available`. The simulator tests them, and here they are taken for
// granted. Each tick takes everything one step further, so the command also meets the states in between.
import type { Duration } from '@koi/lib/base/time';
import { majorityOf } from '@koi/lib/config/timing-rules';
import type { Order } from '../../../../services/setup/src/own-host/admin-orders.ts';
import { DatabaseHost, type Rows, type Version } from './database-host.ts';

const READ_EVERY: Duration = 10_000;
const RECOVERY_DELAY: Duration = 10_000;
const REPLACED_MAX: Duration = 30_000;

/** More than the records of any epoch. */
const EPOCH_LENGTH = 1_000_000;

export function hasAll(rows: Rows, wanted: Rows): boolean {
  return (rows & wanted) === wanted;
}

function positionOf({ data }: DatabaseHost): number {
  return data.content?.position ?? 0;
}

function isStandby({ server, data }: DatabaseHost): boolean {
  return server?.isPrimary === false && data.hold === undefined;
}

export class DatabaseCluster {
  /** All of them vote. The first one has the highest priority. */
  readonly hosts: readonly DatabaseHost[];
  readonly runners: readonly DatabaseHost[];
  maintenance = false;
  manual = false;
  epoch = 0;
  master: DatabaseHost | undefined;
  inSync: readonly DatabaseHost[];
  readonly stopped = new Set<DatabaseHost>();
  /** What the runner of the master has reported last. In maintenance no status corrects it. */
  isPromoted = false;
  #target: DatabaseHost | undefined;
  #lastMaster: DatabaseHost | undefined;
  /** D5: the last position of a primary that has shut down in order. */
  #end: number | undefined;
  readonly #now: () => Duration;

  constructor(names: readonly string[], witnesses: readonly string[], now: () => Duration) {
    this.runners = names.map((name) => new DatabaseHost(name, true));
    this.hosts = [...this.runners, ...witnesses.map((name) => new DatabaseHost(name, false))];
    this.inSync = this.runners;
    this.#now = now;
    for (const { old } of this.runners) {
      old.content = { rows: 0n, position: 0, endsInOrder: false };
      old.mark = 'good';
    }
  }

  /** Takes the state of a cluster with the same hosts, which has a primary and no open orders. */
  continueFrom(other: DatabaseCluster): void {
    for (const host of other.hosts) this.host(host.name).continueFrom(host);
    this.epoch = other.epoch;
    this.master = other.master && this.host(other.master.name);
    this.#lastMaster = this.master;
    this.inSync = other.inSync.map(({ name }) => this.host(name));
  }

  host(name: string): DatabaseHost {
    const host = this.hosts.find((one) => one.name === name);
    if (host === undefined) throw new Error(`there is no host ${name}`);
    return host;
  }

  get isLed(): boolean {
    return this.hosts.filter(({ isOn }) => isOn).length >= majorityOf(this.hosts.length);
  }

  /** D4: whether the choice of a master waits for the last one, which has lost power. */
  get awaitsLastMaster(): boolean {
    return !this.manual && this.#lastMaster?.isOn === false && this.#needed() === undefined;
  }

  /** The standbys that receive the records of a host. One version cannot follow the other. */
  followersOf({ server }: DatabaseHost): readonly DatabaseHost[] {
    return this.runners.filter(
      (one) =>
        isStandby(one) && one.server?.version === server?.version && one.data.mark === 'good',
    );
  }

  /** Why a host cannot be master. Empty: it can. */
  rejectionOf(host: DatabaseHost, inSync = this.inSync): string {
    if (!host.isOn) return 'not heard';
    if (this.stopped.has(host)) return 'stopped by an administrator';
    if (!inSync.includes(host)) return 'not in sync';
    return isStandby(host) || host.server?.isPrimary ? '' : 'its services are not ready yet';
  }

  /** Returns the refusal, if there is one. */
  obey(order: Order): string | undefined {
    switch (order.kind) {
      case 'maintenance':
        this.maintenance = order.isOn;
        return undefined;
      case 'reconfigure':
      case 'reconfigure-all':
        for (const host of this.runners)
          if (!('name' in order) || order.name === host.name) host.read = undefined;
        return undefined;
      case 'recover-all':
        for (const host of this.runners) host.failedAt = undefined;
        return undefined;
      case 'start-services':
        this.stopped.delete(this.host(order.name));
        return undefined;
      case 'stop-services':
        this.stopped.add(this.host(order.name));
        return undefined;
      case 'elect':
        this.manual = false;
        return undefined;
      case 'demote':
        if (this.maintenance) return 'the cluster is in maintenance';
        this.manual = true;
        this.#target = undefined;
        return undefined;
      case 'force-promote':
        return this.#promote(this.host(order.name), order.acceptsLoss);
      default:
        throw new Error(`an upgrade does not order ${order.kind}`);
    }
  }

  tick(): void {
    // M8: no script runs.
    if (this.maintenance) return;
    this.#lead();
    for (const host of this.runners) if (host.isOn) this.#run(host);
  }

  /** Sends the records of a primary to its standbys. */
  replicate(primary: DatabaseHost, followers = this.followersOf(primary)): void {
    for (const { data } of followers) data.content = primary.data.content;
  }

  #promote(host: DatabaseHost, acceptsLoss: boolean): string | undefined {
    if (this.maintenance) return 'the cluster is in maintenance';
    // D7
    const isLossy = acceptsLoss && this.master === undefined;
    const rejection =
      host === this.master ? '' : this.rejectionOf(host, isLossy ? [host] : undefined);
    if (rejection !== '') return `${host.name} cannot be master: ${rejection}`;
    if (isLossy) {
      this.inSync = [host];
      this.#end = undefined;
    }
    this.#target = host === this.master ? undefined : host;
    this.manual = false;
    return undefined;
  }

  #lead(): void {
    const { master } = this;
    if (master === undefined) {
      if (this.isLed && !this.manual) this.#elect();
    } else if (!master.server?.isPrimary || !this.isLed) {
      // The lease ends.
      if (master.server?.isPrimary) master.server = undefined;
      this.master = undefined;
      this.isPromoted = false;
    } else if (this.manual || this.#target !== undefined || this.stopped.has(master)) {
      this.#demote(master);
    } else {
      // D2
      this.replicate(master);
      this.inSync = [master, ...this.followersOf(master)];
    }
  }

  #demote(master: DatabaseHost): void {
    // M14
    for (const host of this.runners) host.isPoolerPaused = host.isOn;
    const followers = this.followersOf(master);
    master.stopServer();
    for (const { data } of followers) data.content = master.data.content;
    this.#end = positionOf(master);
    this.master = undefined;
    this.isPromoted = false;
  }

  /** D4: the position that the next master needs. Undefined: too few members have sealed. */
  #needed(): number | undefined {
    const sealed = this.inSync.filter(isStandby);
    const isKnown = sealed.length > this.inSync.length - majorityOf(this.inSync.length);
    return this.#end ?? (isKnown ? Math.max(...sealed.map(positionOf)) : undefined);
  }

  #elect(): void {
    const needed = this.#needed();
    if (needed === undefined) return;
    const sourceFor = (host: DatabaseHost) =>
      [host, ...this.inSync.filter(isStandby)].find(
        (one) => one.server?.version === host.server?.version && positionOf(one) >= needed,
      );
    const chosen = [...(this.#target ? [this.#target] : []), ...this.runners].find(
      (host) =>
        this.rejectionOf(host) === '' &&
        (host.data.mark === 'good' || this.inSync.length === 1) &&
        sourceFor(host) !== undefined,
    );
    if (chosen?.server === undefined) return;
    this.epoch += 1;
    const rows = sourceFor(chosen)?.data.content?.rows ?? 0n;
    chosen.data.content = { rows, position: this.epoch * EPOCH_LENGTH, endsInOrder: false };
    chosen.data.mark = 'good';
    chosen.server = { ...chosen.server, isPrimary: true };
    this.master = chosen;
    this.#lastMaster = chosen;
    this.isPromoted = true;
    this.#target = undefined;
    this.#end = undefined;
  }

  /** koi-runner. */
  #run(host: DatabaseHost): void {
    const now = this.#now();
    if (host.read === undefined || now - host.read.at >= READ_EVERY)
      host.read = { version: host.settings, at: now };
    if (this.isPromoted) host.isPoolerPaused = false;
    if (host.server?.isPrimary) return;
    if (host.failedAt !== undefined && now - host.failedAt >= RECOVERY_DELAY)
      host.failedAt = undefined;
    if (this.stopped.has(host) || host.failedAt !== undefined) {
      host.stopServer();
      host.service = undefined;
      return;
    }
    // A service gets other paths only after a stop.
    host.service ??= host.read.version;
    const { hold } = host.data;
    if (hold === undefined) {
      this.#tendData(host, host.service);
      return;
    }
    host.stopServer();
    if (hold.kind === 'held') return;
    if (host.service === host.read.version && now - hold.since > REPLACED_MAX) host.failedAt = now;
    host.service = undefined;
  }

  /** The agent, for data that are not held. */
  #tendData(host: DatabaseHost, version: Version): void {
    const { data } = host;
    const primary = this.master?.server?.version === version ? this.master : undefined;
    if (data.mark === 'none' && data.content && !data.isForeign) data.mark = 'good';
    const needsCopy = data.mark === 'broken' || data.content === undefined;
    if (!needsCopy && (data.isForeign || data.isDisabled)) {
      host.failedAt = this.#now();
    } else if (primary !== undefined && (needsCopy || data.mark === 'astray')) {
      host.stopServer();
      Object.assign(data, { content: primary.data.content, mark: 'good', isDisabled: false });
      if (needsCopy) host.isLinked = false;
    } else if (!needsCopy && host.server === undefined) {
      host.startServer(version);
    }
  }
}
