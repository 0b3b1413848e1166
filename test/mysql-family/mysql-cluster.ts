// Three hosts with koi and MariaDB or MySQL, and a client on each that writes all the time.
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import type { Duration } from '@koi/lib/base/time';
import {
  type Confirmation,
  HostWriter,
  untilConfirmed,
  type WritingClient,
} from '../bench/host-writer.ts';
import { writeAgentFolder } from '../cluster/agent-folder.ts';
import { signalProcess } from '../cluster/host-processes.ts';
import { stayInSync } from '../cluster/in-sync.ts';
import type { ReleasedHosts } from '../cluster/released-hosts.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { TestNetwork } from '../cluster/test-network.ts';
import { MysqlFiles } from './mysql-files.ts';
import type { ServerKind } from './server-kind.ts';

export const hosts = ['a', 'b', 'c'] as const;
export const patience: Duration = 120_000;

/** The table and the user for the clients. */
const ROWS = `create database shop; create table shop.deed (text varchar(40) primary key);
  create user app@'%' identified by 'app'; grant select, insert on shop.* to app@'%'`;

function writerOf({ client }: ServerKind): WritingClient {
  const options =
    '--no-defaults -uapp -papp --connect-timeout=2 --unbuffered --force --skip-reconnect';
  return {
    commandFor: (address) => [client, ...options.split(' '), '-NB', '-h', address, 'shop'],
    // A refused or interrupted INSERT has no row count.
    insert: (row) =>
      `insert into deed values ('${row}'); select '${row}' from dual where row_count() = 1`,
    // Only a server that refuses writes keeps the connection.
    fatal: /^ERROR (?!1290 )/,
  };
}

export class MysqlCluster {
  readonly confirmed: Confirmation[] = [];
  readonly network: TestNetwork;
  readonly koi: TestCluster;
  readonly files: MysqlFiles;
  #writers: readonly HostWriter[] = [];

  private constructor(network: TestNetwork, koi: TestCluster, files: MysqlFiles) {
    this.network = network;
    this.koi = koi;
    this.files = files;
  }

  /** With `released`, the hosts start with the last release. */
  static async open(kind: ServerKind, released?: ReleasedHosts): Promise<MysqlCluster> {
    const files = new MysqlFiles(kind, hosts);
    const network = await TestNetwork.open(hosts);
    const koi = await TestCluster.start({
      network,
      patience,
      web: false,
      ...(released && { programsOf: released.programsOf }),
      addServices: (host, services) => {
        // The database must be the only service, since only it is measured.
        rmSync(join(services, '10-store'), { recursive: true });
        writeAgentFolder(services, kind.agent, files.settingsOf(host));
      },
    });
    const cluster = new MysqlCluster(network, koi, files);
    files.sql(await cluster.#untilInSync(), ROWS);
    cluster.#writers = hosts.map(
      (host) => new HostWriter(writerOf(kind), network, host, cluster.confirmed),
    );
    return cluster;
  }

  /** Waits until a row is confirmed and all hosts can take over. Returns the primary's host. */
  async untilReady(): Promise<string> {
    const deadline = performance.now() + patience;
    for (;;) {
      const primary = await this.#untilInSync();
      // After a switchover, hosts are in sync before they follow the new primary.
      const confirmers = this.#confirmersOf(primary);
      if (confirmers === '2') {
        await untilConfirmed(this.confirmed, performance.now(), patience);
        return primary;
      }
      if (performance.now() > deadline)
        throw new Error(`not all standbys follow ${primary}: ${confirmers}`);
      await sleep(100);
    }
  }

  /** Their number, or the error: a change of its role ends the connection. */
  #confirmersOf(primary: string): string {
    const condition = "user like 'koi-%' and state like '%has sent all%'";
    try {
      return this.files.sql(
        primary,
        `select count(*) from information_schema.processlist where ${condition}`,
      );
    } catch (error) {
      return String(error);
    }
  }

  /** The confirmed rows that no longer exist. */
  async lost(): Promise<readonly string[]> {
    const primary = await this.untilReady();
    return this.#lackedBy(primary, this.confirmed);
  }

  /** The same for each host, after time to execute them. */
  async lostAnywhere(): Promise<readonly string[]> {
    await this.untilReady();
    const confirmed = [...this.confirmed];
    const lost = () => hosts.flatMap((host) => this.#lackedBy(host, confirmed));
    const deadline = performance.now() + patience;
    while (lost().length > 0 && performance.now() < deadline) await sleep(500);
    return lost();
  }

  #lackedBy(host: string, confirmed: readonly Confirmation[]): readonly string[] {
    const there = new Set(this.files.sql(host, 'select text from shop.deed').split('\n'));
    return confirmed.map(({ row }) => row).filter((row) => !there.has(row));
  }

  async switchOver(_from: string, to: string): Promise<void> {
    await this.koi.admin.of(to).promoteRunner({ runner: to });
  }

  killHost(host: string): void {
    this.koi.host(host).kill();
  }

  startHost(host: string): void {
    this.koi.host(host).start();
  }

  killServer(host: string): void {
    signalProcess(this.files.serverOf(host), 'SIGKILL');
  }

  async close(): Promise<void> {
    for (const writer of this.#writers) writer.end();
    await this.koi.close();
    this.network.close();
    this.files.remove();
    for (const name of readdirSync('/run')) {
      if (name.startsWith(`koi-${this.koi.name}-`)) {
        rmSync(join('/run', name), { recursive: true, force: true });
      }
    }
  }

  async #untilInSync(): Promise<string> {
    const areInSync = stayInSync(hosts);
    const { master } = await this.koi.until('all hosts are in sync', (now) => {
      // A host that has just died is in the set for a moment.
      const areReady = hosts.every((host) => {
        const state = host === now.master ? RunnerState.MASTER : RunnerState.STANDBY;
        return now.runners.some(({ name, ...one }) => {
          return name === host && one.state === state && one.promoted === (host === now.master);
        });
      });
      return areInSync(now) && areReady;
    });
    return master;
  }
}
