// Three hosts with koi, a database and two virtual addresses, and a fourth host with HAProxy for the applications.
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { addVirtualAddress } from '../../daemons/cluster/agent-folder.ts';
import { writeAgentService } from '../../programs/agents/agent-service.ts';
import { CLIENT_HOST, type Servers } from '../common/database.ts';
import { DatabaseCluster, type DatabaseOptions } from '../common/database-cluster.ts';
import type { ServedDatabase } from './served-databases.ts';

/** A user's scripts move it, so nobody wakes its clients. It stands for a DNS name, too. */
export const QUIET_ADDRESS = '192.0.2.11';

function addServices(host: string, services: string): void {
  addVirtualAddress(host, services);
  const settings = { interface: 'eth0', addresses: [`${QUIET_ADDRESS}/32`] };
  writeAgentService(join(services, '60-quiet-address'), 'virtual-ip', settings);
}

export class ApplicationSite extends DatabaseCluster {
  declare readonly database: ServedDatabase;

  static async open(
    database: ServedDatabase,
    more: DatabaseOptions = {},
  ): Promise<ApplicationSite> {
    const furnish = (host: string, { files }: Servers) => {
      const [file, line] = database.listening ?? [];
      if (file !== undefined) appendFileSync(join(files.folder, host, file), `${line}\n`);
    };
    const site = new ApplicationSite(database, {
      http: true,
      store: false,
      addServices,
      furnish,
      ...more,
    });
    try {
      const { master } = await site.start();
      site.#startProxy();
      site.servers.prepare?.(master);
    } catch (error) {
      await site.close();
      throw error;
    }
    return site;
  }

  get proxyPort(): number {
    return Number(/bind \S+:(\d+)/.exec(this.database.proxy)?.[1]);
  }

  #startProxy(): void {
    const text = this.database.proxy.replaceAll(
      / ([abc]):(\d+)/g,
      (_, host: string, port: string) =>
        port === '42080'
          ? ` ${this.koi.httpAddress(host)}`
          : ` ${this.network.addressOf(host)}:${port}`,
    );
    const file = join(this.servers.files.folder, 'haproxy.cfg');
    writeFileSync(file, text);
    this.network.start(CLIENT_HOST, '/usr/sbin/haproxy', '-q', '-db', '-f', file);
  }
}
