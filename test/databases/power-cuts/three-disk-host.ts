// A host with PostgreSQL on three disks, so that no sync of one hides a missing sync of another. koi-setup takes the
// steps of a major upgrade here, and the test plays the agent that starts and stops the server.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { keepLogs } from '@koi/lib/base/kept-logs.fixture';
import {
  numberAndStageOf,
  Upgrade,
  type UpgradeRequest,
  type UpgradeStep,
} from '@koi/lib/services/major-upgrade';
import { parseMessage } from '@koi/lib/terminal/json-message';
import { textOf } from '../../../services/agent/src/io/owned-files.ts';
import {
  pidFileOf,
  postmasterOf,
} from '../../../services/agent/src/postgresql/server/postmaster.ts';
import { type Edit, editorOf } from '../../sim/mutants/mutant.ts';
import { NEWEST_POSTGRESQL } from '../../suite/lanes.ts';
import { asPostgres } from '../postgresql/postgres-files.ts';
import { runSql } from '../postgresql/run-sql.ts';
import { installEdited } from './edited-koi.ts';
import { contentsOf } from './file-contents.ts';
import { LoopDisk } from './loop-disk.ts';

/** .ci/install installs both. */
export const OLD_PROGRAMS = '/var/cache/koi-test/postgresql-17/bin';
export const NEXT_PROGRAMS = NEWEST_POSTGRESQL;

const DISKS = ['etc', 'data', 'wal'] as const;
export type DiskName = (typeof DISKS)[number];

/** The old server syncs of these what it needs. Its control file and PG_VERSION show what koi has done there. */
const OF_THE_OLD_SERVER = /^(17\/main\/(?!global\/pg_control|PG_VERSION)|main\/(?!koi\.))/;

/** Each host stores its upgrade on its own disk, and not in the machine's /etc/koi. */
const OWN_UPGRADE_FILE = editorOf('lib/src/services/major-upgrade.ts')(
  "'/etc/koi/postgresql-upgrade.json'",
  "process.env['UPGRADE_FILE']",
);

/** Resolves with the path of koi-setup. */
export async function installSetup(folder: string, edits: readonly Edit[]): Promise<string> {
  await installEdited(folder, ['agent', 'setup'], [OWN_UPGRADE_FILE, ...edits]);
  return join(folder, 'services/setup/bin/koi-setup');
}

export class ThreeDiskHost {
  readonly name: string;
  /** The directory of the server's socket and log. */
  readonly sockets: string;
  /** Where the agent remembers something until the host boots. */
  readonly record: string;
  readonly #folder: string;
  readonly #disks: readonly LoopDisk[];
  /** The programs and the data of the server that runs. */
  #running: { readonly bin: string; readonly data: string } | undefined;

  constructor(cluster: string, name: string) {
    this.name = name;
    this.#folder = join(cluster, name);
    this.sockets = this.#at('sockets');
    const clusterName = basename(cluster).toLowerCase();
    this.record = `/run/koi-${clusterName}-${name}-db`;
    this.#disks = DISKS.map((disk) => new LoopDisk(this.#at(disk)));
    const own = ['sockets', 'data', 'data/17', 'wal', 'etc/postgresql'].map((one) => this.#at(one));
    execFileSync('install', ['-d', '-o', 'postgres', this.record, ...own]);
    mkdirSync(this.#at('etc/services/db'), { recursive: true });
    const config = {
      cluster: clusterName,
      name,
      electors: [{ name, address: '127.0.0.1:42011' }],
      runner: { servicesDirectory: this.#at('etc/services') },
    };
    writeFileSync(this.#at('etc/koi.yaml'), JSON.stringify(config));
    this.#writeService();
    this.#writeConfiguration();
  }

  /** Makes the old version's data: empty ones, or those of a standby of `primary`. */
  create(primary?: ThreeDiskHost): void {
    const [data, wal] = [this.#at('data/17/main'), this.#at('wal/main')];
    const [program, ...words] =
      primary === undefined
        ? ['initdb', '--data-checksums', '--wal-segsize=1']
        : ['pg_basebackup', '--write-recovery-conf', '--checkpoint=fast', '-h', primary.sockets];
    asPostgres(`${OLD_PROGRAMS}/${program}`, '--no-sync', '-D', data, '--waldir', wal, ...words);
    for (const name of ['postgresql', 'pg_hba', 'pg_ident'])
      rmSync(join(data, `${name}.conf`), { force: true });
    writeFileSync(`${data}.koi`, 'good\n');
    for (const disk of this.#disks) disk.settle();
  }

  /** Starts the server that the host's service names now. */
  start(): void {
    const service = readFileSync(this.#at('etc/services/db/koi-service.yaml'), 'utf8');
    const setting = (name: string) => new RegExp(`^${name}: (.*)$`, 'm').exec(service)?.[1] ?? '';
    const [bin, data] = [setting('programs'), setting('data')];
    this.#running = { bin, data };
    // A cut brings this file back, and another process may have that number by now.
    rmSync(pidFileOf(data), { force: true });
    const file = `--config_file=${setting('configuration')}/postgresql.conf`;
    asPostgres(`${bin}/pg_ctl`, 'start', '-D', data, '-l', join(this.sockets, 'log'), '-o', file);
  }

  stop(mode: 'fast' | 'immediate'): void {
    if (this.#running === undefined) return;
    const { bin, data } = this.#running;
    this.#running = undefined;
    if (postmasterOf(data) !== undefined)
      asPostgres(`${bin}/pg_ctl`, 'stop', '-D', data, '-m', mode);
  }

  sql(statement: string): string {
    return runSql(this.sockets, statement);
  }

  /** Returns the output of `koi-setup upgrade-step`. Throws if that fails. */
  request(setup: string, request: UpgradeRequest, input?: Buffer): Buffer {
    const own = { KOI_CONFIG: this.#at('etc/koi.yaml'), UPGRADE_FILE: this.#upgradeFile };
    return execFileSync(setup, ['upgrade-step', JSON.stringify(request)], {
      env: { PATH: process.env['PATH'], ...own },
      input: input ?? '',
      stdio: 'pipe',
      maxBuffer: 2 ** 28,
      timeout: 240_000,
    });
  }

  take(setup: string, step: UpgradeStep, upgrade: Upgrade, input?: Buffer): Buffer {
    const text = textOf(this.#upgradeFile);
    const stored = text === undefined ? undefined : parseMessage(Upgrade, text, 'the file');
    return this.request(setup, { step, upgrade, expected: numberAndStageOf(stored) }, input);
  }

  commitJournals(): void {
    for (const disk of this.#disks) disk.commitJournal();
  }

  /** Cuts the power, and returns the disks that have lost something. */
  cutAndRestart(): readonly DiskName[] {
    this.stop('immediate');
    const contents = (disk: DiskName) =>
      new Map([...contentsOf(this.#at(disk))].filter(([path]) => !OF_THE_OLD_SERVER.test(path)));
    const before = DISKS.map(contents);
    for (const disk of this.#disks) disk.cutAndRestart();
    return DISKS.filter((disk, place) => !isDeepStrictEqual(contents(disk), before[place]));
  }

  /** Cuts the power. Returns a function that takes the host back to the moment after that. */
  cutAndSave(): () => void {
    this.stop('immediate');
    for (const disk of this.#disks) disk.cutPower();
    const saved = this.#disks.map((disk) => disk.save());
    for (const disk of this.#disks) disk.powerOn();
    return () => {
      this.stop('immediate');
      for (const restore of saved) restore();
    };
  }

  remove(): void {
    this.stop('immediate');
    keepLogs(this.#folder, ['sockets/log', '**/*.log']);
    for (const disk of this.#disks) disk.remove();
    rmSync(this.record, { recursive: true });
  }

  get #upgradeFile(): string {
    return this.#at('etc/postgresql-upgrade.json');
  }

  #at(path: string): string {
    return join(this.#folder, path);
  }

  #writeService(): void {
    const settings = {
      agent: 'postgresql',
      'first-host': 'a',
      passfile: this.#at('etc/passfile'),
      cluster: '17/main',
      programs: OLD_PROGRAMS,
      data: this.#at('data/17/main'),
      configuration: this.#at('etc/postgresql/17/main'),
      sockets: this.sockets,
    };
    const file = this.#at('etc/services/db/koi-service.yaml');
    const lines = Object.entries(settings).map(([name, value]) => `${name}: ${value}\n`);
    writeFileSync(file, lines.join(''), { mode: 0o640 });
    // A new version of the file must keep this group.
    execFileSync('chgrp', ['postgres', file]);
  }

  #writeConfiguration(): void {
    const directory = this.#at('etc/postgresql/17/main');
    const files = {
      'postgresql.conf': `listen_addresses = ''
unix_socket_directories = '${this.sockets}'
hba_file = '${directory}/pg_hba.conf'
shared_buffers = 16MB
`,
      'pg_hba.conf': 'local all all peer\nlocal replication all peer\n',
      'pg_ident.conf': '# No names are mapped.\n',
    };
    mkdirSync(directory, { recursive: true });
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
    execFileSync('chown', ['-R', 'postgres:', this.#at('etc/postgresql')]);
  }
}
