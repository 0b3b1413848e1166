// The files of the hosts' servers, in a directory of the test: Debian's own server is not touched.
import { execFileSync, spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keepLogs } from '@koi/lib/base/kept-logs.fixture';
import type { Settings } from '../../programs/agents/trial-service.ts';

const INSTALLED = '/usr/lib/postgresql';

/** A directory of programs that the tests use instead of Debian's newest installed version. */
export const PROGRAMS = process.env['KOI_TEST_POSTGRESQL'] ?? '';

export const BIN = PROGRAMS === '' ? `${INSTALLED}/${newestVersion()}/bin` : PROGRAMS;
export const VERSION = versionOf(BIN);

/** Small, so that many servers fit into one machine. */
const CONFIGURATION = `shared_buffers = 16MB
max_connections = 40
log_line_prefix = '%m [%p] '
`;

/** Clients need no password; the servers do. */
const RULES = `local all all peer
host all app all trust
`;

export class PostgresFiles {
  readonly folder: string;
  readonly user = idOf('-u');
  readonly #group = idOf('-g');

  constructor(hosts: readonly string[]) {
    this.folder = mkdtempSync(join(tmpdir(), 'koi-postgres-'));
    chmodSync(this.folder, 0o755);
    this.write(this.passfile, "*:*:*:koi:it's a \\: secret\n", 0o600);
    for (const host of hosts) {
      for (const name of ['', 'configuration', 'sockets']) this.#directory(join(host, name));
      this.write(join(this.folder, host, 'configuration/postgresql.conf'), CONFIGURATION);
      this.write(join(this.folder, host, 'configuration/pg_hba.conf'), RULES);
    }
  }

  get passfile(): string {
    return join(this.folder, 'passfile');
  }

  logOf(host: string): string {
    return join(this.folder, host, 'log');
  }

  /** The settings of a host's service. */
  settingsOf(host: string, changes: Settings = {}): Settings {
    const place = (name: string): string => join(this.folder, host, name);
    return {
      'first-host': 'a',
      passfile: this.passfile,
      port: '5432',
      cluster: `${VERSION}/main`,
      programs: PROGRAMS,
      synchronous: 'available',
      'accept-loss': '',
      tls: 'prefer',
      'tls-ca': '',
      data: place('data'),
      configuration: place('configuration'),
      sockets: place('sockets'),
      log: this.logOf(host),
      ...changes,
    };
  }

  /** Writes a file that belongs to postgres. */
  write(file: string, text: string, mode = 0o640): void {
    writeFileSync(file, text);
    chmodSync(file, mode);
    chownSync(file, this.user, this.#group);
  }

  /** Gives a host an empty database, as Debian does. It is created once for all tests of this process. */
  copyTemplate(host: string): void {
    if (!existsSync(template)) {
      asPostgres(`${BIN}/initdb`, '-N', '-k', '-A', 'peer', template);
      process.once('exit', () => rmSync(template, { recursive: true, force: true }));
    }
    asPostgres('cp', '-a', template, join(this.folder, host, 'data'));
  }

  /** Replaces the running server's program, as an upgrade of the package does. The host needs mounts of its own. */
  replaceProgram(host: string): void {
    const copy = join(this.folder, host, 'postgres');
    const server = Number.parseInt(
      readFileSync(join(this.folder, host, 'data/postmaster.pid'), 'utf8'),
      10,
    );
    copyFileSync(`${BIN}/postgres`, copy);
    execFileSync('nsenter', [
      `--mount=/proc/${server}/ns/mnt`,
      '--',
      'mount',
      '--bind',
      copy,
      `${BIN}/postgres`,
    ]);
  }

  remove(): void {
    keepLogs(this.folder, ['**/log', '**/*.log']);
    // A killed server may still be ending.
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 20 });
  }

  #directory(name: string): void {
    const directory = join(this.folder, name);
    mkdirSync(directory, { recursive: true });
    chownSync(directory, this.user, this.#group);
  }
}

const template = join(tmpdir(), `koi-postgres-template-${process.pid}`);

/** Runs a command as postgres; throws if it fails. */
export function asPostgres(...words: readonly string[]): string {
  const options = { encoding: 'utf8', cwd: '/', timeout: 60_000 } as const;
  const { status, stdout, stderr } = spawnSync(
    'runuser',
    ['-u', 'postgres', '--', ...words],
    options,
  );
  if (status !== 0) throw new Error(`${words.join(' ')}: ${stderr}`);
  return stdout;
}

function newestVersion(): string {
  const names = existsSync(INSTALLED) ? readdirSync(INSTALLED) : [];
  const versions = names.filter((name) => existsSync(join(INSTALLED, name, 'bin/postgres')));
  const newest = versions.map(Number).toSorted((one, other) => one - other);
  if (newest.length === 0) throw new Error('these tests need PostgreSQL: apt install postgresql');
  return String(newest.at(-1));
}

function versionOf(programs: string): string {
  const { stdout } = spawnSync(join(programs, 'postgres'), ['--version'], { encoding: 'utf8' });
  const [, version] = /\(PostgreSQL\) (\d+)/.exec(stdout ?? '') ?? [];
  if (version !== undefined) return version;
  throw new Error(
    `there is no PostgreSQL in ${programs}: set KOI_TEST_POSTGRESQL to the directory of its programs`,
  );
}

function idOf(flag: string): number {
  return Number(spawnSync('id', [flag, 'postgres'], { encoding: 'utf8' }).stdout);
}
