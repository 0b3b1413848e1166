// Hosts in memory with one database, koi's failovers, systemd, and a client that writes wherever it can.
import { create } from '@bufbuild/protobuf';
import { type Cluster, ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import type { HostService } from '@koi/lib/services/hand-back';
import type { Moments } from '../memory/interruptions.ts';

export const SERVICE = 'db';

/** How long koi needs to count a master out, and to stop a server. */
const LEASE = 1_000;
const STOP = 500;

export class LeavingHost {
  readonly name: string;
  isOn = true;
  hasSsh = true;
  bootsAt: number | undefined;
  /** On its disk. */
  isInstalled = true;
  note: HostService['note'];
  role: 'primary' | 'standby' = 'standby';
  isEnabled = false;
  commits = 0;
  /** What koi-runner knows of the service. Undefined: it has none. */
  service: 'present' | 'removed' | undefined = 'present';
  stopsAt: number | undefined;
  server: 'koi' | 'systemd' | undefined = 'koi';
  isPromoted = false;

  constructor(name: string) {
    this.name = name;
  }

  get takesWrites(): boolean {
    return this.server === 'koi'
      ? this.isPromoted
      : this.server === 'systemd' && this.role === 'primary';
  }

  cutPower(): void {
    Object.assign(this, { isOn: false, server: undefined, isPromoted: false, stopsAt: undefined });
  }

  boot(): void {
    if (this.isOn) return;
    this.isOn = true;
    this.bootsAt = undefined;
    this.service = this.isInstalled ? 'present' : undefined;
    this.server = this.isEnabled ? 'systemd' : undefined;
  }

  readServices(): void {
    if (!this.isInstalled && this.service === 'present') this.service = 'removed';
  }
}

export class LeavingCluster {
  readonly moments: Moments;
  readonly hosts: readonly LeavingHost[];
  master: LeavingHost | undefined;
  epoch = 1;
  maintenance = false;
  /** Whether the charter has the value and the hosts in sync. */
  isRemembered = true;
  confirmed = 0;
  /** The first promise that was broken. */
  broken: string | undefined;
  #lostAt: number | undefined;

  constructor(moments: Moments, names: string) {
    this.moments = moments;
    this.hosts = [...names].map((name) => new LeavingHost(name));
    this.master = this.hosts[0];
    moments.onChange = () => this.#proceed();
    this.#proceed();
  }

  host(name: string): LeavingHost {
    const host = this.hosts.find((one) => one.name === name);
    if (host === undefined) throw new Error(`there is no host ${name}`);
    return host;
  }

  /** Lets enough time pass for a boot and a failover, and for each runner to read its directory. */
  settle(): void {
    for (const host of this.hosts) host.readServices();
    for (let round = 0; round < 8; round++) this.moments.pass(STOP);
  }

  /** An election that was under way when the command began. */
  switchOver(name: string): void {
    const next = this.host(name);
    if (
      this.maintenance ||
      next.server !== 'koi' ||
      next.service !== 'present' ||
      next === this.master
    )
      return;
    if (this.master !== undefined) this.master.isPromoted = false;
    this.#elect(next);
  }

  report(): Cluster {
    const stateOf = ({ isPromoted, server }: LeavingHost) =>
      isPromoted
        ? ServiceState.PROMOTED
        : server === 'koi'
          ? ServiceState.STARTED
          : ServiceState.STOPPED;
    return create(ClusterSchema, {
      leader: this.hosts.find(({ isOn }) => isOn)?.name ?? '',
      master: this.master?.name ?? '',
      epoch: BigInt(this.epoch),
      maintenance: this.maintenance,
      replicated: this.isRemembered ? [{ service: SERVICE }] : [],
      runners: this.hosts.map((host, index) => ({
        name: host.name,
        address: `192.0.2.${index + 1}`,
        state: host.isOn ? RunnerState.STANDBY : RunnerState.DISCONNECTED,
        services:
          host.service === undefined
            ? []
            : [
                {
                  name: SERVICE,
                  state: stateOf(host),
                  promotable: host.server === 'koi',
                  removed: host.service === 'removed',
                },
              ],
      })),
    });
  }

  #proceed(): void {
    const now = this.moments.now();
    for (const host of this.hosts) if (now >= (host.bootsAt ?? Infinity)) host.boot();
    if (!this.maintenance) {
      for (const host of this.hosts) if (host.isOn) this.#supervise(host, now);
      this.#keepMaster(now);
    }
    this.#write();
  }

  #supervise(host: LeavingHost, now: number): void {
    if (host.service === 'present' && host.server === undefined)
      Object.assign(host, { server: 'koi', role: 'standby' });
    if (host.service !== undefined && host.server === 'systemd')
      this.broken ??= `koi and systemd both have ${host.name}`;
    if (host.service !== 'removed') return;
    host.stopsAt ??= now + STOP;
    if (now >= host.stopsAt)
      Object.assign(host, { service: undefined, server: undefined, isPromoted: false });
  }

  /** The first epoch is promoted at once. A master that has lost its server is counted out. */
  #keepMaster(now: number): void {
    if (this.confirmed === 0 && this.master !== undefined) this.#promote(this.master);
    if (this.master?.isPromoted) return;
    this.#lostAt ??= now;
    if (now < this.#lostAt + LEASE) return;
    const isFit = (host: LeavingHost) =>
      host.service === 'present' &&
      host.server === 'koi' &&
      (host.commits === this.confirmed || !this.isRemembered);
    const next = this.hosts.findLast(isFit);
    if (next !== undefined) this.#elect(next);
  }

  #elect(host: LeavingHost): void {
    this.master = host;
    this.epoch += 1;
    this.#lostAt = undefined;
    this.#promote(host);
  }

  #promote(host: LeavingHost): void {
    Object.assign(host, { isPromoted: true, role: 'primary' });
  }

  #write(): void {
    const [writer, second] = this.hosts.filter(({ takesWrites }) => takesWrites);
    if (writer === undefined) return;
    if (second !== undefined) this.broken ??= `${writer.name} and ${second.name} take writes`;
    if (writer.commits < this.confirmed) this.broken ??= `${writer.name} lacks confirmed commits`;
    this.confirmed += 1;
    // A standby that koi is stopping gets no more.
    const gets = (host: LeavingHost) => host.server === writer.server && host.stopsAt === undefined;
    for (const host of this.hosts) if (host === writer || gets(host)) host.commits = this.confirmed;
  }
}
