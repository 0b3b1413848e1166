// A made-up project at Hetzner Cloud, which the stand-in for the API serves in a test network.
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestNetwork } from '../../daemons/cluster/test-network.ts';
import type { Project } from './hetzner-api.ts';
import { startStandIn } from './offline-run.ts';

export const FLOATING_IP = '203.0.113.10';

const PORT = 8_080;

const AT_FIRST: Project = {
  tokens: { 'made-up-writer': 'write', 'made-up-reader': 'read' },
  servers: [
    { id: 101, name: 'a', ip: '10.0.0.2' },
    { id: 102, name: 'b', ip: '10.0.0.3' },
    { id: 103, name: 'db-3', ip: '10.0.0.4' },
  ],
  floatingIps: [
    { id: 11, ip: '203.0.113.100', server: 102 },
    { id: 12, ip: FLOATING_IP, server: null },
    { id: 13, ip: '2001:db8:1:2::/64', server: null },
  ],
  routes: [{ destination: '10.0.9.100/32', gateway: '10.0.0.3' }],
};

export class HetznerProject {
  readonly folder = mkdtempSync(join(tmpdir(), 'koi-hetzner-'));
  readonly #file = join(this.folder, 'project');
  /** The variables for the examples. */
  readonly variables: Readonly<Record<string, string>>;

  private constructor(address: string) {
    this.variables = {
      HCLOUD_ENDPOINT: `http://${address}:${PORT}/v1`,
      HCLOUD_TOKEN: 'made-up-writer',
      NETWORK: 'inner',
      SERVERS: 'c=db-3',
    };
    this.reset();
  }

  /** The API ends with the network. */
  static async open(network: TestNetwork, member: string): Promise<HetznerProject> {
    const project = new HetznerProject(network.addressOf(member));
    await startStandIn(network, member, 'hetzner-api.ts', project.#file, `${PORT}`);
    return project;
  }

  get now(): Project {
    return JSON.parse(readFileSync(this.#file, 'utf8'));
  }

  /** Those since the last reset: the method, the path and the body. */
  get requests(): readonly string[] {
    return readFileSync(`${this.#file}.log`, 'utf8').split('\n').filter(Boolean);
  }

  /** The name of the server that has a floating IP. */
  ownerOf(address: string): string | undefined {
    const { servers, floatingIps } = this.now;
    const { server } = floatingIps.find(({ ip }) => ip === address) ?? {};
    return servers.find(({ id }) => id === server)?.name;
  }

  change(changes: Partial<Project>): void {
    writeFileSync(`${this.#file}.new`, JSON.stringify({ ...this.now, ...changes }));
    renameSync(`${this.#file}.new`, this.#file);
  }

  reset(): void {
    writeFileSync(this.#file, JSON.stringify(AT_FIRST));
    writeFileSync(`${this.#file}.log`, '');
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}
