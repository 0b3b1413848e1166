// A real BIND or Knot on a test network, with the configuration of the guide.

import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keepLogs } from '@koi/lib/base/kept-logs.fixture';
import { type Missing, missingProgram } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import { missingNetwork, type TestNetwork } from '../../daemons/cluster/test-network.ts';
import { MarkedPage } from '../../static/man/marked-page.ts';

export const PRODUCTS = ['bind', 'knot'] as const;
export type Product = (typeof PRODUCTS)[number];

export const NAME = 'db.example.com';
export const MARKER = `_koi.${NAME}`;
export const GUIDE = new MarkedPage('guides/dns.md');

/** The member of the network on which the servers run. */
export const SERVER_HOST = 'ns';

const ZONE = '$TTL 300\n@ SOA ns admin 1 1h 1h 1w 60\n@ NS ns\nns A 192.0.2.53\n';

export function missingNameServers(): Missing {
  return (
    missingNetwork() ??
    missingProgram('nsupdate', 'bind9-dnsutils') ??
    missingProgram('/usr/sbin/named', 'bind9') ??
    missingProgram('/usr/sbin/knotd', 'knot')
  );
}

/** Waits until `look` returns a text that fits. The error has the last one. */
export async function untilText(look: () => string, wanted: RegExp | string): Promise<string> {
  let text = '';
  const fits = () => {
    text = look();
    return typeof wanted === 'string' ? text === wanted : wanted.test(text);
  };
  await until(fits, { what: `the text is ${wanted}`, every: 100, explain: () => text });
  return text;
}

export interface ServerOptions {
  /** Lines that the zone has at first. */
  readonly records?: string;
  /** Changes the guide's configuration. */
  readonly edit?: (configuration: string) => string;
  /** A command before the server's own. */
  readonly prefix?: readonly string[];
}

let lastPort = 5_300;

export class NameServer {
  readonly #network: TestNetwork;
  readonly #product: Product;
  readonly #prefix: readonly string[];
  readonly #folder = mkdtempSync(join(tmpdir(), 'koi-dns-'));
  readonly #port = ++lastPort;
  readonly secret = randomBytes(32).toString('base64');
  readonly keyFile: string;
  #process: ChildProcess | undefined;

  constructor(network: TestNetwork, product: Product, options: ServerOptions = {}) {
    const { records = '', edit = (text) => text, prefix = [] } = options;
    this.#network = network;
    this.#product = product;
    this.#prefix = prefix;
    this.keyFile = this.write('koi.key', GUIDE.block('key').replace('SECRET', this.secret));
    this.write('example.com.zone', `${ZONE}${records}\n`);
    const guide = edit(product === 'bind' ? GUIDE.block('bind') : GUIDE.block('knot'))
      .replace('SECRET', this.secret)
      .replaceAll(/\/(etc|var\/lib)\/(bind|knot)/g, this.#folder);
    this.write('server.conf', `${this.#surroundings()}\n${guide}`);
  }

  /** The settings of a service for this server. */
  get settings() {
    const server = this.#network.addressOf(SERVER_HOST);
    return { name: NAME, server, port: `${this.#port}`, 'key-file': this.keyFile };
  }

  get log(): string {
    return readFileSync(join(this.#folder, 'log'), 'utf8');
  }

  /** Writes a file that only root can read. Returns its path. */
  write(name: string, text: string, mode = 0o600): string {
    const file = join(this.#folder, name);
    writeFileSync(file, text, { mode });
    return file;
  }

  async start(): Promise<void> {
    const program =
      this.#product === 'bind' ? ['/usr/sbin/named', '-g', '-n1'] : ['/usr/sbin/knotd'];
    const words = [...this.#prefix, ...program, '-c', join(this.#folder, 'server.conf')];
    const [command = '', ...parameters] = [...this.#network.enter(SERVER_HOST), ...words];
    const log = openSync(join(this.#folder, 'log'), 'a');
    this.#process = spawn(command, parameters, { stdio: ['ignore', log, log], detached: true });
    closeSync(log);
    await untilText(() => {
      try {
        return `${this.ask('example.com', 'SOA')}\n${this.log}`;
      } catch {
        return this.log;
      }
    }, /^ns\.example\.com\. /);
  }

  signal(signal: NodeJS.Signals): void {
    const { pid } = this.#process ?? {};
    if (pid !== undefined) process.kill(-pid, signal);
  }

  async stop(): Promise<void> {
    const running = this.#process;
    if (running !== undefined && running.exitCode === null && running.signalCode === null) {
      this.signal('SIGKILL');
      await once(running, 'exit');
    }
    this.#process = undefined;
  }

  async remove(): Promise<void> {
    await this.stop();
    keepLogs(this.#folder, ['log']);
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** The answers to questions for dig, sorted, with spaces between them. */
  ask(...words: readonly string[]): string {
    const place = [`@${this.settings.server}`, '-p', this.settings.port];
    const dig = ['dig', '-r', '+short', '+tcp', '+tries=1', ...place, ...words];
    const lines = this.#network.run(SERVER_HOST, ...dig).split('\n');
    return lines.filter(Boolean).toSorted().join(' ');
  }

  addresses(): string {
    return this.ask(NAME, 'A', NAME, 'AAAA');
  }

  /** Changes the zone, as an administrator would. */
  update(...lines: readonly string[]): void {
    const { server, port } = this.settings;
    const commands = [`server ${server} ${port}`, 'zone example.com', ...lines, 'send', ''];
    const file = this.write('update', commands.join('\n'));
    this.#network.run(SERVER_HOST, 'nsupdate', '-v', '-k', this.keyFile, file);
  }

  /** What the distribution's configuration would have. */
  #surroundings(): string {
    const [folder, port] = [this.#folder, this.#port];
    if (this.#product === 'knot') {
      const workers = ['udp', 'tcp', 'background'].map((kind) => `  ${kind}-workers: 1`);
      const server = [`  rundir: ${folder}`, `  listen: 0.0.0.0@${port}`, ...workers];
      return ['server:', ...server, 'database:', `  storage: ${folder}`].join('\n');
    }
    return `controls {}; options {
      directory "${folder}"; pid-file none; session-keyfile none; listen-on port ${port} { any; };
      listen-on-v6 { none; }; recursion no; dnssec-validation no; notify no; };`;
  }
}
