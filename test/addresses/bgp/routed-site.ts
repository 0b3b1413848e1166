// The network of docs/guides/bgp.md: hosts and a router, each with a real BIRD and the guide's configuration.
// KOI_TEST_BIRD names another program `bird` for the hosts, to try another version.

import { type ChildProcess, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keepLogs } from '@koi/lib/base/kept-logs.fixture';
import { type Missing, missingProgram } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import { missingNetwork, TestNetwork } from '../../daemons/cluster/test-network.ts';
import { MarkedPage } from '../../static/man/marked-page.ts';

export const GUIDE = new MarkedPage('guides/bgp.md');
export const ROUTER = 'router';
export const ADDRESSES = ['198.51.100.10/32', '2001:db8:1::10/128'] as const;

const HOST_BIRD = process.env['KOI_TEST_BIRD'] ?? 'bird';
const ANSWER_MAX = 40_000;

export function missingBird(): Missing {
  return missingNetwork() ?? missingProgram('bird', 'bird2');
}

export class RoutedSite {
  readonly network: TestNetwork;
  readonly #hosts: readonly string[];
  readonly #directory = mkdtempSync(join(tmpdir(), 'koi-bgp-'));
  readonly #birds = new Map<string, ChildProcess>();

  private constructor(network: TestNetwork, hosts: readonly string[]) {
    this.network = network;
    this.#hosts = hosts;
  }

  static async open(hosts: readonly string[]): Promise<RoutedSite> {
    const site = new RoutedSite(await TestNetwork.open([...hosts, ROUTER]), hosts);
    const ip = (...words: readonly string[]) => site.network.run(ROUTER, 'ip', 'address', ...words);
    ip('flush', 'dev', 'eth0', 'scope', 'global');
    ip('add', '192.0.2.254/24', 'dev', 'eth0');
    ip('add', '2001:db8::fe/64', 'dev', 'eth0', 'nodad');
    for (const member of [ROUTER, ...hosts]) site.startBird(member);
    return site;
  }

  socketOf(member: string): string {
    return join(this.#directory, `${member}.ctl`);
  }

  startBird(member: string): void {
    const file = this.#writeConfiguration(member, (text) => text);
    const program = member === ROUTER ? 'bird' : HOST_BIRD;
    const words = [program, '-f', '-c', file, '-s', this.socketOf(member)];
    this.#birds.set(member, this.network.start(member, ...words));
  }

  signalBird(member: string, signal: NodeJS.Signals): void {
    this.#birds.get(member)?.kill(signal);
  }

  async killBird(member: string): Promise<void> {
    const bird = this.#birds.get(member);
    if (bird?.kill('SIGKILL')) await once(bird, 'exit');
  }

  /** Loads the guide's configuration with a change. */
  configure(member: string, change: (text: string) => string = (text) => text): void {
    this.#writeConfiguration(member, change);
    const answer = this.birdc(member, 'configure');
    if (!/Reconfigur/.test(answer)) throw new Error(answer);
  }

  birdc(member: string, command: string): string {
    const words = ['-s', this.socketOf(member), command];
    const { stdout, stderr } = spawnSync('birdc', words, { encoding: 'utf8', timeout: ANSWER_MAX });
    return `${stdout}${stderr}`;
  }

  /** For each address, the host to which the router's kernel sends clients. Empty if it has no route. */
  nextHops(): readonly string[] {
    return ADDRESSES.map((address) => {
      const family = address.includes(':') ? '-6' : '-4';
      const route = this.network.run(ROUTER, 'ip', family, 'route', 'show', address);
      return this.#hosts[Number(/ via \S*[.:](\d) /.exec(route)?.[1]) - 1] ?? '';
    });
  }

  /** Waits until the router sends the clients of all addresses to one of these hosts, and returns it. */
  async untilRoutedTo(...hosts: readonly string[]): Promise<string> {
    await this.until(`routes to one of ${hosts.join(', ')}`, () => {
      const [first = '', ...others] = new Set(this.nextHops());
      return others.length === 0 && hosts.includes(first);
    });
    return this.nextHops()[0] ?? '';
  }

  async until(what: string, holds: () => boolean): Promise<void> {
    await until(holds, { what, every: 100, explain: () => this.birdc(ROUTER, 'show protocols') });
  }

  close(): void {
    this.network.close();
    keepLogs(this.#directory);
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #writeConfiguration(member: string, change: (text: string) => string): string {
    const text = GUIDE.block(member === ROUTER ? 'router' : 'host');
    const file = join(this.#directory, `${member}.conf`);
    // The log stays out of this machine's syslog. On a busy machine BFD must not take a slow BIRD for a dead one.
    const log = `log "${join(this.#directory, `${member}.log`)}" all;\n`;
    const own = text.replace('log syslog all;', '').replace('multiplier 3;', 'multiplier 8;');
    writeFileSync(file, `${log}${change(own)}`);
    return file;
  }
}
