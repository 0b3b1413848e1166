// Runs real daemons with a service of the agent `files`. Each host has a network and a /srv of its own.
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import type { Missing } from '@koi/lib/base/needs.fixture';
import { filesStateOf } from '@koi/lib/services/file-directories';
import type { ClusterOptions } from '../cluster/cluster-options.ts';
import { atEarlyEnd } from '../cluster/early-end.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { TestNetwork } from '../cluster/test-network.ts';

export const DIRECTORY = '/srv/up loads';

const HOSTS = ['a', 'b', 'c'];

const MOUNTS = `mkdir -p "$0/srv" "$0/state" && cp /etc/passwd "$0" && mount --bind "$0/passwd" /etc/passwd &&
  mount --bind "$0/srv" /srv && mount --bind "$0/state" /var/lib && echo && exec sleep 1d`;

/** Prints what R8 preserves of each path. */
const LISTING = String.raw`find . -path ./cache -prune -o -printf '%p %y %m %u %g %l\n' -type f -exec md5sum {} + |
  sort`;

export function missingForFiles(): Missing {
  const { status } = spawnSync('unshare', [
    '--net',
    '--mount',
    'which',
    'rsync',
    'setfacl',
    'setfattr',
  ]);
  return status === 0 ? undefined : 'root, and the packages rsync, acl and attr';
}

export interface FilesOptions extends ClusterOptions {
  /** The hosts with a runner. Default: a and b. */
  readonly holders?: readonly string[];
  /** Those of the service. Default: `DIRECTORY`, without its folder `cache`. */
  readonly settings?: string;
  /** The caller adds the service by `configure`. */
  readonly addsLater?: boolean;
  /** Shell lines for each host, in its directory, before koi starts. */
  readonly prepare?: Readonly<Record<string, string>>;
  /** Runs for each host before `prepare`, when it has its mounts. */
  readonly equip?: (host: string, files: FilesCluster) => void;
}

export class FilesCluster {
  cluster!: TestCluster;
  readonly network: TestNetwork;
  readonly holders: readonly string[];
  readonly #place = mkdtempSync(join(tmpdir(), 'koi-files-'));
  /** The processes that keep the hosts' mounts. */
  readonly #keepers = new Map<string, number | undefined>();
  readonly #cancelEarlyEnd = atEarlyEnd(() => this.#removeHosts());

  private constructor(network: TestNetwork, holders: readonly string[]) {
    this.network = network;
    this.holders = holders;
  }

  static async start(options: FilesOptions = {}): Promise<FilesCluster> {
    const network = await TestNetwork.open(HOSTS);
    const files = new FilesCluster(network, options.holders ?? ['a', 'b']);
    try {
      await files.#start(options);
    } catch (error) {
      await files.close();
      throw error;
    }
    return files;
  }

  async #start(options: FilesOptions): Promise<void> {
    const { network } = this;
    for (const host of HOSTS) {
      const keeper = network.start(
        host,
        'unshare',
        '--mount',
        'sh',
        '-c',
        MOUNTS,
        join(this.#place, host),
      );
      await once(keeper.stdout ?? keeper, 'data');
      this.#keepers.set(host, keeper.pid);
      options.equip?.(host, this);
      mkdirSync(this.pathOn(host, DIRECTORY));
      this.type(host, options.prepare?.[host] ?? ':');
    }
    this.cluster = await TestCluster.start({
      times: { preset: 'patient' },
      patience: 120_000,
      lookEvery: 250,
      ...options,
      web: false,
      runners: false,
      network: { addressOf: (host) => network.addressOf(host), enter: (host) => this.enter(host) },
    });
    if (!options.addsLater)
      this.configure(options.settings ?? `directory: ${DIRECTORY}\nexclude: cache`);
    for (const host of this.holders) this.cluster.host(host).startDaemon('runner');
  }

  /** Writes the service's file on all hosts. */
  configure(settings: string): void {
    for (const host of this.holders) {
      const service = join(this.cluster.servicesOf(host), '30-files');
      mkdirSync(service, { recursive: true });
      writeFileSync(
        join(service, 'koi-service.yaml'),
        `agent: files\nfirst-host: a\n${settings}\n`,
      );
    }
  }

  enter(host: string): readonly string[] {
    return ['nsenter', `--target=${this.#keepers.get(host)}`, '--net', '--mount', '--'];
  }

  /** Returns the path by which this process reaches a host's file. */
  pathOn(host: string, path: string): string {
    return `/proc/${this.#keepers.get(host)}/root${path}`;
  }

  stateOf(host: string): string {
    return filesStateOf(this.cluster.name, host, 'files');
  }

  /** Runs shell lines on a host, in the directory, whose path is also in $D. */
  type(host: string, lines: string): string {
    const script = `D=$0; [ ! -d "$D" ] || cd "$D"; ${lines}`;
    const inEmptyPlace = ['env', '--chdir=/srv', 'LC_ALL=C'];
    return this.network.run(
      host,
      ...this.enter(host),
      ...inEmptyPlace,
      'bash',
      '-ec',
      script,
      DIRECTORY,
    );
  }

  listingOf(host: string): string {
    return this.type(host, LISTING);
  }

  /** Returns the files that a host has set aside, each as NAME:CONTENT. */
  asideOf(host: string): readonly string[] {
    const lines = this.type(host, `grep -rs '' ${this.stateOf(host)}/aside || :`);
    return lines
      .split('\n')
      .flatMap((line) => line.split(`${DIRECTORY}/`).slice(1))
      .sort();
  }

  /** The same, and removes them. */
  takeAside(host: string): readonly string[] {
    const found = this.asideOf(host);
    this.type(host, `rm -rf ${this.stateOf(host)}/aside`);
    return found;
  }

  /** The processes of a host whose command line matches. */
  processesOf(host: string, command: RegExp): readonly number[] {
    return this.network.processesOf(host).filter((id) => {
      try {
        return command.test(readFileSync(`/proc/${id}/cmdline`, 'utf8'));
      } catch {
        // It has ended.
        return false;
      }
    });
  }

  /** Closes the port of the files on a host. Returns the function that opens it again. */
  block(host: string): () => void {
    const rule = 'chain in { type filter hook input priority 0; tcp dport 42013 drop; }';
    this.type(host, `/usr/sbin/nft 'table inet files { ${rule}; }'`);
    return () => void this.type(host, '/usr/sbin/nft delete table inet files');
  }

  untilReady(master?: string): Promise<Cluster> {
    return this.cluster.until(`READY with ${master ?? 'any master'}`, (view) => {
      const hasAll = view.replicated[0]?.inSync.length === this.holders.length;
      const { services = [] } = view.runners.find(({ name }) => name === view.master) ?? {};
      const isUp = services.every(({ state }) => state === ServiceState.PROMOTED);
      return hasAll && isUp && view.blocked.length === 0 && view.master === (master ?? view.master);
    });
  }

  async untilEqual(): Promise<void> {
    await this.cluster.untilTrue('all hosts have the same files', () => {
      return new Set(this.holders.map((host) => this.listingOf(host))).size === 1;
    });
  }

  /** Waits until a check of a host has this text. That of a passed one is empty. */
  async untilCheck(host: string, check: string, text: RegExp): Promise<Cluster> {
    return await this.cluster.until(`${check} on ${host} says ${text}`, (view) => {
      const found = serviceOn(host, view)?.checks.find(({ name }) => name === check);
      return found !== undefined && text.test(found.text);
    });
  }

  async switchTo(runner: string): Promise<void> {
    const { leader } = await this.untilReady();
    await this.cluster.admin.of(leader).promoteRunner({ runner });
    await this.untilReady(runner);
  }

  async close(): Promise<void> {
    // There is none if the start has failed.
    await this.cluster?.close();
    this.#removeHosts();
  }

  #removeHosts(): void {
    this.#cancelEarlyEnd();
    this.network.close();
    rmSync(this.#place, { recursive: true, force: true, maxRetries: 3 });
  }
}

export function serviceOn(host: string, { runners }: Cluster) {
  return runners.find(({ name }) => name === host)?.services.find(({ name }) => name === 'files');
}
