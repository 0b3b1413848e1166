// What the daemons of hosts in memory do by themselves: they elect a leader and a master, and replicate one database.
// This is only as much of the protocol as koi-setup can notice. The simulator tests the protocol itself.
import type { Duration } from '@koi/lib/base/time';
import type { Config } from '@koi/lib/config/config';
import { clusterDigest, timesDigest } from '@koi/lib/config/config-digest';
import { majorityOf, PRESETS } from '@koi/lib/config/timing-rules';
import { isExcluded } from '@koi/lib/protocol/exclusion';
import { charterOf } from '../../../../services/elector/src/core/elector-core.fixture.ts';
import { type Charter, newer } from '../../../../services/elector/src/core/facts/charter.ts';
import { LIST_DIFFERENCE_MAX } from '../../../../services/elector/src/core/leadership/voter.ts';
import type { ElectorList } from '../../../../services/setup/src/hosts/cluster-survey.ts';
import { keysIn } from '../../../../services/setup/src/hosts/excluded-machines.ts';
import type { Moments } from './interruptions.ts';
import { CERTIFICATE, MemoryHost } from './memory-host.ts';
import { remembering } from './remembering.ts';

/** P3: an elector grants nothing for so long after its start. */
const ABSTAINS_FOR: Duration = 600;

/** A runner is heard, and an elector gets the charter, so long after its start. */
const CONNECTS_IN: Duration = 400;

const LEASE: Duration = 2_000;

/** A standby has all commits so long after its start. */
const CATCHES_UP_IN: Duration = 1_500;

const keysOf = remembering(keysIn);

const NO_LIST: ElectorList = [];

const DIGESTS = new WeakMap<ElectorList, string>();

/** P1: electors vote only for those with the same digest. */
export function digestOf(list: ElectorList): string {
  const known = DIGESTS.get(list);
  if (known !== undefined) return known;
  const digest = clusterDigest(list, PRESETS.default);
  DIGESTS.set(list, digest);
  return digest;
}

export function namesIn(list: readonly { readonly name: string }[]): readonly string[] {
  return list.map(({ name }) => name);
}

/** The list with which a daemon runs. Empty: it does not run. */
export function listOf(host: MemoryHost, daemon: 'elector' | 'runner' = 'elector'): ElectorList {
  return host.running.get(daemon)?.config.electors ?? NO_LIST;
}

const TIMES = new WeakMap<Config, string>();

/** P1: the digest of the times with which a daemon runs. Empty: it does not run. */
export function timesOf(host: MemoryHost, daemon: 'elector' | 'runner' = 'elector'): string {
  const config = host.running.get(daemon)?.config;
  if (config === undefined) return '';
  const digest = TIMES.get(config) ?? timesDigest(config.timing);
  TIMES.set(config, digest);
  return digest;
}

/** P1: whether the electors of two hosts run with the same list and times. */
export function agree(one: MemoryHost, other: MemoryHost): boolean {
  return digestOf(listOf(one)) === digestOf(listOf(other)) && timesOf(one) === timesOf(other);
}

function newestCharterOf(hosts: readonly MemoryHost[]): Charter {
  let newest = charterOf(0);
  for (const { record } of hosts)
    if (record.charter && newer(record.charter.version, newest.version)) newest = record.charter;
  return newest;
}

export class MemoryCluster {
  readonly moments: Moments;
  readonly hosts: readonly MemoryHost[];
  /** The host on which the command is typed. Undefined: another machine. */
  typedOn: MemoryHost | undefined;
  leader: MemoryHost | undefined;
  /** The newest committed charter. */
  charter: Charter = charterOf(0, { electors: [] });
  /** Each of these hosts has every confirmed commit. */
  inSync: readonly string[] = [];
  confirmed = 0;
  /** The hosts that are gone for good. */
  readonly lost = new Set<MemoryHost>();
  /** Whether a host has lost its power by a fault. */
  hadPowerCut = false;
  #ledAt = 0;
  #leasedAt = 0;

  constructor(moments: Moments, names: string) {
    this.moments = moments;
    this.hosts = [...names].map((name) => new MemoryHost(name));
    moments.onChange = () => this.advance();
  }

  get now(): Duration {
    return this.moments.now();
  }

  get master(): MemoryHost | undefined {
    return this.hosts.find(({ isPromoted }) => isPromoted);
  }

  host(name: string): MemoryHost {
    const found = this.hosts.find((one) => one.name === name);
    if (found === undefined) throw new Error(`there is no host ${name}`);
    return found;
  }

  cutPower(host: MemoryHost, bootsAt?: Duration): void {
    host.cutPower(bootsAt);
    if (host === this.typedOn) this.moments.kill();
  }

  /** Whether the elector of `listener` hears a daemon of `host`. */
  hears(listener: MemoryHost, host: MemoryHost, daemon: 'elector' | 'runner'): boolean {
    const since = host.running.get(daemon)?.since;
    if (since === undefined || this.now - since < CONNECTS_IN) return false;
    if (this.#refuses(host, daemon)) return false;
    return listOf(host, daemon).some(({ name }) => name === listener.name);
  }

  /** The electors that would vote for a host, if they are a majority of its list. */
  majorityFor(host: MemoryHost): readonly MemoryHost[] | undefined {
    if (!host.running.has('elector')) return undefined;
    const list = listOf(host);
    const voters = this.hosts.filter(
      (one) =>
        (one.running.get('elector')?.since ?? Infinity) <= this.now - ABSTAINS_FOR &&
        agree(one, host) &&
        !this.#refuses(one, 'elector') &&
        this.#mayGrant(one),
    );
    return voters.includes(host) && voters.length >= majorityOf(list.length) ? voters : undefined;
  }

  /** C1: the leader commits a change. */
  commit(change: Partial<Charter>): void {
    const { term, index } = this.charter.version;
    this.charter = { ...this.charter, version: { term, index: index + 1 }, ...change };
    this.#spreadCharter();
  }

  /** Whether the leader could make a host master, given the data. */
  isStandby(host: MemoryHost): boolean {
    const { leader } = this;
    return leader !== undefined && this.hears(leader, host, 'runner') && this.#isWarm(host);
  }

  /** Brings the cluster up to date, after a change or after time has passed. */
  advance(): void {
    for (const host of this.hosts) if ((host.bootsAt ?? Infinity) <= this.now) host.boot(this.now);
    if (this.leader === undefined) this.#fillEmptyDisks();
    const leader = this.#elect();
    if (leader !== undefined) {
      this.#ledAt = this.now;
      this.#spreadCharter();
      this.#leadRunners(leader);
    }
    const { master } = this;
    if (master === undefined) return;
    if (this.charter.maintenance) this.#leasedAt = this.now;
    if (this.now - this.#leasedAt > LEASE) master.isPromoted = false;
    else this.#replicate(master);
  }

  /** P14 */
  #refuses({ name, disk }: MemoryHost, daemon: 'elector' | 'runner'): boolean {
    const { exclusions = [] } = this.charter;
    if (isExcluded(exclusions, name)) return daemon === 'runner';
    return exclusions.some(
      ({ host, key }) => host === name && keysOf(disk.read(CERTIFICATE)).includes(key),
    );
  }

  #mayGrant(host: MemoryHost): boolean {
    const own = listOf(host);
    const written = host.record.charter?.electors;
    // C4
    if (written === undefined)
      return !this.hosts.some((one) => one.record.charter && this.hears(host, one, 'elector'));
    const shared = own.filter(({ name }) => written.includes(name)).length;
    return own.length + written.length - 2 * shared <= LIST_DIFFERENCE_MAX;
  }

  /** C4: without a leader, an elector takes the newest charter if all others of its list have reported one. */
  #fillEmptyDisks(): void {
    for (const host of this.hosts) {
      if (host.record.charter !== undefined || !host.running.has('elector')) continue;
      const others = listOf(host).flatMap(({ name }) =>
        name === host.name ? [] : this.host(name),
      );
      if (
        others.length > 0 &&
        others.every((one) => one.running.has('elector') && one.record.charter)
      )
        host.record = { ...host.record, charter: newestCharterOf(others) };
    }
  }

  #elect(): MemoryHost | undefined {
    if (this.leader !== undefined && this.majorityFor(this.leader) !== undefined)
      return this.leader;
    this.leader = undefined;
    if (this.now - this.#ledAt < ABSTAINS_FOR) return undefined;
    for (const host of this.hosts) {
      const voters = this.majorityFor(host);
      if (voters === undefined) continue;
      // C2
      const newest = newestCharterOf(voters);
      const version = { term: newest.version.term + 1, index: 1 };
      this.charter = { ...newest, version, electors: namesIn(listOf(host)).toSorted() };
      this.leader = host;
      break;
    }
    return this.leader;
  }

  #spreadCharter(): void {
    const { leader, charter } = this;
    for (const host of this.hosts) {
      const isHeard = leader !== undefined && this.hears(leader, host, 'elector');
      if (isHeard && newer(charter.version, host.record.charter?.version))
        host.record = { grantedTerm: charter.version.term, grantedTo: leader.name, charter };
    }
  }

  #leadRunners(leader: MemoryHost): void {
    const heard = this.hosts.filter((host) => this.hears(leader, host, 'runner'));
    for (const { name } of heard)
      if (!this.charter.runners.includes(name))
        this.commit({ runners: [...this.charter.runners, name].toSorted() });
    const { maintenance, maintenanceChange, maintenanceAcknowledged, stopped } = this.charter;
    // P1, M8: a runner with other times gets no lease, and acknowledges nothing.
    const holder = heard.find(
      (host) => host.name === this.charter.master && timesOf(host, 'runner') === timesOf(leader),
    );
    if (holder !== undefined) this.#leasedAt = this.now;
    const isAcknowledged = maintenanceAcknowledged === maintenanceChange;
    if (!isAcknowledged && (holder !== undefined || this.charter.master === undefined))
      this.commit({ maintenanceAcknowledged: maintenanceChange });
    if (maintenance) return;
    for (const host of heard) {
      if (stopped.includes(host.name)) host.stopServices();
      else host.servesSince ??= this.now;
    }
    const { master, target = master } = this.charter;
    if (holder !== undefined && target !== master) holder.isPromoted = false;
    // A master that died in maintenance is never counted out by the clock.
    const isCountedOut = isAcknowledged && this.now - this.#leasedAt > LEASE;
    if (master === undefined) this.#chooseMaster();
    else if (holder === undefined ? isCountedOut : !holder.isPromoted)
      this.commit({ master: undefined });
  }

  #chooseMaster(): void {
    const able = this.hosts.filter(
      (host) =>
        this.isStandby(host) && (this.inSync.length === 0 || this.inSync.includes(host.name)),
    );
    const chosen = able.find(({ name }) => name === this.charter.target) ?? able[0];
    if (chosen === undefined) return;
    for (const host of this.hosts) host.isPromoted = host === chosen;
    this.#leasedAt = this.now;
    this.commit({ master: chosen.name, target: undefined });
  }

  #isWarm({ servesSince }: MemoryHost): boolean {
    return servesSince !== undefined && this.now - servesSince >= CATCHES_UP_IN;
  }

  /** A client writes all the time. A commit is confirmed when all hosts in sync have it. */
  #replicate(master: MemoryHost): void {
    const following = this.hosts.filter((host) => this.#isWarm(host));
    if (this.leader !== undefined && !this.charter.maintenance) this.inSync = namesIn(following);
    master.commits += 1;
    for (const host of following) host.commits = master.commits;
    if (this.inSync.every((name) => following.includes(this.host(name))))
      this.confirmed = Math.max(this.confirmed, master.commits);
  }
}
