// Gives the hosts of a test network names, which a test can take away. The lookups then wait for a silent name server.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { HostNetwork } from './cluster-options.ts';

/** An address of the test network that nobody has. */
const SILENT_SERVER = '192.0.2.99';

const MOUNTS =
  'mount --bind "$0/hosts" /etc/hosts && mount --bind "$0/resolv.conf" /etc/resolv.conf';

export class NamedNetwork implements HostNetwork {
  readonly #network: HostNetwork;
  readonly #hosts: readonly string[];
  readonly #directory: string;

  /** The caller removes the directory. */
  constructor(network: HostNetwork, hosts: readonly string[], directory: string) {
    this.#network = network;
    this.#hosts = hosts;
    this.#directory = directory;
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, 'resolv.conf'), `nameserver ${SILENT_SERVER}\n`);
    this.setNames(true);
  }

  addressOf(host: string): string {
    return this.#network.addressOf(host);
  }

  nameOf(host: string): string {
    return `${host}.koi.test`;
  }

  enter(host: string): readonly string[] {
    const shell = ['sh', '-c', `${MOUNTS} && exec "$@"`, this.#directory];
    return [...this.#network.enter(host), 'unshare', '--mount', '--', ...shell];
  }

  setNames(exist: boolean): void {
    const lines = this.#hosts.map((host) => `${this.addressOf(host)} ${this.nameOf(host)}\n`);
    writeFileSync(
      join(this.#directory, 'hosts'),
      `127.0.0.1 localhost\n${exist ? lines.join('') : ''}`,
    );
  }
}
