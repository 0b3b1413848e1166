// Gives test hosts their own network: a network namespace for each host, connected to one switch, and a record
// of which host has which address at any time. The namespaces exist as long as a process in them, and those
// processes end with this one, so nothing is left behind. Needs root and iproute2, and nftables for dropping
// packets.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type Missing, missingNamespaces, missingProgram } from '@koi/lib/base/needs.fixture';
import type { Duration } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import type { HostNetwork } from './cluster-options.ts';

/** What this machine lacks for a test network. */
export function missingNetwork(): Missing {
  return missingNamespaces('net') ?? missingProgram('ip', 'iproute2');
}

/** An address that was added to or removed from a host, in the kernel's order. */
export interface AddressChange {
  readonly member: string;
  /** Without the prefix length. */
  readonly address: string;
  readonly present: boolean;
}

const switchName = 'switch';
/** With its path, because ava adds another program with this name to npm's PATH. */
const nft = '/usr/sbin/nft';
const READY_MAX: Duration = 5_000;
const LOOK_EVERY: Duration = 20;

/** A switch with its hosts. Host number n has the addresses 192.0.2.n and 2001:db8::n on eth0. */
export class TestNetwork implements HostNetwork {
  readonly #members: readonly string[];
  readonly #holders = new Map<string, ChildProcess>();
  readonly #watched: ChildProcess[] = [];
  readonly #changes: AddressChange[] = [];

  private constructor(members: readonly string[]) {
    this.#members = members;
  }

  /** Creates the namespaces and connects them. Throws with a reason if this machine does not permit that. */
  static async open(members: readonly string[]): Promise<TestNetwork> {
    const network = new TestNetwork(members);
    try {
      for (const name of [switchName, ...members]) await network.#hold(name);
      network.#cable();
      await network.#watch();
    } catch (error) {
      network.close();
      const reason = error instanceof Error ? error.message : String(error);
      throw new Error(`no network namespaces here (${reason}): they need root and iproute2`, {
        cause: error,
      });
    }
    return network;
  }

  /** All changes of addresses so far. */
  get changes(): readonly AddressChange[] {
    return this.#changes;
  }

  /** The hosts that have an address now, according to the recorded changes. */
  holders(address: string): readonly string[] {
    const last = new Map<string, boolean>();
    for (const change of this.#changes) {
      if (change.address === address) last.set(change.member, change.present);
    }
    return [...last].flatMap(([member, present]) => (present ? [member] : []));
  }

  /** Describes each moment at which two hosts had an address. */
  conflicts(address: string): readonly string[] {
    const holders = new Set<string>();
    return this.#changes.flatMap((change) => {
      if (change.address !== address) return [];
      if (change.present) holders.add(change.member);
      else holders.delete(change.member);
      return holders.size > 1 ? [`${[...holders].join(' and ')} had ${address} at once`] : [];
    });
  }

  addressOf(member: string): string {
    return `192.0.2.${this.#members.indexOf(member) + 1}`;
  }

  enter(member: string): readonly string[] {
    const { pid } = this.#holders.get(member) ?? {};
    if (pid === undefined) throw new Error(`there is no ${member} in this network`);
    return ['nsenter', `--net=/proc/${pid}/ns/net`, '--'];
  }

  /** The ids of the processes in a host's network, except the one that keeps it. */
  processesOf(member: string): readonly number[] {
    const holder = this.#holders.get(member)?.pid;
    const network = holder === undefined ? undefined : networkOf(holder);
    if (network === undefined) throw new Error(`there is no ${member} in this network`);
    const ids = readdirSync('/proc').map(Number).filter(Number.isInteger);
    return ids.filter((id) => id !== holder && networkOf(id) === network);
  }

  /** Runs a command in a host's network. Returns its output, or throws if it fails. */
  run(member: string, ...words: readonly string[]): string {
    const [command = '', ...parameters] = [...this.enter(member), ...words];
    const { error, status, stderr, stdout } = spawnSync(command, parameters, { encoding: 'utf8' });
    if (error !== undefined) throw error;
    if (status !== 0) throw new Error(`"${words.join(' ')}" failed: ${stderr.trim()}`);
    return stdout;
  }

  /** Starts a process in a host's network. It ends when the network is closed. */
  start(member: string, ...words: readonly string[]): ChildProcess {
    const [command = '', ...parameters] = [...this.enter(member), ...words];
    const child = spawn(command, parameters, { stdio: ['ignore', 'pipe', 'inherit'] });
    this.#watched.push(child);
    return child;
  }

  /** The hardware address of a host. */
  macOf(member: string): string {
    return (
      /link\/ether (\S+)/.exec(this.run(member, 'ip', '-o', 'link', 'show', 'eth0'))?.[1] ?? ''
    );
  }

  /** The hardware address that a host has stored for an address. Empty if it has none. */
  neighbour(member: string, address: string): string {
    const entry = this.run(member, 'ip', 'neigh', 'show', 'to', address, 'dev', 'eth0');
    return /lladdr (\S+)/.exec(entry)?.[1] ?? '';
  }

  /** Disconnects a host at the switch, so that the host itself notices nothing. */
  unplug(member: string): void {
    this.run(switchName, 'ip', 'link', 'set', this.#portOf(member), 'nomaster');
  }

  plug(member: string): void {
    this.run(switchName, 'ip', 'link', 'set', this.#portOf(member), 'master', 'fabric');
  }

  /** The switch forwards nothing. Returns a function that ends this. */
  stopSwitch(): () => void {
    for (const member of this.#members) this.unplug(member);
    return () => {
      for (const member of this.#members) this.plug(member);
    };
  }

  /** Disconnects or reconnects a host's cable, so that the host sees the carrier change. */
  setCarrier(member: string, present: boolean): void {
    this.run(switchName, ...this.carrierCommand(member, present));
  }

  /** The command for that, for a process in the switch that repeats it. */
  carrierCommand(member: string, present: boolean): readonly string[] {
    return ['ip', 'link', 'set', this.#portOf(member), present ? 'up' : 'down'];
  }

  /** The number of a host's interface in the switch. */
  portNumberOf(member: string): number {
    return Number.parseInt(this.run(switchName, 'ip', 'link', 'show', this.#portOf(member)), 10);
  }

  /** Starts a process in the switch. It ends when the network is closed. */
  startInSwitch(...words: readonly string[]): ChildProcess {
    return this.start(switchName, ...words);
  }

  /** Drops all packets from one host to another. Undefined stands for any host. */
  drop(from: string | undefined, to: string | undefined): void {
    this.#filter(`${this.#way(from, to)} drop`);
  }

  /** Drops all packets between two hosts. */
  dropBetween(one: string, other: string): void {
    this.#filter(`${this.#way(one, other)} drop`, `${this.#way(other, one)} drop`);
  }

  /** Drops all packets from and to a TCP port, as a firewall does. */
  dropPort(port: number): void {
    this.#filter(`tcp sport ${port} drop`, `tcp dport ${port} drop`);
  }

  /** Drops the packets from one host to another that are larger than this, as a tunnel with a wrong MTU does. */
  dropLarge(from: string, to: string, bytes: number): void {
    this.#filter(`${this.#way(from, to)} meta length > ${bytes} drop`);
  }

  /** Drops a percentage of a host's packets, in each direction. */
  lose(member: string, percent: number): void {
    const chance = `numgen random mod 100 < ${percent} drop`;
    const ways = [this.#way(member, undefined), this.#way(undefined, member)];
    this.#filter(...ways.map((way) => `${way} ${chance}`));
  }

  /** Delays all packets from and to a host by this time, for good. It needs perl. */
  slowDown(member: string, delay: Duration): void {
    const port = this.#portOf(member);
    const [near, far, site] = [`${port}near`, `${port}far`, `${port}site`];
    const ip = (...words: readonly string[]) => this.run(switchName, 'ip', ...words);
    ip('link', 'add', site, 'up', 'type', 'bridge');
    for (const tap of [near, far]) ip('tuntap', 'add', tap, 'mode', 'tap');
    const script = join(import.meta.dirname, 'slow-link.pl');
    this.start(switchName, 'perl', script, `${delay}`, near, far);
    ip('link', 'set', near, 'up', 'master', 'fabric');
    for (const device of [far, port]) ip('link', 'set', device, 'up', 'master', site);
  }

  /** Limits what a host sends, to a rate such as `10mbit`. Returns a function that lifts the limit. */
  throttle(member: string, rate: string): () => void {
    const queue = (words: string) => this.run(member, 'tc', 'qdisc', ...words.split(' '));
    queue(`add dev eth0 root tbf rate ${rate} burst 64kb latency 100ms`);
    return () => void queue('del dev eth0 root');
  }

  /** Removes all rules that drop packets. */
  passAll(): void {
    // Only a chain that exists can be emptied.
    this.#filter();
    this.run(switchName, nft, 'flush', 'chain', 'bridge', 'koi', 'forward');
  }

  /** The network of a host without power: disconnected, and without additional addresses. */
  blackOut(member: string): void {
    this.unplug(member);
    this.run(member, 'ip', 'address', 'flush', 'dev', 'eth0');
  }

  /** The network of a host that has booted. */
  boot(member: string): void {
    this.#address(member);
    this.plug(member);
  }

  /** Ends all its processes, which removes the network. */
  close(): void {
    for (const child of [...this.#watched, ...this.#holders.values()]) child.kill('SIGKILL');
    this.#holders.clear();
  }

  #portOf(member: string): string {
    return `port${this.#members.indexOf(member) + 1}`;
  }

  // Hosts keep each other's hardware addresses, so that a network failure is silent instead of "no route to host".
  #way(from: string | undefined, to: string | undefined): string {
    const sender = from === undefined ? '' : `iifname ${this.#portOf(from)} `;
    const receiver = to === undefined ? '' : `oifname ${this.#portOf(to)} `;
    return `${sender}${receiver}ether type != arp`;
  }

  /** Adds rules to the switch, all at once. */
  #filter(...rules: readonly string[]): void {
    const chain = 'bridge koi forward';
    const added = rules.map((rule) => `add rule ${chain} ${rule}`);
    const hook = '{ type filter hook forward priority 0; }';
    const commands = ['add table bridge koi', `add chain ${chain} ${hook}`, ...added];
    this.run(switchName, nft, commands.join('; '));
  }

  async #hold(name: string): Promise<void> {
    // Ends with its input, which closes when this process ends.
    const child = spawn('unshare', ['--net', 'sh', '-c', 'echo ready; exec cat >/dev/null'], {
      stdio: ['pipe', 'pipe', 'pipe'],
    });
    let complaint = '';
    child.stderr.on('data', (chunk: Buffer) => {
      complaint += chunk.toString();
    });
    const signal = AbortSignal.timeout(READY_MAX);
    const failed = once(child, 'exit', { signal }).then(() => {
      throw new Error(complaint.trim() || 'unshare has ended');
    });
    await Promise.race([once(child.stdout, 'data', { signal }), failed]);
    failed.catch(() => {});
    this.#holders.set(name, child);
  }

  #cable(): void {
    this.run(switchName, 'ip', 'link', 'add', 'fabric', 'type', 'bridge');
    this.run(switchName, 'ip', 'link', 'set', 'fabric', 'up');
    for (const member of this.#members) {
      const port = this.#portOf(member);
      const { pid } = this.#holders.get(member) ?? {};
      const peer = ['peer', 'name', 'eth0', 'netns', `${pid}`];
      this.run(switchName, 'ip', 'link', 'add', port, 'type', 'veth', ...peer);
      this.run(switchName, 'ip', 'link', 'set', port, 'up');
      this.run(member, 'ip', 'link', 'set', 'lo', 'up');
      this.run(member, 'ip', 'link', 'set', 'eth0', 'up');
      this.boot(member);
    }
  }

  #address(member: string): void {
    const number = this.#members.indexOf(member) + 1;
    this.run(member, 'ip', 'address', 'add', `192.0.2.${number}/24`, 'dev', 'eth0');
    this.run(member, 'ip', 'address', 'add', `2001:db8::${number}/64`, 'dev', 'eth0', 'nodad');
  }

  // One socket reports the changes of all namespaces, so their order is correct. The switch identifies each
  // host by a number, because it has a cable to it.
  async #watch(): Promise<void> {
    const members = new Map<string, string>();
    for (const line of this.run(switchName, 'ip', '-o', 'link', 'show').split('\n')) {
      const [, port, number = ''] = /^\d+: port(\d+)@.* link-netnsid (\d+)/.exec(line) ?? [];
      const member = this.#members[Number(port) - 1];
      if (member !== undefined) members.set(number, member);
    }
    // It would outlive a test file that is killed.
    const words = ['setpriv', '--pdeathsig=KILL', 'ip', '-o', 'monitor', 'all-nsid', 'address'];
    const monitor = this.start(switchName, ...words);
    if (monitor.stdout === null) throw new Error('the monitor has no output');
    createInterface({ input: monitor.stdout }).on('line', (line) => {
      const [, number = '', gone, address = ''] =
        /\[nsid (\d+)\](Deleted )?\d+: \S+ +inet6? ([^/ ]+)/.exec(line) ?? [];
      const member = members.get(number);
      if (member !== undefined) {
        this.#changes.push({ member, address, present: gone === undefined });
      }
    });
    await this.#untilWatching();
  }

  /** The monitor does not report when it is ready, so something is changed until it reports that. */
  async #untilWatching(): Promise<void> {
    const [member = ''] = this.#members;
    const hasReported = () => {
      if (this.#changes.length > 0) return true;
      this.run(member, 'ip', 'address', 'replace', '198.51.100.1/32', 'dev', 'lo');
      return false;
    };
    await until(hasReported, { what: '"ip monitor all-nsid" reports a change', every: LOOK_EVERY });
    this.run(member, 'ip', 'address', 'del', '198.51.100.1/32', 'dev', 'lo');
  }
}

/** Undefined for a process that has ended. */
function networkOf(id: number): string | undefined {
  try {
    return readlinkSync(`/proc/${id}/ns/net`);
  } catch {
    return undefined;
  }
}
