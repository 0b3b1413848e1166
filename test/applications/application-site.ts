// Three hosts with koi, a database and a virtual address, and a fourth host with HAProxy for the applications.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CLIENT_HOST } from '../databases/database.ts';
import { DatabaseCluster } from '../databases/database-cluster.ts';
import type { ServedDatabase } from './served-databases.ts';

export const VIRTUAL_ADDRESS = '192.0.2.10';

function addAddress(_host: string, services: string): void {
  const address = { agent: 'virtual-ip', interface: 'eth0', addresses: `${VIRTUAL_ADDRESS}/32` };
  mkdirSync(join(services, '60-address'));
  writeFileSync(join(services, '60-address/koi-service.yaml'), JSON.stringify(address));
}

export class ApplicationSite extends DatabaseCluster {
  declare readonly database: ServedDatabase;

  static async open(database: ServedDatabase): Promise<ApplicationSite> {
    const options = { http: true, store: false, addServices: addAddress };
    const site = new ApplicationSite(database, options);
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
}
