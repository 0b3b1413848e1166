// Runs a cluster of real processes on loopback for tests and measurements, and removes all its processes and
// files at the end. Tests judge it only by the log of its scripts, never by the daemons' own messages.

import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { toJsonString } from '@bufbuild/protobuf';
import { type Cluster, ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { keepLogs } from '@koi/lib/base/kept-logs.fixture';
import type { Duration, Instant } from '@koi/lib/base/time';
import { type Look, until, WAIT_MAX, WaitError } from '@koi/lib/base/until.fixture';
import { timeoutError } from '../../suite/deadline.ts';
import { digestOf } from './cluster-digest.ts';
import { clusterFile } from './cluster-file.ts';
import { type ClusterOptions, defaultTimes } from './cluster-options.ts';
import { clusterPki, testerDial } from './cluster-pki.ts';
import { drawPorts, whoAnswers } from './cluster-ports.ts';
import { CutProxy } from './cut-proxy.ts';
import { hurry } from './daemon-settings.ts';
import { atEarlyEnd } from './early-end.ts';
import { killHostProcesses } from './host-processes.ts';
import { removeRun, runOf } from './host-run.ts';
import { describeOverlap, overlapsIn } from './overlap.ts';
import { type LogLine, readPromotionLog } from './promotion-log.ts';
import { type ServiceFolder, storeStatusFile, writeServiceFolder } from './service-folder.ts';
import { TestAdmin } from './test-admin.ts';
import { TestHost } from './test-host.ts';
import type { TestPki } from './test-pki.ts';
import '../../suite/file-mask.ts';

const LOOK_EVERY: Duration = 50;

/** A running cluster with its hosts, log and clients. */
export class TestCluster {
  readonly admin: TestAdmin;
  /** The CA and the certificates. Undefined if the cluster has none. */
  readonly pki: TestPki | undefined;
  readonly #directory: string;
  readonly #hosts = new Map<string, TestHost>();
  /** The address of each host for HTTP requests. */
  readonly #http: ReadonlyMap<string, string>;
  readonly #wires = new Map<string, readonly CutProxy[]>();
  readonly #webPort: number | undefined;
  readonly #patience: Duration;
  readonly #lookEvery: Duration;
  readonly #cancelEarlyEnd = atEarlyEnd(() => this.#remove());
  #last: Cluster | undefined;
  /** The first wait that has timed out. All later ones fail at once, to save time. */
  #vain: string | undefined;

  private constructor(setup: {
    readonly directory: string;
    readonly targets: ReadonlyMap<string, string>;
    readonly http: ReadonlyMap<string, string>;
    readonly webPort: number | undefined;
    readonly patience: Duration;
    readonly lookEvery: Duration;
    readonly pki: TestPki | undefined;
  }) {
    this.#directory = setup.directory;
    this.#http = setup.http;
    this.#webPort = setup.webPort;
    this.#patience = setup.patience;
    this.#lookEvery = setup.lookEvery;
    this.pki = setup.pki;
    this.admin = new TestAdmin(setup.targets, testerDial(setup.pki, this.name));
  }

  /** Starts all hosts at once. */
  static async start(options: ClusterOptions = {}): Promise<TestCluster> {
    if (options.wires === true) hurry();
    const names = options.hosts ?? ['a', 'b', 'c'];
    const directory = mkdtempSync(join(options.parent ?? tmpdir(), 'koi-test-'));
    const { webPort, ports, ...places } = await drawPorts(names, directory, options);
    const pki = options.tls === false ? undefined : await clusterPki(directory, names);
    const cluster = new TestCluster({
      directory,
      pki,
      ...places,
      webPort: options.web === false ? undefined : webPort,
      patience: options.patience ?? WAIT_MAX,
      lookEvery: options.lookEvery ?? LOOK_EVERY,
    });
    writeFileSync(cluster.#logFile, '');
    for (const name of names) await cluster.#addHost(name, ports, options);
    for (const host of cluster.#hosts.values()) host.start(options.runners);
    return cluster;
  }

  /** One host. */
  host(name: string): TestHost {
    const host = this.#hosts.get(name);
    if (host === undefined) throw new Error(`there is no host ${name}`);
    return host;
  }

  /** The address of an elector, as host:port. */
  address(elector: string): string {
    return this.admin.address(elector);
  }

  /** The address of a host for HTTP requests, as host:port. */
  httpAddress(host: string): string {
    return this.#http.get(host) ?? '';
  }

  /** The socket file of a daemon. */
  socket(host: string, daemon: 'elector' | 'runner'): string {
    return join(this.#directory, host, `${daemon}.sock`);
  }

  servicesOf(host: string): string {
    return join(this.#directory, host, 'services');
  }

  /** Changes a runner's configuration file. The runner must be told to reload it. */
  changeRunnerFile(host: string, change: (content: string) => string): void {
    const file = join(this.#directory, host, 'runner.yaml');
    writeFileSync(file, change(readFileSync(file, 'utf8')));
  }

  /** The names of all other hosts. */
  others(...names: readonly string[]): readonly string[] {
    return [...this.#hosts.keys()].filter((name) => !names.includes(name));
  }

  /** Waits until the leader's view of the cluster fulfils a condition. Returns that view. */
  async until(what: string, holds: (cluster: Cluster) => boolean): Promise<Cluster> {
    return await this.untilTrue(what, async () => {
      const living = [...this.#hosts.values()].filter((host) => host.runs('elector'));
      const cluster = await this.admin.cluster(living.map(({ name }) => name));
      if (cluster === undefined) return undefined;
      this.#last = cluster;
      return holds(cluster) && cluster;
    });
  }

  /** Waits for anything else. If that does not come, the error describes the cluster. */
  async untilTrue<Found>(what: string, look: Look<Found>): Promise<Found> {
    if (this.#vain !== undefined) throw this.#timeout(`an earlier wait timed out: ${this.#vain}`);
    try {
      return await until(look, { what, limit: this.#patience, every: this.#lookEvery });
    } catch (error) {
      if (!(error instanceof WaitError)) throw error;
      this.#vain = what;
      throw this.#timeout(`${error.message}\n${this.tell()}`);
    }
  }

  /** The leader counts a restarted or woken elector as heard before that one can pass a command on to it. */
  async untilFollows(elector: string, leader: string): Promise<void> {
    await this.untilTrue(`${elector} follows ${leader}`, async () => {
      const answer = this.admin.of(elector).getCluster({}, { signal: AbortSignal.timeout(5_000) });
      return (await answer.catch(() => undefined))?.elector === leader;
    });
  }

  /** Waits until the script log fulfils a condition. */
  async untilLog(what: string, holds: (lines: readonly LogLine[]) => boolean): Promise<void> {
    await this.untilTrue(what, () => holds(this.log()));
  }

  /** Waits until one host has promoted all its services, and every other living host is a standby. */
  async untilSettled(master?: string): Promise<Cluster> {
    const settled = await this.until(
      `${master ?? 'somebody'} is master, all others stand by`,
      (cluster) => {
        if (!this.#hosts.get(cluster.master)?.runs('runner')) return false;
        if (master !== undefined && cluster.master !== master) return false;
        if (cluster.electors.some(({ name, heard }) => heard !== this.host(name).runs('elector')))
          return false;
        const living = [...this.#hosts.values()].filter((host) => host.runs('runner'));
        return living.every(({ name }) => {
          const runner = cluster.runners.find((one) => one.name === name);
          const wanted = name === cluster.master ? RunnerState.MASTER : RunnerState.STANDBY;
          return runner?.state === wanted && (runner.promoted || name !== cluster.master);
        });
      },
    );
    await this.untilLog(`the scripts of ${settled.master} have promoted it`, (lines) => {
      const services = this.#webPort === undefined ? ['store'] : ['store', 'web'];
      return services.every((service) => {
        const last = lines.findLast(
          (line) =>
            line.kind === 'end' &&
            line.host === settled.master &&
            line.service === service &&
            line.action !== 'status',
        );
        return last?.kind === 'end' && last.action === 'promote' && last.code === 0;
      });
    });
    return settled;
  }

  /** The lines of all hosts' scripts so far. */
  log(): readonly LogLine[] {
    return readPromotionLog(readFileSync(this.#logFile, 'utf8'));
  }

  /** The host that uses the exclusive port now. */
  answers(): Promise<string | undefined> {
    return whoAnswers(this.#webPort);
  }

  /**
   * Finds signs of two masters, as sentences: overlapping promotions in the log, and failed promote scripts,
   * which fail if another host uses the exclusive port.
   */
  faults(): readonly string[] {
    const lines = this.log();
    const refused = lines.flatMap((line) =>
      line.kind === 'end' && line.action === 'promote' && line.code !== 0
        ? [`promote of ${line.service} on ${line.host} failed with ${line.code}`]
        : [],
    );
    return [...overlapsIn(lines).map(describeOverlap), ...refused];
  }

  /** Sets the exit code of the store's status script on a host. Undefined: 0. */
  setStoreStatus(host: string, code: number | undefined): void {
    const file = storeStatusFile(this.#memory(host));
    if (code === undefined) rmSync(file, { force: true });
    else writeFileSync(file, `${code}\n`);
  }

  /** Cuts the connections of a runner to all electors, or to one. Returns the time just before. */
  cut(host: string, elector?: string): Instant {
    const before = Date.now();
    const names = [...this.#hosts.keys()];
    for (const [index, wire] of (this.#wires.get(host) ?? []).entries()) {
      if (elector === undefined || names[index] === elector) wire.cut();
    }
    return before;
  }

  /** Repairs the connections. */
  mend(host: string): void {
    for (const wire of this.#wires.get(host) ?? []) wire.mend();
  }

  /** The last view of the cluster, the script log and the daemons' logs, for the message of a failed test. */
  tell(): string {
    const view =
      this.#last === undefined
        ? 'nobody led'
        : `${digestOf(this.#last)}\n${toJsonString(ClusterSchema, this.#last, { prettySpaces: 1 })}`;
    const log = readFileSync(this.#logFile, 'utf8')
      .trimEnd()
      .split('\n')
      .filter((line) => !line.includes(' status '))
      .slice(-40)
      .join('\n');
    return [view, log, ...[...this.#hosts.values()].map((host) => host.tail())].join('\n');
  }

  /** Removes all processes and files. */
  async close(): Promise<void> {
    this.#cancelEarlyEnd();
    this.admin.close();
    for (const wire of [...this.#wires.values()].flat()) wire.close();
    this.#remove();
  }

  #timeout(message: string): Error {
    return timeoutError(message, this.faults());
  }

  /** A unique name, which distinguishes its processes from those of other clusters. */
  get name(): string {
    return basename(this.#directory);
  }

  get #logFile(): string {
    return join(this.#directory, 'promotions.log');
  }

  #memory(host: string): string {
    return join(this.#directory, host, 'memory');
  }

  #remove(): void {
    killHostProcesses(this.name);
    keepLogs(this.#directory);
    removeRun(this.#directory);
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async #addHost(
    name: string,
    ports: ReadonlyMap<string, number>,
    options: ClusterOptions,
  ): Promise<void> {
    const directory = join(this.#directory, name);
    const places = { directory, stateDirectory: join(runOf(this.#directory), name) };
    const servicesDirectory = this.servicesOf(name);
    mkdirSync(servicesDirectory, { recursive: true });
    const folder: ServiceFolder = {
      host: name,
      directory: servicesDirectory,
      memory: this.#memory(name),
      log: this.#logFile,
      webPort: this.#webPort,
    };
    writeServiceFolder(folder);
    options.addServices?.(name, servicesDirectory, folder);
    const { network } = options;
    const wires =
      options.wires === true
        ? await Promise.all([...ports.values()].map((port) => CutProxy.open(port)))
        : [];
    this.#wires.set(name, wires);
    const write = (daemon: string, list: readonly number[]): string => {
      const electors = [...ports.keys()].map((elector, index) => ({
        name: elector,
        ...(network === undefined
          ? {}
          : { address: network.nameOf?.(elector) ?? network.addressOf(elector) }),
        port: list[index] ?? 0,
        priority: ports.size - index,
      }));
      const file = join(directory, `${daemon}.yaml`);
      writeFileSync(
        file,
        clusterFile({
          cluster: this.name,
          name,
          ...places,
          servicesDirectory,
          electors,
          isPassive: options.passive?.includes(name),
          times: { ...defaultTimes, ...options.times },
          http: this.#http.get(name),
          webhook: options.webhook,
          mayRunRelease: (options.programsOf ?? options.programs) !== undefined,
          unknownKeys: options.unknownKeys,
          tls: this.pki?.tlsOf(name),
        }),
      );
      return file;
    };
    const direct = [...ports.values()];
    const host = new TestHost({
      cluster: this.name,
      name,
      ...places,
      programs: options.programsOf?.(name) ?? options.programs ?? {},
      electorFile: write('elector', direct),
      // The daemons do not compare these ports, so runners may use those of the proxies.
      runnerFile: write('runner', wires.length > 0 ? wires.map(({ port }) => port) : direct),
      log: this.#logFile,
      enter: network?.enter(name) ?? [],
      environment: options.environmentOf?.(name) ?? {},
    });
    this.#hosts.set(name, host);
  }
}
