// Runs a single PostgreSQL with its default settings, without a manager or a standby, in a network of its own.
import { type ChildProcess, execFileSync } from 'node:child_process';
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '@koi/lib/base/until.fixture';
import { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { BIN } from '../../databases/postgresql/postgres-files.ts';
import { fillDatabase, measureSpeed, type Speed } from './pgbench-load.ts';

const AS_POSTGRES = ['--reuid=postgres', '--regid=postgres', '--clear-groups', '--pdeathsig=QUIT'];

const SETTINGS = `listen_addresses = '*'
unix_socket_directories = ''
log_min_messages = panic
`;

export class PlainServer {
  readonly #network: TestNetwork;
  readonly #data: string;
  #server: ChildProcess | undefined;

  private constructor(network: TestNetwork, parent: string) {
    this.#network = network;
    this.#data = mkdtempSync(join(parent, 'koi-bench-postgres-'));
  }

  /** Its data lie in `parent`, and have pgbench's tables at this scale. */
  static async start(parent: string, scale: number): Promise<PlainServer> {
    const server = new PlainServer(await TestNetwork.open(['server', 'client']), parent);
    try {
      await server.#start(scale);
    } catch (error) {
      await server.close();
      throw error;
    }
    return server;
  }

  measure(clients: number, seconds: number): Promise<Speed> {
    return measureSpeed(this.#network, 'server', clients, seconds);
  }

  checkpoint(): void {
    this.#network.run('client', `${BIN}/psql`, '-Xc', 'checkpoint', this.#source);
  }

  async close(): Promise<void> {
    const server = this.#server;
    try {
      server?.kill('SIGQUIT');
      await until(() => server === undefined || (server.exitCode ?? server.signalCode) !== null);
    } finally {
      this.#network.close();
      rmSync(this.#data, { recursive: true });
    }
  }

  get #source(): string {
    return `host=${this.#network.addressOf('server')} user=app dbname=postgres`;
  }

  async #start(scale: number): Promise<void> {
    const [network, data] = [this.#network, this.#data];
    execFileSync('chown', ['postgres:', data]);
    const initdb = [`${BIN}/initdb`, '--username=app', '--auth=trust', data];
    execFileSync('setpriv', [...AS_POSTGRES, ...initdb], { cwd: data });
    appendFileSync(join(data, 'postgresql.conf'), SETTINGS);
    appendFileSync(join(data, 'pg_hba.conf'), 'host all app samenet trust\n');
    const postgres = ['env', `--chdir=${data}`, `${BIN}/postgres`, '-D', data];
    this.#server = network.start('server', 'setpriv', ...AS_POSTGRES, ...postgres);
    const ask = `${BIN}/pg_isready -qd "$0" && echo ready || :`;
    await until(() => network.run('client', 'sh', '-c', ask, this.#source) !== '', {
      what: 'PostgreSQL answers',
      every: 200,
    });
    await fillDatabase(network, 'server', scale);
  }
}
