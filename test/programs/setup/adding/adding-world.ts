// Hosts in memory for `add-service`. They have inventories instead of files, and their daemons only promote a service
// on the master, and copy it to the others.
import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { type Cluster, ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState, type WatchdogState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CheckResult, type ServiceSchema, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import type { Duration } from '@koi/lib/base/time';
import { PROBATION_CHECK, RUNNING_CHECK } from '@koi/lib/protocol/report';
import type {
  AgentInventory,
  FoundServer,
  InstalledService,
  Inventory,
} from '@koi/lib/services/host-inventory';
import { parseWrittenSettings } from '../../../../services/setup/src/adding/own-inventory.ts';
import type { VolumeFacts } from '../../../../services/setup/src/hosts/volume-request.ts';
import type { Moments } from '../memory/interruptions.ts';

export const MIB = 1_024 ** 2;

const STARTS_IN: Duration = 500;
const COPIES_IN: Duration = 1_500;

/** What a host has at the start. */
export interface HostSketch
  extends AgentInventory,
    Partial<Pick<Inventory, 'installer' | 'ports' | 'passwords' | 'same'>> {
  /** The texts of koi-service.yaml, by the paths of the services. */
  readonly services?: Readonly<Record<string, string>>;
  /** The section `runner` of its koi.yaml. */
  readonly runner?: {
    readonly mode?: string;
    readonly differs?: readonly string[];
    readonly fence?: string;
  };
  /** What its runner reports of its watchdog. */
  readonly watchdog?: WatchdogState;
  /** A check that warns for each of its promoted services. */
  readonly warns?: string;
  /** A check that fails there, and the service that has it. */
  readonly fails?: { readonly service: string; readonly check: string };
  /** The packages of the primary's extensions that it lacks. */
  readonly extensions?: readonly string[];
  /** Why each new service fails there. */
  readonly fault?: string;
  /** A contained service that is down there. */
  readonly down?: string;
  /** Why each copy to it fails. */
  readonly copyFault?: string;
  /** Why its server would not start again. */
  readonly mistakes?: readonly string[];
  /** What differs for single systemd units. */
  readonly units?: Readonly<Record<string, AgentInventory>>;
  /** Its part of a DRBD volume, as far as it differs from a blank device and an empty directory. */
  readonly volume?: Partial<VolumeFacts>;
  readonly lacksAgent?: boolean;
  readonly isOff?: boolean;
}

export interface Sketch {
  /** The hosts that run services. The witness w votes too. The first one is master. */
  readonly hosts: Readonly<Record<string, HostSketch>>;
  readonly isWitnessOff?: boolean;
  readonly maintenance?: boolean;
  /** The services of which the electors have stored a value. */
  readonly remembered?: readonly string[];
  /** Why koi is never READY. */
  readonly blocked?: string;
}

export interface PlacedService extends InstalledService {
  readonly since: Duration;
}

/** Debian's PostgreSQL 15, as its package creates it. */
export function server(changes: Partial<FoundServer> = {}): FoundServer {
  const { key = '15/main' } = changes;
  return {
    key,
    version: key.replace(/\/.*/, ''),
    directory: `/var/lib/postgresql/${key}`,
    port: 5432,
    isRunning: true,
    data: 'empty',
    contents: [],
    databases: [],
    accounts: [],
    isMarked: false,
    bytes: 40 * MIB,
    freeBytes: 9_000 * MIB,
    settings: { cluster: key },
    ...changes,
  };
}

export function withServers(...servers: readonly FoundServer[]): HostSketch {
  return { servers, versions: [...new Set(servers.map(({ version }) => version))] };
}

export const SHOP = {
  data: 'own',
  contents: ['the database shop'],
  databases: [{ name: 'shop', owner: 'clerk' }],
} as const;

export function serviceAt(path: string, text: string, since: Duration): PlacedService {
  const [, group = '', priority, name = ''] =
    /^(?:(.*)\.group\/)?(?:(\d+)-)?(.*)$/.exec(path) ?? [];
  const written = parseWrittenSettings(text);
  return { name, group, priority: priority ? Number(priority) : undefined, text, written, since };
}

export class AddingHost {
  readonly name: string;
  has: HostSketch;
  readonly services: PlacedService[];
  /** The kinds of the steps that it has taken. */
  readonly taken = new Set<string>();
  unfinished: readonly string[] = [];

  constructor(name: string, sketch: HostSketch) {
    this.name = name;
    this.has = sketch;
    this.services = Object.entries(sketch.services ?? {}).map(([path, text]) =>
      serviceAt(path, text, -Infinity),
    );
  }

  change(changes: HostSketch): void {
    this.has = { ...this.has, ...changes };
  }
}

export class AddingWorld {
  readonly moments: Moments;
  readonly sketch: Sketch;
  readonly hosts: readonly AddingHost[];
  /** By the names of the groups. */
  readonly masters = new Map<string, string>();
  /** The host on which each service was promoted first. */
  readonly firstMasters = new Map<string, string>();
  passwordsMade = 0;
  /** What every user of a host could have read with `ps`. */
  readonly commandLines: string[] = [];

  constructor(moments: Moments, sketch: Sketch) {
    this.moments = moments;
    this.sketch = sketch;
    this.hosts = Object.entries(sketch.hosts).map(([name, has]) => new AddingHost(name, has));
    this.masters.set('', this.hosts[0]?.name ?? '');
    moments.onChange = () => this.advance();
    this.advance();
  }

  host(name: string): AddingHost {
    const found = this.hosts.find((one) => one.name === name);
    if (found === undefined) throw new Error(`${name} runs no services, and must get nothing`);
    return found;
  }

  advance(): void {
    for (const host of this.hosts.filter(({ has }) => !has.isOff)) {
      for (const { name, group, since } of host.services) {
        if (!this.masters.has(group)) this.masters.set(group, host.name);
        const isStarted = this.moments.now() - since >= STARTS_IN && host.has.fault === undefined;
        if (isStarted && this.masters.get(group) === host.name && !this.firstMasters.has(name))
          this.firstMasters.set(name, host.name);
      }
    }
  }

  /** Another host takes over its groups. */
  cutPower(host: AddingHost): void {
    host.change({ isOff: true });
    const other = this.hosts.find((one) => one !== host)?.name ?? '';
    for (const [group, master] of this.masters)
      if (master === host.name) this.masters.set(group, other);
  }

  view(): Cluster {
    const names = [...this.hosts.map(({ name }) => name), 'w'];
    const off = this.hosts.filter(({ has }) => has.isOff).map(({ name }) => name);
    if (this.sketch.isWitnessOff) off.push('w');
    const groups = [...this.masters.keys()].filter((name) => name !== '');
    return create(ClusterSchema, {
      leader: 'w',
      maintenance: this.sketch.maintenance === true,
      electors: names.map((name) => ({ name, heard: !off.includes(name), charter: true })),
      ...this.#groupView(''),
      // As with Redis, the primary never reports that it relies on these hosts.
      replicated: [...this.firstMasters.keys()].map((service) => ({
        service,
        inSync: names,
        number: 1n,
      })),
      groups: groups.map((name) => ({ name, ...this.#groupView(name) })),
    });
  }

  #groupView(group: string) {
    const master = this.masters.get(group) ?? '';
    const hosts = this.hosts.filter(
      ({ services }) => group === '' || services.some((one) => one.group === group),
    );
    const runners = hosts.map((host) => {
      const state = host.name === master ? RunnerState.MASTER : RunnerState.STANDBY;
      return {
        name: host.name,
        address: `192.0.2.${this.hosts.indexOf(host) + 1}`,
        state: host.has.isOff ? RunnerState.DISCONNECTED : state,
        ...(host.has.watchdog && { watchdog: { device: 'softdog', state: host.has.watchdog } }),
        services: host.services
          .filter((one) => one.group === group)
          .map((one) => this.#serviceView(host, one, master)),
      };
    });
    return { master, manual: master === '', runners, blocked: [this.sketch.blocked ?? []].flat() };
  }

  #serviceView(
    host: AddingHost,
    { name, since }: PlacedService,
    master: string,
  ): MessageInitShape<typeof ServiceSchema> {
    const age = this.moments.now() - since;
    const { fault, copyFault, down, warns, fails } = host.has;
    if (name === down) {
      const checks = [
        { name: RUNNING_CHECK, result: CheckResult.FAILED, text: 'it keeps failing' },
      ];
      return { name, state: ServiceState.STOPPED, contained: true, checks };
    }
    if (fault !== undefined) {
      const checks = [{ name: PROBATION_CHECK, result: CheckResult.FAILED, text: fault }];
      return { name, state: ServiceState.FAILED, onProbation: true, checks };
    }
    if (age < STARTS_IN) return { name, state: ServiceState.STARTING, onProbation: true };
    const warnings = warns ? [{ name: warns, result: CheckResult.WARNING }] : [];
    const failures =
      fails?.service === name ? [{ name: fails.check, result: CheckResult.FAILED }] : [];
    if (host.name === master)
      return { name, state: ServiceState.PROMOTED, checks: [...warnings, ...failures] };
    if (copyFault !== undefined) {
      const checks = [{ name: 'repair', result: CheckResult.FAILED, text: copyFault }];
      return { name, state: ServiceState.STARTED, checks, progress: { text: 'waits' } };
    }
    const progress = {
      text: `copies the data of ${master}`,
      doneBytes: BigInt(10 * MIB),
      totalBytes: BigInt(40 * MIB),
    };
    return {
      name,
      state: ServiceState.STARTED,
      checks: failures,
      ...(age < COPIES_IN && { progress }),
    };
  }
}
