// Runs a cluster whose master a has its own kernel. Emulation is slow, so the standby b and the witness c are booted
// containers. All have the unchanged package. The services are an address and a program, which the switch watches.
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { durationMs } from '@bufbuild/protobuf/wkt';
import { type Cluster, VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration, Instant } from '@koi/lib/base/time';
import { type Look, until } from '@koi/lib/base/until.fixture';
import { Guest } from '../booted/guest.ts';
import { GuestFolder } from '../booted/guest-folder.ts';
import { makeCommonLayer, writeHostNames } from '../booted/guest-layer.ts';
import { trialPackage } from '../booted/trial-package.ts';
import { TestAdmin } from '../daemons/cluster/test-admin.ts';
import { TestNetwork } from '../daemons/cluster/test-network.ts';
import { kernelLayer } from './kernel-layer.ts';
import { FAVOURED, Machine } from './machine.ts';
import { makeDisk } from './machine-disk.ts';
import { SERVICES, type Sighting, sinceBoot, turnsIn } from './sightings.ts';

const HOSTS = ['a', 'b', 'c'];
const ADDRESS = '192.0.2.100';

/** All times are this multiple of koi's defaults. A slow or busy machine needs more. */
const STRETCH = Number(process.env['KOI_KERNEL_STRETCH'] || 5);
export const LEASE: Duration = STRETCH * 1_600;
/** Twice as much, since starting a program is the slowest work in an emulator. */
export const GRACE: Duration = STRETCH * 2_000;

/** Enough for a boot and the start of all programs. */
const WAIT_MAX: Duration = STRETCH * 80_000;

interface Times {
  readonly lease: Duration;
  readonly grace: Duration;
}

function electorLine(name: string): string {
  const number = HOSTS.indexOf(name) + 1;
  return `  - { name: ${name}, address: "192.0.2.${number}:42012", priority: ${number} }`;
}

/** The witness has the highest priority and leads, so that a failure of the master needs no election. */
const configuration = (electors: readonly string[], { lease, grace }: Times) => `cluster: koi
electors:
${electors.map(electorLine).join('\n')}
timing:
  heartbeat: ${STRETCH * 200}ms
  leaderLease: ${STRETCH * 800}ms
  masterLease: ${lease}ms
  demoteGrace: ${grace}ms
  status: ${STRETCH * 2}s
  takeoverLimit: ${STRETCH * 9_400 + lease + grace}ms
services: { promoteTimeout: ${STRETCH * 30}s, demoteTimeout: ${STRETCH * 30}s }
recovery: { delay: 1s, promotionHold: 1s }`;

const PROGRAM = `use Socket;
socket(my $out, AF_INET, SOCK_DGRAM, 0);
setsockopt($out, SOL_SOCKET, SO_BROADCAST, 1);
while (1) { send($out, "here", 0, sockaddr_in(9999, inet_aton("192.0.2.255"))); select(undef, undef, undef, 0.25) }`;

const FENCED = '/var/log/fenced';

/** Returns a line that writes a file. */
export function writing(file: string, text: string, mode = '644'): string {
  return `install -D -m ${mode} /dev/stdin ${file} <<'END'\n${text}\nEND`;
}

const addingServices = (priority: number) => `set -e
  echo 'runner:\n  priority: ${priority}\n  fence: /etc/koi/fence' >>/etc/koi/koi.yaml
  ${writing('/etc/koi/fence', `#!/bin/sh\necho "$KOI_REASON" >>${FENCED}`, '755')}
  : >${FENCED}
  cd /etc/koi/services
  ${writing('60-address/koi-service.yaml', `agent: virtual-ip\naddresses: [${ADDRESS}/24]\ninterface: eth0`)}
  ${writing('70-program/koi-service.yaml', 'agent: command\ncommand: [/usr/bin/perl, send.pl]')}
  ${writing('70-program/send.pl', PROGRAM)}`;

/** The current package on each host, even if an earlier one is installed. */
export const PRESENT = '/root/present.deb';

export interface KernelOptions {
  /** The package that the hosts install. Default: the current one. */
  readonly deb?: string;
  /** Without this only the witness votes, which halves the emulator's work. */
  readonly allVote?: boolean;
  /** Default: `LEASE`. */
  readonly lease?: Duration;
  /** Default: `GRACE`. */
  readonly grace?: Duration;
  /** Changes a and b before koi starts, while a is still a container. */
  prepare?(a: Guest, b: Guest): Promise<unknown>;
  /** Runs when a serves, and b has no koi-runner yet. */
  beforeStandby?(cluster: KernelCluster): Promise<unknown>;
}

export class KernelCluster {
  readonly network: TestNetwork;
  readonly b: Guest;
  readonly c: Guest;
  readonly #folder = new GuestFolder();
  readonly #layers: readonly string[];
  readonly #times: Times;
  readonly #sightings: Sighting[] = [];
  #machine: Machine | undefined;
  #admin: TestAdmin | undefined;

  private constructor(network: TestNetwork, layers: readonly string[], deb: string, times: Times) {
    this.network = network;
    this.#times = times;
    this.#layers = [this.#folder.makeFolder('common'), ...layers];
    makeCommonLayer(this.#folder.makeFolder('common'), deb, HOSTS);
    copyFileSync(trialPackage(), join(this.#folder.makeFolder('common'), PRESENT));
    this.b = this.#container('b');
    this.c = this.#container('c');
  }

  /** Resolves when a is master and b could take over. */
  static async open(options: KernelOptions = {}): Promise<KernelCluster> {
    const { deb = trialPackage(), lease = LEASE, grace = GRACE } = options;
    const { layers, kernel, initrd } = kernelLayer();
    const network = await TestNetwork.open([...HOSTS, 'client']);
    const cluster = new KernelCluster(network, layers, deb, { lease, grace });
    try {
      await cluster.#boot({ disk: await cluster.#install(options), kernel, initrd });
      await cluster.untilServes('a');
      await options.beforeStandby?.(cluster);
      await cluster.b.type('systemctl enable --now koi-runner');
      await cluster.returnToMachine();
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  get a(): Machine {
    if (this.#machine === undefined) throw new Error('a has not been switched on');
    return this.#machine;
  }

  sightingsSince(moment: Instant): readonly Sighting[] {
    return this.#sightings.filter(({ at }) => at > moment);
  }

  /** The hosts that were active since a moment: see `turnsIn`. */
  turnsSince(moment: Instant): string {
    return turnsIn(this.sightingsSince(moment));
  }

  /** The reasons for which a has called its fence hook. */
  async fenceCalls(): Promise<string> {
    return await this.a.type(`cat ${FENCED}`);
  }

  /** Waits until the switch sees both services of a host. */
  async untilServes(host: string): Promise<void> {
    const since = sinceBoot();
    await this.untilTrue(`${host} serves`, () => {
      const own = this.sightingsSince(since).filter((one) => one.host === host);
      return SERVICES.every((wanted) => own.some(({ service }) => service === wanted));
    });
  }

  /** Waits until this host serves and the other one could take over. Returns the time that koi gives for that. */
  async untilReady(master: string): Promise<Duration> {
    const { takeover } = await this.until(`${master} is master, and koi is READY`, (cluster) => {
      return cluster.master === master && cluster.verdict?.state === VerdictState.READY;
    });
    if (takeover === undefined) throw new Error('READY has no time');
    await this.untilServes(master);
    return durationMs(takeover);
  }

  /** Waits until both hosts are back in their roles, whichever is master. Returns that one. */
  async untilSettled(): Promise<string> {
    const isReady = ({ verdict }: Cluster) => verdict?.state === VerdictState.READY;
    return (await this.until('koi is READY', isReady)).master;
  }

  /** Makes a the master. Returns READY's time. */
  async returnToMachine(): Promise<Duration> {
    await this.untilSettled();
    // Even if a is master, since a slow restart may be about to cost it the lease.
    await this.c.type('koi-admin promote a --wait');
    return await this.untilReady('a');
  }

  /** Waits until the leader's view of the cluster fulfils a condition. Returns that view. */
  async until(what: string, holds: (cluster: Cluster) => boolean): Promise<Cluster> {
    return await this.untilTrue(what, async () => {
      const answer = await this.#admin
        ?.of('c')
        .getCluster({}, { signal: AbortSignal.timeout(LEASE) })
        // Nobody may lead at this moment. The error of the wait has c's answer.
        .catch(() => undefined);
      return answer?.cluster !== undefined && holds(answer.cluster) && answer.cluster;
    });
  }

  async untilTrue<T>(what: string, look: Look<T>): Promise<T> {
    try {
      return await until(look, { what, limit: WAIT_MAX, every: 250 });
    } catch (error) {
      throw new Error(`${error}\n${await this.tell()}`, { cause: error });
    }
  }

  /** Waits so long that a lease which nobody renews has ended, and that its consequences would show. */
  async outlastLease(): Promise<void> {
    await sleep(this.#times.lease + this.#times.grace + 3_000);
  }

  /** The state and the last logs, for the message of a failed test. */
  async tell(): Promise<string> {
    const { out, err } = await this.c.attempt('koi-admin get-cluster; koi-admin events | tail -20');
    return [out, err, this.a.tell()].join('\n');
  }

  async close(): Promise<void> {
    this.#admin?.close();
    this.#machine?.close();
    await this.#folder.close();
    this.network.close();
  }

  #container(name: string): Guest {
    const [, option = ''] = this.network.enter(name);
    const namespace = option.slice('--net='.length);
    const [folder, layers] = [this.#folder, this.#layers];
    const guest = new Guest({ name, folder, layers, namespace, shared: [], visible: [] });
    writeHostNames(guest.upper, name, HOSTS, this.network);
    return guest;
  }

  /** Installs koi on all hosts, and starts the electors of b and c. Returns the disk of a. */
  async #install({ allVote, prepare }: KernelOptions): Promise<string> {
    const [a, { b, c }] = [this.#container('a'), this];
    await Promise.all(
      [a, b, c].map(async (host) => {
        await host.start();
        await host.type('dpkg -i koi.deb');
      }),
    );
    await c.type(`set -e
      ${writing('/etc/koi/koi.yaml', configuration(allVote ? HOSTS : ['c'], this.#times))}
      koi-setup pki init
      ${allVote ? '' : 'for host in a b; do koi-setup pki issue $host; done'}
      for host in a b; do koi-setup pki bundle $host | ssh $host tar -x -C /etc/koi; done
      systemctl enable --now koi-elector`);
    await Promise.all([a.type(addingServices(2)), b.type(addingServices(1))]);
    await prepare?.(a, b);
    await a.type(`systemctl enable koi-runner ${allVote ? 'koi-elector' : ''}`);
    if (allVote) await b.type('systemctl enable --now koi-elector');
    return await makeDisk(a, this.#layers, this.network.addressOf('a'));
  }

  async #boot(files: { disk: string; kernel: string; initrd: string }): Promise<void> {
    const { network } = this;
    const socket = `unix:${this.c.path('/run/koi-elector/elector.sock')}`;
    this.#admin = new TestAdmin(new Map([['c', socket]]));
    for (const host of ['a', 'b']) this.#watch(host);
    const key = join(this.#folder.path, 'common/root/.ssh/id_ed25519');
    // The logs in this directory are kept.
    const folder = this.#folder.makeFolder('shared');
    this.#machine = new Machine({ name: 'a', network, key, folder, ...files });
    await this.#machine.start();
  }

  #watch(host: string): void {
    const script = join(import.meta.dirname, 'watch-port.pl');
    const words = ['perl', script, `${this.network.portNumberOf(host)}`, ADDRESS];
    const prefix = ['setpriv', '--pdeathsig=KILL', ...FAVOURED];
    const { stdout } = this.network.startInSwitch(...prefix, ...words);
    if (stdout === null) throw new Error('the watch has no output');
    createInterface({ input: stdout }).on('line', (line) => {
      const [seconds, word] = line.split(' ');
      const service = word === 'address' ? 'address' : 'program';
      this.#sightings.push({ host, service, at: 1_000 * Number(seconds) });
    });
  }
}
