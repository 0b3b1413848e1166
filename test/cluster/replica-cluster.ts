// Three hosts with koi and one database: a and b can be master, and c is a read replica.
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { type ReadReplicaState, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { KoiError } from '@koi/lib/rpc/errors';
import { Status } from 'nice-grpc';
import type { Settings } from '../agents/trial-service.ts';
import { writeAgentFolder } from './agent-folder.ts';
import { stayInSync } from './in-sync.ts';
import { TestCluster } from './test-cluster.ts';
import { TestNetwork } from './test-network.ts';

/** The command has changed nothing, or may be repeated. */
const PASSING = [Status.UNAVAILABLE, Status.ABORTED];

function runnerOf({ runners }: Cluster, host: string) {
  return runners.find(({ name }) => name === host);
}

function isPromoted(now: Cluster, host: string): boolean {
  return now.master === host && runnerOf(now, host)?.services[0]?.state === ServiceState.PROMOTED;
}

export class ReplicaCluster {
  readonly network: TestNetwork;
  readonly koi: TestCluster;
  readonly #agent: string;

  private constructor(network: TestNetwork, koi: TestCluster, agent: string) {
    this.network = network;
    this.koi = koi;
    this.#agent = agent;
  }

  static async open(
    agent: string,
    settingsOf: (host: string) => Settings,
  ): Promise<ReplicaCluster> {
    const network = await TestNetwork.open(['a', 'b', 'c']);
    const koi = await TestCluster.start({
      network,
      patience: 120_000,
      web: false,
      addServices: (host, services) => {
        rmSync(join(services, '10-store'), { recursive: true });
        writeAgentFolder(services, agent, { ...settingsOf(host), 'read-replicas': ['c'] });
      },
    });
    return new ReplicaCluster(network, koi, agent);
  }

  /** Changes the service's file on all hosts. */
  change(settings: Settings): void {
    for (const host of this.koi.others()) {
      const file = join(this.koi.servicesOf(host), `50-${this.#agent}/koi-service.yaml`);
      writeFileSync(
        file,
        JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), ...settings }),
      );
    }
  }

  /** Waits until this host is master, exactly a and b are in sync, and c has this state, if one is given. */
  async untilReady(master: string, state?: ReadReplicaState): Promise<void> {
    const areInSync = stayInSync(['a', 'b']);
    await this.koi.until(`${master} is master, and has a standby`, (now) => {
      const standby = runnerOf(now, master === 'a' ? 'b' : 'a');
      return areInSync(now) && isPromoted(now, master) && standby?.state === RunnerState.STANDBY;
    });
    if (state !== undefined) await this.untilState(state);
  }

  async untilState(state: ReadReplicaState): Promise<void> {
    await this.koi.until(
      `the state of c is ${state}`,
      (now) => runnerOf(now, 'c')?.services[0]?.replication?.readReplica === state,
    );
  }

  /** Waits until the master reports such a lag of c. */
  async untilLag(isSo: (bytes: bigint) => boolean): Promise<void> {
    await this.koi.until('c has the lag', (now) => {
      const { lags = [] } = runnerOf(now, now.master)?.services[0] ?? {};
      return lags.some(
        ({ host, bytes, replayBytes }) => host === 'c' && isSo(replayBytes ?? bytes),
      );
    });
  }

  /** Waits until a check of c has such a text. */
  async untilCheck(name: string, text: RegExp): Promise<void> {
    await this.koi.until(`${name} of c says ${text}`, (now) => {
      const { checks = [] } = runnerOf(now, 'c')?.services[0] ?? {};
      return checks.some((one) => one.name === name && text.test(one.text));
    });
  }

  /** Repeats the command while the leader changes: any host may lead, also the one that a test has just cut off. */
  async promote(runner: string, acceptLoss = false): Promise<void> {
    for (let tries = 1; ; tries += 1) {
      try {
        await this.koi.admin.of(runner).promoteRunner({ runner, acceptLoss });
        return;
      } catch (error) {
        const isPassing = error instanceof KoiError && PASSING.includes(error.status);
        if (!isPassing || tries === 50) throw error;
      }
      await sleep(200);
    }
  }

  async switchOver(to: string): Promise<void> {
    await this.promote(to);
    await this.untilReady(to);
  }

  /** The services of a and b die. Their electors stay, for the majority. */
  async loseMainSite(): Promise<void> {
    for (const host of ['a', 'b']) this.koi.host(host).kill();
    for (const host of ['a', 'b']) this.koi.host(host).start(false);
    await this.koi.until('nobody is master', (now) => now.master === '');
  }

  async acceptLoss(): Promise<void> {
    await this.promote('c', true);
    await this.koi.until('c is master', (now) => isPromoted(now, 'c'));
  }

  async close(): Promise<void> {
    await this.koi.close();
    this.network.close();
    for (const name of readdirSync('/run'))
      if (name.startsWith(`koi-${this.koi.name}-`))
        rmSync(join('/run', name), { recursive: true, force: true });
  }
}
