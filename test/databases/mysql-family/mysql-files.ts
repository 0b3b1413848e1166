// The files of the hosts' servers, in a directory of the test: Debian's own server is not touched.
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keepLogs } from '@koi/lib/base/kept-logs.fixture';
import type { Settings } from '../../programs/agents/trial-service.ts';
import type { ServerKind } from './server-kind.ts';

/** SQL, shells and configuration files read some of these characters differently. */
export const PASSWORD = `it's "a" \\ $HOME # secret`;

/** As on Debian, the server listens only on loopback. The rest makes it small. */
const CONFIGURATION = `bind-address = 127.0.0.1
character-set-server = utf8mb4
innodb_buffer_pool_size = 24M
performance_schema = OFF
`;

export class MysqlFiles {
  readonly folder = mkdtempSync(join(tmpdir(), 'koi-sql-'));
  readonly kind: ServerKind;

  /** Each host has a server as Debian installs it, which has never run. */
  constructor(kind: ServerKind, hosts: readonly string[]) {
    this.kind = kind;
    chmodSync(this.folder, 0o755);
    writeFileSync(join(this.folder, 'password'), `${PASSWORD}\n`, { mode: 0o600 });
    for (const host of hosts) {
      mkdirSync(join(this.folder, host));
      run('chown', 'mysql:mysql', join(this.folder, host));
      const places = { datadir: this.#place(host, 'data'), socket: this.#place(host, 'socket') };
      const lines = Object.entries({
        ...places,
        log_error: this.logOf(host),
        pid_file: this.#place(host, 'pid'),
        // A server that starts deletes the temporary tables there, also those of other servers.
        tmpdir: join(this.folder, host),
      });
      const text = lines.map(([name, value]) => `${name} = ${value}\n`).join('');
      writeFileSync(
        this.#place(host, 'my.cnf'),
        `[mysqld]\n${text}${CONFIGURATION}${kind.configuration}`,
      );
      this.install(host);
    }
  }

  /** The settings of a host's service. */
  settingsOf(host: string, changes: Settings = {}): Settings {
    return {
      'first-host': 'a',
      'password-file': join(this.folder, 'password'),
      port: '3306',
      synchronous: 'available',
      configuration: this.#place(host, 'my.cnf'),
      ...this.kind.settings,
      ...changes,
    };
  }

  /** Gives a host the empty database of a new installation. It is created once for all tests of this process. */
  install(host: string): void {
    const template = join(tmpdir(), `koi-${this.kind.agent}-template-${process.pid}`);
    if (!existsSync(template)) {
      // In /tmp, the installation of another test would delete its temporary tables.
      const places = [`--datadir=${template}`, `--tmpdir=${join(this.folder, host)}`];
      run(...this.kind.initialize, '--user=mysql', ...places);
      // Each MySQL server needs an identity of its own.
      rmSync(join(template, 'auto.cnf'), { force: true });
      process.once('exit', () => rmSync(template, { recursive: true, force: true }));
    }
    this.wipe(host);
    run('cp', '-a', template, this.#place(host, 'data'));
  }

  /** The host has a new disk. */
  wipe(host: string): void {
    rmSync(this.#place(host, 'data'), { recursive: true, force: true });
  }

  /** The command that runs a statement as root on a host's server. */
  clientOf(host: string, statement: string): readonly string[] {
    return ['timeout', '30', ...this.sessionOf(host), '-e', statement];
  }

  /** The command of a client that reads its statements from its input. */
  sessionOf(host: string): readonly string[] {
    const options = ['--no-defaults', '--user=root', `--socket=${this.#place(host, 'socket')}`];
    return [this.kind.client, ...options, '--binary-mode', '-NB'];
  }

  /** Runs it; throws if it fails. */
  sql(host: string, statement: string): string {
    const [command = '', ...words] = this.clientOf(host, statement);
    return run(command, ...words).trim();
  }

  logOf(host: string): string {
    return this.#place(host, 'log.err');
  }

  /** The process of a host's server. */
  serverOf(host: string): number {
    return Number(readFileSync(this.#place(host, 'pid'), 'utf8'));
  }

  remove(): void {
    // In a data directory, other files that end in .log are binary.
    keepLogs(this.folder, ['**/*.err', '**/{error,backup}.log', '*.log', '*/*.log']);
    // A killed server may still be ending.
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 20 });
  }

  #place(host: string, name: string): string {
    return join(this.folder, host, name);
  }
}

function run(command: string, ...words: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync(command, words, {
    encoding: 'utf8',
    cwd: '/',
    maxBuffer: 2 ** 28,
  });
  if (status !== 0) throw new Error(`${command} ${words.at(-1)}: ${stderr || stdout}`);
  return stdout;
}
