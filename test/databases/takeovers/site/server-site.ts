// A cluster with sessions on its servers, and with a log of the run. The combinations and the week build on it.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { keepLogs, keepText } from '@koi/lib/base/kept-logs.fixture';
import type { Duration } from '@koi/lib/base/time';
import { DatabaseCluster, type DatabaseOptions, HOSTS } from '../../common/database-cluster.ts';
import type { ServerAccess, Session } from './server-access.ts';
import { waitFor } from './wait-for.ts';

const LEADER_MAX: Duration = 20_000;

export class ServerSite extends DatabaseCluster {
  readonly access: ServerAccess;
  readonly #notes: string[] = [];

  constructor(access: ServerAccess, options: DatabaseOptions) {
    super(access.database, options);
    this.access = access;
  }

  /** The leader's view. */
  async view(): Promise<Cluster> {
    const living = () => HOSTS.filter((host) => this.koi.host(host).runs('elector'));
    const view = await waitFor(LEADER_MAX, () => this.koi.admin.cluster(living()));
    if (view === undefined) throw new Error('no elector leads');
    return view;
  }

  /** A path in the directory of a host's server. */
  pathOf(host: string, name = ''): string {
    return join(this.servers.files.folder, host, name);
  }

  /** The main process of a host's server. Undefined: none runs. */
  serverOf(host: string): number | undefined {
    const file = this.pathOf(host, this.access.idFile);
    const id = existsSync(file) ? Number.parseInt(readFileSync(file, 'utf8'), 10) : undefined;
    // The file outlasts a crash.
    return this.network.processesOf(host).find((one) => one === id);
  }

  connect(host: string, user?: string): Promise<Session> {
    return this.access.connect(this.pathOf(host), user);
  }

  /** Runs statements in an administrator's session. Returns the answer to the last one. */
  ask(host: string, ...statements: readonly string[]): Promise<string> {
    return this.askAs(undefined, host, ...statements);
  }

  async askAs(
    user: string | undefined,
    host: string,
    ...statements: readonly string[]
  ): Promise<string> {
    const session = await this.connect(host, user);
    try {
      let answer = '';
      for (const statement of statements) answer = await session.ask(statement);
      return answer;
    } finally {
      session.close();
    }
  }

  /** Adds a line to the run's own log. */
  note(text: string): void {
    this.#notes.push(`${new Date().toISOString()} ${text}\n`);
  }

  /** Keeps the logs of the run, the daemons and the servers, while their disks are still there. */
  keepLogs(): void {
    keepText('run.log', this.#notes.join(''));
    if (this.koi === undefined) return;
    keepLogs(join(this.koi.servicesOf('a'), '../..'));
    keepLogs(this.servers.files.folder, ['*/{log,log.err,*.log}', '**/{error,backup}.log']);
  }
}
