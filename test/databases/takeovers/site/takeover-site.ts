// A cluster for combinations: each host has disks of its own, and the application writes all the time.
import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { builtPrograms } from '../../../daemons/cluster/built-programs.ts';
import { HOSTS } from '../../common/database-cluster.ts';
import type { Layout } from '../plan/combination.ts';
import { JudgingClient } from './judging-client.ts';
import { MemoryDisks } from './memory-disks.ts';
import type { ServerAccess } from './server-access.ts';
import { ServerSite } from './server-site.ts';
import { within } from './wait-for.ts';

const TIDY_MAX: Duration = 10_000;
const COMMAND_MAX: Duration = 60_000;

export class TakeoverSite extends ServerSite {
  readonly disks: MemoryDisks;
  #client: JudgingClient | undefined;

  constructor(access: ServerAccess, layout: Layout, disks = new MemoryDisks()) {
    super(access, {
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

  koiDiskOf(host: string): string {
    return koiDiskBeside(this.koi.servicesOf(host));
  }

  async tidy(master: string): Promise<void> {
    const { tidy } = this.access;
    if (tidy === undefined) return;
    const what = `a session on ${master}`;
    const session = await within(TIDY_MAX, what, this.connect(master));
    await within(TIDY_MAX, what, tidy(session)).finally(() => session.close());
  }

  /** Types a command of koi-admin on the first host. */
  async type(command: string): Promise<void> {
    const [, ...words] = command.split(' ');
    if (words[0] === 'stop') words.push('--wait');
    if (words.includes('--accept-loss')) words.push('--yes');
    const file = join(dirname(this.koi.servicesOf('a')), 'runner.yaml');
    const admin = [process.execPath, builtPrograms.admin, '--config', file, ...words];
    const [program = '', ...parameters] = [...this.network.enter('a'), ...admin];
    const typed = promisify(execFile)(program, parameters, { timeout: COMMAND_MAX });
    this.note(`${command}: ${await typed.then(({ stdout }) => stdout, messageOf)}`);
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
