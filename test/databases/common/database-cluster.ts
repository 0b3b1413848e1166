// Hosts with koi's real daemons and a database, in a network of their own, for tests and measurements.
import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Service } from '@koi/gen/koi/cluster/v1/service_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import { keepText } from '@koi/lib/base/kept-logs.fixture';
import type { Instant } from '@koi/lib/base/time';
import { KoiError } from '@koi/lib/rpc/errors';
import { Status } from 'nice-grpc';
import { writeAgentFolder } from '../../daemons/cluster/agent-folder.ts';
import type { ClusterOptions, HostNetwork } from '../../daemons/cluster/cluster-options.ts';
import { atEarlyEnd } from '../../daemons/cluster/early-end.ts';
import { signalProcess } from '../../daemons/cluster/host-processes.ts';
import { NamedNetwork } from '../../daemons/cluster/named-network.ts';
import { TestCluster } from '../../daemons/cluster/test-cluster.ts';
import { TestNetwork } from '../../daemons/cluster/test-network.ts';
import type { Settings } from '../../programs/agents/trial-service.ts';
import { type Confirmation, writesAtOnce } from './confirmations.ts';
import { CLIENT_HOST, type Database, type Servers } from './database.ts';
import { hasItsRole, settling } from './settled.ts';
import { Writer } from './writer.ts';

export const HOSTS: readonly string[] = ['a', 'b', 'c'];

/** The command has changed nothing, or may be repeated. */
const PASSING = [Status.UNAVAILABLE, Status.ABORTED];

export interface DatabaseOptions<Own extends Servers = Servers> extends ClusterOptions {
  /** The hosts that shall be in sync. Default: a, b and c. Passive hosts have no database. */
  readonly members?: readonly string[];
  /** The hosts that only vote. */
  readonly witnesses?: readonly string[];
  /** Further settings of the service on all hosts. */
  readonly settings?: Settings;
  /** Whether the hosts also have the service whose log shows two masters. Default: yes. */
  readonly store?: boolean;
  readonly hasOwnMounts?: boolean;
  /** Whether the electors are listed by names. */
  readonly hasNames?: boolean;
  /** A directory of each host's server that also has one path on all hosts, next to their directories. */
  readonly ownDisk?: string | undefined;
  /** One that the caller closes. Default: a new one. */
  readonly network?: TestNetwork;
  /** Completes the files of a host's server before any daemon starts. */
  furnish?(host: string, servers: Own): void;
  /** Changes a runner's configuration before its first start. */
  readonly runnerFile?: (content: string) => string;
}

export class DatabaseCluster<Own extends Servers = Servers> {
  readonly database: Database<Own>;
  readonly members: readonly string[];
  /** It has no clients before `startWriter`. */
  readonly writer = new Writer();
  // `start` sets these three.
  network!: TestNetwork;
  servers!: Own;
  koi!: TestCluster;
  /** Only with `hasNames`. */
  names: NamedNetwork | undefined;
  readonly #options: DatabaseOptions<Own>;
  #clients: readonly string[] = [];
  #cancelEarlyEnd: (() => void) | undefined;

  constructor(database: Database<Own>, options: DatabaseOptions<Own> = {}) {
    this.database = database;
    this.#options = options;
    this.members = options.members ?? HOSTS.filter((host) => this.#hasRunner(host));
  }

  /** Makes the cluster from nothing, and waits until it is settled. Call `close` also if this fails. */
  async start(): Promise<Cluster> {
    const options = this.#options;
    const { hosts = HOSTS, runnerFile } = options;
    const runners = hosts.filter((host) => this.#hasRunner(host));
    this.network = options.network ?? (await TestNetwork.open([...hosts, CLIENT_HOST]));
    this.servers = this.database.install(runners, this.network);
    for (const host of runners) options.furnish?.(host, this.servers);
    const network: HostNetwork = {
      addressOf: (host) => this.network.addressOf(host),
      enter: (host) => [...this.network.enter(host), ...this.#mountsOf(host)],
    };
    if (options.hasNames)
      this.names = new NamedNetwork(network, hosts, join(this.servers.files.folder, 'names'));
    this.koi = await TestCluster.start({
      ...options,
      network: this.names ?? network,
      web: false,
      runners: false,
      addServices: (host, services, folder) => {
        if (!runners.includes(host)) return;
        if (options.store === false) rmSync(join(services, '10-store'), { recursive: true });
        const settings = { ...this.servers.files.settingsOf(host), ...options.settings };
        if (!options.passive?.includes(host))
          writeAgentFolder(services, this.database.agent, settings);
        options.addServices?.(host, services, folder);
      },
    });
    this.#cancelEarlyEnd = atEarlyEnd(() => this.servers.files.remove());
    for (const host of runners) {
      if (runnerFile !== undefined) this.koi.changeRunnerFile(host, runnerFile);
      this.koi.host(host).start();
    }
    return await this.untilSettled();
  }

  /** From now on, clients try to write to each member. */
  async startWriter(): Promise<void> {
    const { master } = await this.untilSettled();
    this.servers.prepare?.(master);
    const clients = this.servers.clients(this.members);
    this.#clients = clients.map(({ name }) => name);
    this.writer.add(...clients);
  }

  /** See settled.ts. The writer's clients must have found the master, too. `also` is a further condition. */
  untilSettled(also: (view: Cluster) => boolean = () => true): Promise<Cluster> {
    const since = performance.now();
    const isSettled = settling(this.servers, this.members);
    return this.koi.until(`${this.members.join(', ')} are settled, and ${also}`, (view) => {
      try {
        return isSettled(view) && this.#isWrittenTo(view.master, since) && also(view);
      } catch (error) {
        // A change of its role ends a server's connections.
        keepText('unanswered.log', `${new Date().toISOString()} ${messageOf(error)}\n`);
        return false;
      }
    });
  }

  /** Waits until another host than this one is promoted. Returns it. */
  async untilReplaced(old: string): Promise<string> {
    const isReplaced = (view: Cluster) => view.master !== old && hasItsRole(view, view.master);
    return (await this.koi.until(`another host than ${old} is promoted`, isReplaced)).master;
  }

  /** The confirmed rows that a host lacks now. */
  missingOn(host: string): readonly Confirmation[] {
    return this.writer.missingIn(this.servers.keys(host));
  }

  /** Waits until the cluster is settled. Returns the confirmed rows that a member then lacks for good. */
  async lost(): Promise<readonly Confirmation[]> {
    const since = performance.now();
    let lost: readonly Confirmation[] = [];
    await this.untilSettled(({ master }) => {
      lost = this.members.flatMap((host) =>
        this.missingOn(host).filter(({ at }) => host === master || at < since),
      );
      return true;
    });
    return [...new Set(lost)];
  }

  /** The signs of two masters or two writable servers, as sentences. */
  faults(): readonly string[] {
    return [...this.koi.faults(), ...writesAtOnce(this.writer.confirmed)];
  }

  /** The database of a host, as the leader sees it. */
  serviceIn({ runners }: Cluster, host: string): Service | undefined {
    const services = runners.find(({ name }) => name === host)?.services;
    return services?.find(({ name }) => name === this.database.agent);
  }

  /** Changes the service's file on a host, and has it read. Resolves with a function that undoes that. */
  async change(host: string, settings: Settings): Promise<() => Promise<void>> {
    const file = join(this.koi.servicesOf(host), `50-${this.database.agent}/koi-service.yaml`);
    const before = readFileSync(file, 'utf8');
    const put = async (content: string) => {
      writeFileSync(file, content);
      await this.#order(() => this.koi.admin.of(host).reconfigure({ runner: host }));
    };
    await put(JSON.stringify({ ...JSON.parse(before), ...settings }));
    return () => put(before);
  }

  /** Resolves when the leader has accepted the command. */
  promote(runner: string, acceptLoss = false): Promise<void> {
    return this.#order(() => this.koi.admin.of(runner).promoteRunner({ runner, acceptLoss }));
  }

  async switchOver(to: string): Promise<void> {
    await this.promote(to);
    await this.untilSettled(({ master }) => master === to);
  }

  killServer(host: string): void {
    signalProcess(this.servers.processOf(host), 'SIGKILL');
  }

  /** Its network stays, and closes the connections. */
  killHost(host: string): void {
    this.koi.host(host).kill();
    this.#emptyRun(`${host}-`);
  }

  /** The network goes first, so that no FIN or RST of the dying processes reaches a client. */
  cutPower(...hosts: readonly string[]): Instant {
    const at = performance.now();
    for (const host of hosts) this.network.blackOut(host);
    for (const host of hosts) {
      this.killHost(host);
      this.#killRest(host);
    }
    return at;
  }

  /** Stops the daemons in systemd's order, and turns the host off. */
  async shutDown(host: string): Promise<void> {
    await this.koi.host(host).stop('runner');
    await this.koi.host(host).stop('elector');
    this.cutPower(host);
  }

  /** Ends a power cut. */
  boot(host: string, runner = this.#hasRunner(host)): void {
    this.network.boot(host);
    this.koi.host(host).start(runner);
  }

  async close(): Promise<void> {
    this.#cancelEarlyEnd?.();
    this.writer.end();
    if (this.koi !== undefined) {
      await this.koi.close();
      for (const host of this.koi.others()) this.#killRest(host);
      this.#emptyRun('');
    }
    if (this.#options.network === undefined) this.network?.close();
    this.servers?.files.remove();
  }

  #hasRunner(host: string): boolean {
    return !this.#options.witnesses?.includes(host);
  }

  /** The command that gives a host's daemon its mounts. */
  #mountsOf(host: string): readonly string[] {
    const { hasOwnMounts, ownDisk } = this.#options;
    const unshare = ['unshare', '--mount', '--'];
    if (ownDisk === undefined || !this.#hasRunner(host)) return hasOwnMounts ? unshare : [];
    const { folder } = this.servers.files;
    const script = 'mkdir -p "$1" && mount --bind "$0" "$1" && shift && exec "$@"';
    return [...unshare, 'sh', '-c', script, join(folder, host, ownDisk), join(folder, ownDisk)];
  }

  #isWrittenTo(master: string, since: Instant): boolean {
    const rows = this.writer.confirmed.filter(
      ({ host, sentAt }) => host === master && sentAt > since,
    );
    return this.#clients
      .filter((name) => name === master || name === CLIENT_HOST)
      .every((name) => rows.some(({ client }) => client === name));
  }

  /** Waits for a leader that answers: any host may lead, also the one that a test has just cut off. */
  async #order(call: () => Promise<object>): Promise<void> {
    await this.koi.untilTrue(`a leader answers ${call}`, () =>
      call().catch((error) => {
        if (error instanceof KoiError && PASSING.includes(error.status)) return false;
        throw error;
      }),
    );
  }

  /** PostgreSQL's processes overwrite the environment by which a test host finds its own. */
  #killRest(host: string): void {
    for (const id of this.network.processesOf(host)) signalProcess(id, 'SIGKILL');
  }

  /** Removes what agents remember until a host boots. */
  #emptyRun(prefix: string): void {
    for (const path of globSync(`/run/koi-${this.koi.name}-${prefix}*`))
      rmSync(path, { recursive: true, force: true });
  }
}
