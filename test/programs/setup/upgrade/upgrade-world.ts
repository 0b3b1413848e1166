// A cluster in memory with a client that writes whenever it can, and what must hold for it at every moment.
import assert from 'node:assert/strict';
import type { Duration } from '@koi/lib/base/time';
import { majorityOf } from '@koi/lib/config/timing-rules';
import type { Moments } from '../memory/interruptions.ts';
import { DatabaseCluster, hasAll } from './database-cluster.ts';
import { type DatabaseHost, NEXT, OLD, type Rows, type Version } from './database-host.ts';
import { tickWatcher } from './memory-watcher.ts';

export interface Layout {
  readonly title: string;
  /** The first one is the primary, and the last one becomes the way back. */
  readonly databases: readonly string[];
  readonly witnesses: readonly string[];
  /** The host on which people type, as long as it has power. */
  readonly desk: string;
}

/** The servers start, one is promoted, and it confirms a row. */
const STARTING_TICKS = 3;

/** After so many ticks the cluster has settled. Together they outlast each of its waits. */
const SETTLING_TICKS = 8;
const SETTLING_TICK: Duration = 8_000;

const PAUSE_MAX: Duration = 45_000;
const PAUSE_TICK: Duration = 2_000;

export class UpgradeWorld {
  readonly moments: Moments;
  readonly cluster: DatabaseCluster;
  /** Whether people have typed --go-back, and so have given up the writes of the new version. */
  acceptsLoss = false;
  /** The version that has confirmed the last row. */
  #writer: Version = OLD;
  #hasReturned = false;
  #writtenAt: Duration = 0;
  readonly #confirmed: Record<Version, Rows> = { [OLD]: 0n, [NEXT]: 0n };
  #row: Rows = 1n;
  readonly #desk: string;

  constructor(moments: Moments, { databases, witnesses, desk }: Layout) {
    this.moments = moments;
    this.cluster = new DatabaseCluster(databases, witnesses, () => moments.now());
    this.#desk = desk;
    moments.onChange = () => {
      for (const host of this.cluster.hosts) tickWatcher(this.cluster, host, moments.now());
      this.cluster.tick();
      this.write();
    };
    for (let tick = 0; tick < STARTING_TICKS; tick += 1) moments.onChange();
  }

  /** Saves each run the commands that lead to its start. */
  continueFrom(other: UpgradeWorld): this {
    this.cluster.continueFrom(other.cluster);
    Object.assign(this.#confirmed, other.#confirmed);
    this.#writer = other.#writer;
    this.#row = other.#row;
    return this;
  }

  get desk(): DatabaseHost {
    const usual = this.cluster.host(this.#desk);
    return usual.isOn ? usual : (this.cluster.hosts.find(({ isOn }) => isOn) ?? usual);
  }

  /** The hosts without power or ssh. */
  get away(): readonly DatabaseHost[] {
    return this.cluster.hosts.filter(({ isOn, acceptsSsh }) => !isOn || !acceptsSsh);
  }

  /** The command ends with the host on which it runs. */
  cutPower(host: DatabaseHost): void {
    if (host === this.desk) this.moments.kill();
    host.cutPower();
  }

  bringBack(): void {
    for (const host of this.away) Object.assign(host, { isOn: true, acceptsSsh: true });
  }

  async settle(): Promise<void> {
    for (let tick = 0; tick < SETTLING_TICKS; tick += 1) await this.moments.sleep(SETTLING_TICK);
  }

  /** Throws unless the pause ends in time, although nobody types anything. */
  async requireEndOfPause(): Promise<void> {
    const deadline = this.#writtenAt + PAUSE_MAX;
    while (this.write() === undefined) {
      assert(this.moments.now() < deadline, 'nobody takes writes without a second command');
      await this.moments.sleep(PAUSE_TICK);
    }
  }

  /** Throws if an invariant is broken. */
  requireSafety(): void {
    const { runners } = this.cluster;
    const primaries = runners.filter(({ server }) => server?.isPrimary);
    assert(primaries.length <= 1, 'two servers are writable');
    assert(!this.#hasReturned || this.acceptsLoss, 'both versions have taken writes');
    const owed = this.#confirmed[OLD] | (this.acceptsLoss ? 0n : this.#confirmed[NEXT]);
    for (const { name, data } of primaries) {
      if (!hasAll(data.content?.rows ?? 0n, owed))
        assert.fail(`the primary ${name} lacks confirmed rows`);
    }
    const isKept = runners.some(({ old, next }) =>
      [old, next].some(
        ({ mark, content }) => mark !== 'broken' && content && hasAll(content.rows, owed),
      ),
    );
    assert(isKept, 'no usable copy has all confirmed rows');
  }

  /** Throws unless clients write to this version through each pooler, and the hosts in sync are these. */
  requireService(version: Version, inSync: readonly DatabaseHost[]): void {
    const { cluster } = this;
    assert(this.write() === version, `PostgreSQL ${version} takes no writes`);
    assert(!cluster.manual && !cluster.maintenance, 'koi would not fail over');
    for (const host of cluster.runners) {
      assert(!host.isPoolerPaused, `the clients of ${host.name} still wait`);
      const isWanted = inSync.includes(host);
      if (cluster.inSync.includes(host) !== isWanted)
        assert.fail(`${host.name} is ${isWanted ? 'not ' : ''}in sync`);
      if (isWanted) assert(host.settings === version, `${host.name} names another version`);
    }
  }

  /** Throws unless this host could take over with all that the old version has confirmed. */
  requireWayBack({ name, old }: DatabaseHost): void {
    const isWhole = hasAll(old.content?.rows ?? 0n, this.#confirmed[OLD]);
    assert(isWhole && old.mark === 'good' && !old.isDisabled, `${name} has lost the old data`);
  }

  /** Returns the version that has confirmed the row, if any has. */
  write(): Version | undefined {
    const { cluster } = this;
    const primary = cluster.runners.find(({ server }) => server?.isPrimary);
    const hasPooler = cluster.runners.some(({ isOn, isPoolerPaused }) => isOn && !isPoolerPaused);
    const content = primary?.data.content;
    if (primary?.server === undefined || content === undefined || !hasPooler) return undefined;
    const row = this.#row;
    this.#row <<= 1n;
    const position = content.position + 1;
    primary.data.content = { rows: content.rows | row, position, endsInOrder: false };
    const followers = cluster.followersOf(primary);
    cluster.replicate(primary, followers);
    // D1
    const holders = cluster.inSync.filter((one) => one === primary || followers.includes(one));
    if (holders.length < majorityOf(cluster.inSync.length)) return undefined;
    const { version } = primary.server;
    this.#confirmed[version] |= row;
    if (version === OLD && this.#writer === NEXT) this.#hasReturned = true;
    this.#writer = version;
    this.#writtenAt = this.moments.now();
    return version;
  }
}
