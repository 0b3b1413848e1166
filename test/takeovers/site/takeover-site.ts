// A cluster for combinations: each host has disks of its own, and the application writes all the time.
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import { keepLogs, keepText } from '@koi/lib/base/kept-logs.fixture';
import type { Duration } from '@koi/lib/base/time';
import { builtPrograms } from '../../cluster/built-programs.ts';
import { DatabaseCluster, HOSTS } from '../../databases/database-cluster.ts';
import type { Layout } from '../plan/combination.ts';
import { JudgingClient } from './judging-client.ts';
import { MemoryDisks } from './memory-disks.ts';
import type { ServerAccess, Session } from './server-access.ts';
import { waitFor, within } from './wait-for.ts';

const leaderMax: Duration = 20_000;
const tidyMax: Duration = 10_000;
const commandMax: Duration = 60_000;

export class TakeoverSite extends DatabaseCluster {
  readonly access: ServerAccess;
  readonly disks: MemoryDisks;
  readonly #notes: string[] = [];
  #client: JudgingClient | undefined;

  constructor(access: ServerAccess, layout: Layout, disks = new MemoryDisks()) {
    super(access.database, {
      store: false,
      witnesses: layout === 'three' ? [] : ['c'],
      furnish(host, { files }) {
        const folder = join(files.folder, host);
        disks.add(folder);
        for (const name of access.furnish(folder)) disks.add(join(folder, name));
      },
      addServices(_host, services) {
        mkdirSync(koiDiskBeside(services));
        disks.add(koiDiskBeside(services));
      },
    });
    this.access = access;
    this.disks = disks;
  }

  get layout(): Layout {
    return this.members.length === 3 ? 'three' : 'witness';
  }

  get client(): JudgingClient {
    this.#client ??= new JudgingClient(this, this.access.driver);
    return this.#client;
  }

  /** Starts the cluster, creates the tables, and starts the application. */
  async prepare(): Promise<void> {
    const { master } = await this.start();
    this.servers.prepare?.(master);
    await this.access.prepare?.(this.pathOf(master));
    this.client.begin('0');
  }

  /** The leader's view. */
  async view(): Promise<Cluster> {
    const living = () => HOSTS.filter((host) => this.koi.host(host).runs('elector'));
    const view = await waitFor(leaderMax, () => this.koi.admin.cluster(living()));
    if (view === undefined) throw new Error('no elector leads');
    return view;
  }

  /** A path in the directory of a host's server. */
  pathOf(host: string, name = ''): string {
    return join(this.servers.files.folder, host, name);
  }

  koiDiskOf(host: string): string {
    return koiDiskBeside(this.koi.servicesOf(host));
  }

  /** The main process of a host's server. Undefined: none runs. */
  serverOf(host: string): number | undefined {
    const file = this.pathOf(host, this.access.idFile);
    const id = existsSync(file) ? Number.parseInt(readFileSync(file, 'utf8'), 10) : undefined;
    // The file outlasts a crash.
    return this.network.processesOf(host).find((one) => one === id);
  }

  connect(host: string): Promise<Session> {
    return this.access.connect(this.pathOf(host));
  }

  /** Runs statements in an administrator's session. Returns the answer to the last one. */
  async ask(host: string, ...statements: readonly string[]): Promise<string> {
    const session = await this.connect(host);
    try {
      let answer = '';
      for (const statement of statements) answer = await session.ask(statement);
      return answer;
    } finally {
      session.close();
    }
  }

  async tidy(master: string): Promise<void> {
    const { tidy } = this.access;
    if (tidy === undefined) return;
    const what = `a session on ${master}`;
    const session = await within(tidyMax, what, this.connect(master));
    await within(tidyMax, what, tidy(session)).finally(() => session.close());
  }

  /** Types a command of koi-admin on the first host. */
  async type(command: string): Promise<void> {
    const [, ...words] = command.split(' ');
    if (words[0] === 'stop') words.push('--wait');
    if (words.includes('--accept-loss')) words.push('--yes');
    const file = join(dirname(this.koi.servicesOf('a')), 'runner.yaml');
    const admin = [process.execPath, builtPrograms.admin, '--config', file, ...words];
    const [program = '', ...parameters] = [...this.network.enter('a'), ...admin];
    const typed = promisify(execFile)(program, parameters, { timeout: commandMax });
    this.note(`${command}: ${await typed.then(({ stdout }) => stdout, messageOf)}`);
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

  override async close(): Promise<void> {
    this.#client?.end();
    if (this.koi !== undefined) this.cutPower(...HOSTS);
    this.disks.removeAll();
    await super.close();
  }
}

/** The state directory of a host's elector. */
function koiDiskBeside(services: string): string {
  return join(dirname(services), 'elector');
}
