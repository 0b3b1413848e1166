// The files of each host's Redis, in a directory of the test: Debian's own server is not touched.

import { spawnSync } from 'node:child_process';
import {
  appendFileSync,
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keepLogs } from '@koi/lib/base/kept-logs.fixture';
import { missingProgram } from '@koi/lib/base/needs.fixture';
import { missingNetwork, type TestNetwork } from '../../daemons/cluster/test-network.ts';
import type { Settings } from '../../programs/agents/trial-service.ts';

/** What this machine lacks for these tests. */
export const missing =
  missingProgram('/usr/bin/redis-server', 'redis-server') ??
  missingProgram('/usr/sbin/haproxy', 'haproxy') ??
  missingNetwork();

/** Shells, redis-cli and Redis's configuration read some of these characters differently. */
const PASSWORD = `it's "a" \\ $HOME secret`;

export class RedisFiles {
  readonly folder: string;
  readonly #user = idOf('-u');
  readonly #group = idOf('-g');

  constructor(hosts: readonly string[], password = PASSWORD) {
    // redis-cli uses this password in tests. koi's scripts do not get the variable.
    process.env['REDISCLI_AUTH'] = password;
    this.folder = mkdtempSync(join(tmpdir(), 'koi-redis-'));
    chmodSync(this.folder, 0o755);
    writeFileSync(join(this.folder, 'password'), `${password}\n`, { mode: 0o600 });
    for (const host of hosts) {
      const place = join(this.folder, host);
      mkdirSync(place);
      chownSync(place, this.#user, this.#group);
      // With its usual title the server would overwrite the environment by which tests find their processes.
      const lines = ['bind * -::*', `dir ${place}`, `logfile ${place}/log`, 'set-proc-title no'];
      // Copies start without waiting for a second replica.
      lines.push('appendonly yes', 'repl-diskless-sync-delay 0', '');
      writeFileSync(join(this.folder, `${host}.conf`), lines.join('\n'));
    }
  }

  /** The settings of a host's service, all of them. */
  settingsOf(host: string, changes: Settings = {}): Settings {
    return {
      'password-file': join(this.folder, 'password'),
      program: 'redis-server',
      port: '6379',
      'min-replicas-to-write': '0',
      'accept-loss': '',
      user: '',
      configuration: join(this.folder, `${host}.conf`),
      ...changes,
    };
  }

  /** Adds a line to a host's configuration. The last line for a setting counts. */
  configure(host: string, line: string): void {
    appendFileSync(join(this.folder, `${host}.conf`), `${line}\n`);
  }

  /** The text of its server's log. */
  logOf(host: string): string {
    return readFileSync(join(this.folder, host, 'log'), 'utf8');
  }

  /** Keeps a host's server from writing files, as if its disk were full. */
  lock(host: string): void {
    chmodSync(join(this.folder, host), 0o555);
  }

  /** The host has a new disk. */
  wipe(host: string): void {
    for (const name of ['appendonlydir', 'appendonly.aof', 'dump.rdb']) {
      rmSync(join(this.folder, host, name), { recursive: true, force: true });
    }
  }

  remove(): void {
    keepLogs(this.folder, ['**/log', '**/*.log']);
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** The answer of a host's server to a command; empty: it does not answer. */
export function ask(network: TestNetwork, host: string, ...command: readonly string[]): string {
  const [program = '', ...words] = [
    ...network.enter(host),
    'timeout',
    '5',
    'redis-cli',
    ...command,
  ];
  return spawnSync(program, words, { encoding: 'utf8' }).stdout.trim();
}

/** A value from the INFO of a host's server. */
export function infoOf(network: TestNetwork, host: string, name: string): string {
  return new RegExp(`^${name}:(.*)$`, 'm').exec(ask(network, host, 'info'))?.[1]?.trim() ?? '';
}

function idOf(flag: string): number {
  return Number(spawnSync('id', [flag, 'redis'], { encoding: 'utf8' }).stdout);
}
