// Three hosts with koi, a database and a virtual address, and a fourth host with HAProxy for the applications.
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import type { Duration, Instant } from '@koi/lib/base/time';
import { writeAgentFolder } from '../cluster/agent-folder.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { TestNetwork } from '../cluster/test-network.ts';
import type { ServedDatabase, Servers } from './served-databases.ts';

export const VIRTUAL_ADDRESS = '192.0.2.10';
export const CLIENT_HOST = 'client';
const HOSTS = ['a', 'b', 'c'];
const patience: Duration = 120_000;

export class ApplicationSite {
  readonly database: ServedDatabase;
  readonly network: TestNetwork;
  readonly servers: Servers;
  readonly koi: TestCluster;

  private constructor(
    database: ServedDatabase,
    network: TestNetwork,
    servers: Servers,
    koi: TestCluster,
  ) {
    this.database = database;
    this.network = network;
    this.servers = servers;
    this.koi = koi;
  }

  static async open(database: ServedDatabase): Promise<ApplicationSite> {
    const network = await TestNetwork.open([...HOSTS, CLIENT_HOST]);
    const servers = database.install(HOSTS, network);
    const koi = await TestCluster.start({
      network,
      patience,
      web: false,
      http: true,
      addServices: (host, services) => {
        rmSync(join(services, '10-store'), { recursive: true });
        writeAgentFolder(services, database.agent, servers.files.settingsOf(host));
        const address = {
          agent: 'virtual-ip',
          interface: 'eth0',
          addresses: `${VIRTUAL_ADDRESS}/32`,
        };
        mkdirSync(join(services, '60-address'));
        writeFileSync(join(services, '60-address/koi-service.yaml'), JSON.stringify(address));
      },
    });
    const site = new ApplicationSite(database, network, servers, koi);
    try {
      const master = await site.untilInSync();
      site.#startProxy();
      servers.prepare?.(master);
    } catch (error) {
      await site.close();
      throw error;
    }
    return site;
  }

  get proxyPort(): number {
    return Number(/bind \S+:(\d+)/.exec(this.database.proxy)?.[1]);
  }

  /** Waits until both standbys can take over. Returns the master. */
  async untilInSync(): Promise<string> {
    const { master } = await this.koi.until('all hosts are in sync', (now) => {
      const ready = now.runners.filter(({ name, state, promoted }) =>
        name === now.master ? promoted : state === RunnerState.STANDBY,
      );
      return (
        now.master !== '' &&
        ready.length === HOSTS.length &&
        now.replicated[0]?.inSync.length === HOSTS.length
      );
    });
    return master;
  }

  /** The network goes first, so that no FIN or RST of the dying processes reaches a client. */
  cutPower(host: string): Instant {
    const at = performance.now();
    this.network.blackOut(host);
    this.koi.host(host).kill();
    this.#emptyRun(`${host}-`);
    return at;
  }

  boot(host: string): void {
    this.network.boot(host);
    this.koi.host(host).start();
  }

  async close(): Promise<void> {
    await this.koi.close();
    this.network.close();
    this.servers.files.remove();
    this.#emptyRun('');
  }

  #startProxy(): void {
    const text = this.database.proxy.replaceAll(
      / ([abc])(:\d+ check.*)/g,
      (_, host: string, rest: string) => {
        const [address, port = ''] = this.koi.httpAddress(host).split(':');
        return ` ${address}${rest.replace('42080', port)}`;
      },
    );
    const file = join(this.servers.files.folder, 'haproxy.cfg');
    writeFileSync(file, text);
    this.network.start(CLIENT_HOST, '/usr/sbin/haproxy', '-q', '-db', '-f', file);
  }

  /** Removes what agents remember until a host boots. */
  #emptyRun(prefix: string): void {
    const own = readdirSync('/run').filter((name) =>
      name.startsWith(`koi-${this.koi.name}-${prefix}`),
    );
    for (const name of own) rmSync(join('/run', name), { recursive: true, force: true });
  }
}
