// Three hosts with koi, all or some of them with a database, and a fourth host for its clients.
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import type { Duration, Instant } from '@koi/lib/base/time';
import { writeAgentFolder } from '../cluster/agent-folder.ts';
import type { ClusterOptions } from '../cluster/cluster-options.ts';
import { signalProcess } from '../cluster/host-processes.ts';
import { stayInSync } from '../cluster/in-sync.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { TestNetwork } from '../cluster/test-network.ts';
import type { ServedDatabase, Servers } from './served-databases.ts';

export const CLIENT_HOST = 'client';
export const HOSTS: readonly string[] = ['a', 'b', 'c'];
const patience: Duration = 120_000;

export interface SiteParts {
  readonly database: ServedDatabase;
  readonly dataHosts: readonly string[];
  readonly network: TestNetwork;
  readonly servers: Servers;
  readonly koi: TestCluster;
}

export class DatabaseSite {
  readonly database: ServedDatabase;
  /** The other hosts only vote. */
  readonly dataHosts: readonly string[];
  readonly network: TestNetwork;
  readonly servers: Servers;
  readonly koi: TestCluster;

  protected constructor(parts: SiteParts) {
    this.database = parts.database;
    this.dataHosts = parts.dataHosts;
    this.network = parts.network;
    this.servers = parts.servers;
    this.koi = parts.koi;
  }

  protected static async start(
    database: ServedDatabase,
    dataHosts: readonly string[],
    options: ClusterOptions,
  ): Promise<SiteParts> {
    const network = await TestNetwork.open([...HOSTS, CLIENT_HOST]);
    const servers = database.install(dataHosts, network);
    const koi = await TestCluster.start({
      ...options,
      network,
      patience,
      web: false,
      runners: false,
      addServices: (host, services, folder) => {
        rmSync(join(services, '10-store'), { recursive: true });
        if (!dataHosts.includes(host)) return;
        writeAgentFolder(services, database.agent, servers.files.settingsOf(host));
        options.addServices?.(host, services, folder);
      },
    });
    for (const host of dataHosts) koi.host(host).start();
    return { database, dataHosts, network, servers, koi };
  }

  /** Whether one host is promoted, and each other one with data can take over. */
  isInSync({ master, runners, replicated }: Cluster): boolean {
    const ready = runners.filter(({ name, state, promoted }) =>
      name === master ? promoted : state === RunnerState.STANDBY,
    );
    const { length } = this.dataHosts;
    return master !== '' && ready.length === length && replicated[0]?.inSync.length === length;
  }

  /** Returns the master. */
  async untilInSync(): Promise<string> {
    const areInSync = stayInSync(this.dataHosts);
    const { master } = await this.koi.until(
      'all hosts are in sync',
      (now) => areInSync(now) && this.isInSync(now),
    );
    return master;
  }

  /** The network goes first, so that no FIN or RST of the dying processes reaches a client. */
  cutPower(...hosts: readonly string[]): Instant {
    const at = performance.now();
    for (const host of hosts) this.network.blackOut(host);
    for (const host of hosts) {
      this.koi.host(host).kill();
      this.#killRest(host);
      this.#emptyRun(`${host}-`);
    }
    return at;
  }

  boot(host: string): void {
    this.network.boot(host);
    this.koi.host(host).start(this.dataHosts.includes(host));
  }

  async close(): Promise<void> {
    await this.koi.close();
    for (const host of this.dataHosts) this.#killRest(host);
    this.network.close();
    this.servers.files.remove();
    this.#emptyRun('');
  }

  /** PostgreSQL's processes overwrite the environment by which a test host finds its own. */
  #killRest(host: string): void {
    for (const id of this.network.processesOf(host)) signalProcess(id, 'SIGKILL');
  }

  /** Removes what agents remember until a host boots. */
  #emptyRun(prefix: string): void {
    const own = readdirSync('/run').filter((name) =>
      name.startsWith(`koi-${this.koi.name}-${prefix}`),
    );
    for (const name of own) rmSync(join('/run', name), { recursive: true, force: true });
  }
}
