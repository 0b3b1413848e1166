// The agent `dns` on one host of a test network, without koi-runner.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import type { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { ON_MASTER, type Settings, TrialService } from '../../programs/agents/trial-service.ts';
import { type NameServer, untilText } from './name-server.ts';

export const OWNER = 'shop-5c1f09e2b7a4';

const UNSET = { zone: '', addresses: '', ttl: '5000', interval: '600000', 'take-over': '' };

export class DnsHost {
  service: TrialService;
  /** What koi-runner would tell the scripts. */
  told: Readonly<Record<string, string>>;
  readonly #memory: string;

  constructor(
    t: ExecutionContext,
    network: TestNetwork,
    server: NameServer,
    name: string,
    settings: Settings = {},
  ) {
    this.service = new TrialService({
      agent: 'dns',
      settings: { ...UNSET, ...server.settings, ...settings },
      enter: network.enter(name),
      needsScripts: true,
    });
    this.told = { KOI_NODE: name, KOI_VALUE: OWNER, KOI_KEPT: '1' };
    this.#memory = this.service.memory.replace(/a-trial$/, `${name}-trial`);
    t.teardown(() => {
      this.run('stop');
      this.service.remove();
    });
  }

  run(action: string) {
    return this.service.run(action, this.told);
  }

  set(settings: Settings): void {
    this.service = this.service.with(settings);
  }

  /** Writes the lease of this host. It lasts for the whole test. */
  lease(epoch: number): string {
    const folder = join(this.service.folder, 'lease');
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'lease'), `${epoch} 999999999999999 0\n`);
    return folder;
  }

  promote(epoch: number) {
    this.told = { ...this.told, ...ON_MASTER, KOI_EPOCH: `${epoch}`, KOI_LEASE: this.lease(epoch) };
    return this.run('promote');
  }

  /** Runs a status. Returns its exit code and its reports. */
  status(): string {
    const file = join(this.service.tell, 'health');
    writeFileSync(file, '');
    return `${this.run('status').code} ${readFileSync(file, 'utf8')}`;
  }

  /** The exit code, the result and the text of the check, once a round has ended. */
  async verdict(): Promise<string> {
    const reports = await untilText(() => this.status(), /check \S+ \w+ \d+ /);
    return reports.replace(/check \S+ (\w+) \d+(.*)\n[\s\S]*/, '$1$2').trim();
  }

  /** The same after another round, without the wait for its time. */
  async nextVerdict(): Promise<string> {
    rmSync(`${this.#memory}.result`, { force: true });
    return await this.verdict();
  }
}
