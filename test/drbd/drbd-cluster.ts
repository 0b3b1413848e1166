// Runs two hosts with kernels of their own, a and b, and the witness c in a container. All are Debian 13 with the
// unchanged package. a and b have an empty second disk.
import { copyFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Cluster, VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import { type Look, until } from '@koi/lib/base/until.fixture';
import { Guest } from '../booted/guest.ts';
import { GuestFolder } from '../booted/guest-folder.ts';
import { makeCommonLayer, writeHostNames } from '../booted/guest-layer.ts';
import { trialPackage } from '../booted/trial-package.ts';
import { TestAdmin } from '../daemons/cluster/test-admin.ts';
import { TestNetwork } from '../daemons/cluster/test-network.ts';
import { writing } from '../kernel/kernel-cluster.ts';
import { kernelLayer } from '../kernel/kernel-layer.ts';
import { makeDisk } from '../kernel/machine-disk.ts';
import { DISK_FILE_BYTES, DiskMachine, PREPARE_MACHINE } from './disk-machine.ts';
import { drbdLayers } from './drbd-layer.ts';

const HOSTS = ['a', 'b', 'c'];

export const DEVICE = '/dev/mapper/data';

/** The current package on each host, even if another one is installed. */
export const PRESENT = '/root/present.deb';

/** Starting a program takes ten times as long in these kernels, so the grace is long. */
const TIMES =
  'heartbeat: 500ms, leaderLease: 2500ms, masterLease: 4500ms, demoteGrace: 4s, takeoverLimit: 60s';

const EMULATED_TIMES =
  'heartbeat: 1500ms, leaderLease: 8s, masterLease: 14s, demoteGrace: 15s, status: 10s, takeoverLimit: 180s';

const WAIT_MAX: Duration = 180_000;

/** The witness has the highest priority and leads, so that a failure of the master needs no election. */
const configuration = (times: string) => `cluster: koi
electors:
${HOSTS.map((name, n) => `  - { name: ${name}, address: "192.0.2.${n + 1}:42012", priority: ${n} }`).join('\n')}
timing: { ${times} }
recovery: { delay: 2s, promotionHold: 1s }`;

export interface DrbdOptions {
  /** Makes the package to install in place of the current one. */
  makePackage?(): Promise<string>;
  /** a runs Debian's ordinary kernel in an emulator. All times are longer. */
  readonly hasDebianKernel?: boolean;
  /** These suffice only on an idle machine. */
  readonly hasDefaultTimes?: boolean;
  /** Changes a and b before their first boot, while they are still containers. */
  prepare?(host: Guest): Promise<unknown>;
}

export class DrbdCluster {
  readonly network: TestNetwork;
  readonly c: Guest;
  readonly #folder = new GuestFolder();
  readonly #layers: readonly string[];
  readonly #machines = new Map<string, DiskMachine>();
  #admin: TestAdmin | undefined;

  private constructor(network: TestNetwork, layers: readonly string[], deb: string) {
    this.network = network;
    this.#layers = [this.#folder.makeFolder('common'), ...layers];
    const common = this.#folder.makeFolder('common');
    makeCommonLayer(common, deb, HOSTS);
    copyFileSync(trialPackage(), join(common, PRESENT));
    this.c = this.#container('c');
  }

  /** Resolves when a or b is master. */
  static async open(options: DrbdOptions = {}): Promise<DrbdCluster> {
    const [deb, own] = [(await options.makePackage?.()) ?? trialPackage(), drbdLayers()];
    const layers = options.hasDebianKernel ? own.toSpliced(1, 1, ...kernelLayer().layers) : own;
    const cluster = new DrbdCluster(await TestNetwork.open([...HOSTS, 'client']), layers, deb);
    try {
      await cluster.#install(options);
      await Promise.all(cluster.pair.map((machine) => machine.boot()));
      await cluster.until('there is a master', ({ master }) => master !== '');
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  get pair(): readonly DiskMachine[] {
    return [...this.#machines.values()];
  }

  machine(name: string): DiskMachine {
    const machine = this.#machines.get(name);
    if (machine === undefined) throw new Error(`there is no machine ${name}`);
    return machine;
  }

  /** Waits until koi is READY. Returns the hosts in their roles. */
  async untilReady(): Promise<{ readonly master: DiskMachine; readonly standby: DiskMachine }> {
    const isReady = ({ verdict }: Cluster) => verdict?.state === VerdictState.READY;
    const { master } = await this.until('koi is READY', isReady);
    return { master: this.machine(master), standby: this.machine(master === 'a' ? 'b' : 'a') };
  }

  /** Waits until the leader's view of the cluster fulfils a condition. Returns that view. */
  async until(what: string, holds: (cluster: Cluster) => boolean): Promise<Cluster> {
    return await this.untilTrue(what, async () => {
      const cluster = await this.#admin?.cluster(['c']);
      return cluster !== undefined && holds(cluster) && cluster;
    });
  }

  async untilTrue<T>(what: string, look: Look<T>): Promise<T> {
    try {
      return await until(look, { what, limit: WAIT_MAX, every: 250 });
    } catch (error) {
      throw new Error(`${error}\n${await this.tell()}`, { cause: error });
    }
  }

  /** The state and the last logs, for the message of a failed test. */
  async tell(): Promise<string> {
    const { out, err } = await this.c.attempt('koi-admin get-cluster; koi-admin events | tail -20');
    return [out, err, ...this.pair.map((machine) => machine.tell())].join('\n');
  }

  async close(): Promise<void> {
    this.#admin?.close();
    for (const machine of this.pair) machine.close();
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

  /** Installs koi on all hosts, starts the witness, and turns a and b into machines. */
  async #install({ hasDebianKernel, hasDefaultTimes, prepare }: DrbdOptions): Promise<void> {
    const longer = hasDebianKernel ? EMULATED_TIMES : TIMES;
    const times = hasDefaultTimes ? '' : longer;
    const pair = ['a', 'b'].map((name) => this.#container(name));
    await Promise.all(
      [...pair, this.c].map(async (host) => {
        await host.start();
        await host.type('dpkg -i koi.deb');
      }),
    );
    await this.c.type(`set -e
      ${writing('/etc/koi/koi.yaml', configuration(times))}
      koi-setup pki init
      for host in a b; do koi-setup pki bundle $host | ssh $host tar -x -C /etc/koi; done
      systemctl enable --now koi-elector`);
    const socket = `unix:${this.c.path('/run/koi-elector/elector.sock')}`;
    this.#admin = new TestAdmin(new Map([['c', socket]]));
    await Promise.all(
      pair.map(async (host) => {
        await prepare?.(host);
        await host.type(`${PREPARE_MACHINE}\nsystemctl enable koi-elector koi-runner`);
        await makeDisk(host, this.#layers, this.network.addressOf(host.name));
      }),
    );
    const key = join(this.#folder.path, 'common/root/.ssh/id_ed25519');
    for (const { name } of pair) {
      const folder = this.#folder.makeFolder(name, 'machine');
      const [network, layers] = [this.network, this.#layers];
      const machine = new DiskMachine({
        name,
        network,
        key,
        folder,
        layers,
        disks: ['disk', 'data'],
        emulated: hasDebianKernel && name === 'a' ? kernelLayer() : undefined,
      });
      writeFileSync(machine.dataDisk, '');
      truncateSync(machine.dataDisk, DISK_FILE_BYTES);
      this.#machines.set(name, machine);
    }
  }
}
