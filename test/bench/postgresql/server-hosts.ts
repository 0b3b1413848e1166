// Runs three hosts with a PostgreSQL server each, under a manager installed from Debian's packages. The parts that
// all such managers share are here.
import { spawnSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import { signalProcess } from '../../daemons/cluster/host-processes.ts';
import type { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { BIN } from '../../databases/postgresql/postgres-files.ts';
import { type ManagedPostgres, SERVER_HOSTS } from './managed-postgres.ts';
import { OwnHost } from './own-host.ts';

/**
 * Settings for every server in addition to those of its manager. Shared memory of this type disappears with its host.
 */
export const PARAMETERS = {
  shared_buffers: '128MB',
  // With less, an old primary may lack the WAL for a rewind.
  wal_keep_size: '1GB',
  dynamic_shared_memory_type: 'sysv',
} as const;

/** Long enough for three copies of a database at the start, or for one after a failover. */
const PATIENCE: Duration = 240_000;
const LOOK_EVERY: Duration = 500;
/** Long enough for a checkpoint. */
const STATEMENT_MAX: Duration = 60_000;
const logLines = 15;

/** The parts that differ between managers. */
export interface HostManager {
  /** Additional hosts without a server that the manager needs. */
  readonly moreHosts: readonly string[];
  /** Matches the command lines of the manager's own daemons, without the server. */
  readonly daemons: RegExp;
  /** Shell commands that the host runs at boot. */
  boot(host: string, folder: string): string;
  /** Whether the manager reports that this host is primary and that the others can take over. */
  agrees(primary: string): Promise<boolean>;
  switchOver(from: string, to: string): Promise<void>;
}

export class ServerHosts implements ManagedPostgres {
  readonly #folder: string;
  readonly #manager: HostManager;
  readonly #hosts = new Map<string, OwnHost>();

  private constructor(network: TestNetwork, folder: string, manager: HostManager) {
    this.#folder = folder;
    this.#manager = manager;
    for (const host of [...SERVER_HOSTS, ...manager.moreHosts]) {
      const own = join(folder, host);
      const places = { sockets: join(own, 'sockets'), log: join(own, 'log') };
      const enter = network.enter(host);
      this.#hosts.set(host, new OwnHost({ enter, boot: manager.boot(host, own), ...places }));
    }
  }

  /**
   * Creates and starts all hosts. `prepare` receives the folder that contains a folder for each member of the
   * network.
   */
  static async open(
    network: TestNetwork,
    prepare: (folder: string) => HostManager,
  ): Promise<ServerHosts> {
    const folder = makeFolder();
    let hosts: ServerHosts | undefined;
    try {
      hosts = new ServerHosts(network, folder, prepare(folder));
      for (const host of hosts.#hosts.values()) host.start();
      hosts.sql(await hosts.untilReady(), 'create role app login');
      return hosts;
    } catch (error) {
      await hosts?.close();
      rmSync(folder, { recursive: true, force: true });
      throw error;
    }
  }

  async untilReady(): Promise<string> {
    let obstacle: unknown;
    const look = async () => {
      try {
        const primary = this.#primaryInStep();
        if (primary !== undefined && (await this.#manager.agrees(primary))) return primary;
        obstacle = `${primary ?? 'nobody'} is primary with two in step`;
      } catch (error) {
        // One server does not answer yet.
        obstacle = error;
      }
      return undefined;
    };
    const logs = () => [...this.#hosts.keys()].map((host) => `--- ${host}\n${this.#tail(host)}`);
    const explain = () => [obstacle, ...logs()].join('\n');
    return await until(look, { what: 'all follow', limit: PATIENCE, every: LOOK_EVERY, explain });
  }

  sql(host: string, statement: string): string {
    return askServer(join(this.#folder, host), statement);
  }

  switchOver(from: string, to: string): Promise<void> {
    return this.#manager.switchOver(from, to);
  }

  killHost(host: string): void {
    this.#host(host).kill();
  }

  startHost(host: string): void {
    this.#host(host).start();
  }

  killServer(host: string): void {
    const file = join(this.#folder, host, 'data/postmaster.pid');
    signalProcess(this.#host(host).processOf(file), 'SIGKILL');
  }

  stopManager(host: string): void {
    const ids = this.#host(host).processesLike(this.#manager.daemons);
    if (ids.length === 0) throw new Error(`no manager runs on ${host}`);
    for (const id of ids) signalProcess(id, 'SIGSTOP');
  }

  async stopInOrder(host: string): Promise<void> {
    const daemons = () => this.#host(host).processesLike(this.#manager.daemons);
    for (const id of daemons()) signalProcess(id, 'SIGTERM');
    await until(() => daemons().length === 0, { what: `${host} has stopped`, limit: PATIENCE });
  }

  async close(): Promise<void> {
    for (const host of this.#hosts.values()) host.kill();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #host(name: string): OwnHost {
    const host = this.#hosts.get(name);
    if (host === undefined) throw new Error(`there is no server on ${name}`);
    return host;
  }

  /** The primary, if it is the only one and both standbys have everything that it had a moment ago. */
  #primaryInStep(): string | undefined {
    const primaries = SERVER_HOSTS.filter((host) => {
      return this.sql(host, 'select pg_is_in_recovery()') === 'f';
    });
    const [primary] = primaries;
    if (primary === undefined || primaries.length > 1) return undefined;
    const position = this.sql(primary, 'select pg_current_wal_flush_lsn()');
    const inStep = `state = 'streaming' and flush_lsn >= '${position}'`;
    const count = this.sql(primary, `select count(*) from pg_stat_replication where ${inStep}`);
    return Number(count) === SERVER_HOSTS.length - 1 ? primary : undefined;
  }

  #tail(host: string): string {
    const text = readFileSync(join(this.#folder, host, 'log'), 'utf8');
    return text.trimEnd().split('\n').slice(-logLines).join('\n');
  }
}

/** Runs a statement as superuser on the server whose host has this folder. */
export function askServer(folder: string, statement: string, database = 'postgres'): string {
  const psql = [`${BIN}/psql`, '-XAtq', '-h', join(folder, 'sockets'), '-c', statement, database];
  const words = ['-u', 'postgres', '--', ...psql];
  const options = { cwd: '/', encoding: 'utf8', timeout: STATEMENT_MAX } as const;
  const { error, status, stderr, stdout } = spawnSync('runuser', words, options);
  if (error !== undefined) throw error;
  if (status !== 0) throw new Error(`"${statement}" failed: ${stderr.trim()}`);
  return stdout.trim();
}

/** Creates a folder for each host, owned by postgres. The manager can use the client's folder. */
function makeFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'koi-bench-postgres-'));
  chmodSync(folder, 0o755);
  const [user = 0, group = 0] = ['-u', '-g'].map((flag) => {
    return Number(spawnSync('id', [flag, 'postgres'], { encoding: 'utf8' }).stdout);
  });
  for (const host of [...SERVER_HOSTS, 'client']) {
    for (const name of ['', 'sockets']) {
      mkdirSync(join(folder, host, name), { recursive: true });
      chownSync(join(folder, host, name), user, group);
    }
  }
  return folder;
}
