// Connects a host that has its own kernel to the test's network, and types commands there as root.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Duration } from '@koi/lib/base/time';
import type { Spoken } from '../booted/guest.ts';
import type { TestNetwork } from '../daemons/cluster/test-network.ts';
import { CONTROL_ADDRESS } from './machine-disk.ts';

/** On a slow machine, the upgrade of the package takes five minutes in the emulator. */
const RUN_MAX: Duration = 600_000;

/** The host's network namespace becomes the cable between the machine and the switch. */
const CABLE = `
ip address flush dev eth0
ip link add cable up type bridge
for tap in tap0 tap1; do ip tuntap add $tap mode tap; ip link set $tap up; done
for end in eth0 tap0; do ip link set $end master cable; done
ip address add 203.0.113.2/24 dev tap1
`;

export interface LoginOptions {
  readonly name: string;
  readonly network: TestNetwork;
  /** Root's private ssh key. */
  readonly key: string;
  /** For the machine's logs and sockets. */
  readonly folder: string;
}

export class MachineLogin {
  readonly #options: LoginOptions;
  #login: ChildProcessWithoutNullStreams | undefined;

  /** Lays the cable, whose ends for the machine are tap0 and tap1. */
  constructor(options: LoginOptions) {
    this.#options = options;
    options.network.run(options.name, 'sh', '-ec', CABLE);
  }

  /** Logs in if necessary, and resolves with whether the machine takes commands. */
  async works(): Promise<boolean> {
    if (this.#login?.exitCode !== null || this.#login.killed) {
      rmSync(this.#socket, { force: true });
      this.#login = this.#ssh('-M', '-N', CONTROL_ADDRESS);
    }
    return (await this.attempt('true')).code === 0;
  }

  /** Types a line as root. Throws if it fails. */
  async type(line: string): Promise<string> {
    const { code, out, err } = await this.attempt(line);
    if (code === 0) return out;
    throw new Error(`${this.#options.name}# ${line}\nended with ${code}:\n${out}${err}`);
  }

  /** Types a line that may fail. All commands share one login, since a new one takes seconds. */
  async attempt(line: string): Promise<Spoken> {
    const child = this.#ssh('-o', 'ProxyCommand=false', CONTROL_ADDRESS, line);
    child.stdin.end();
    const limit = setTimeout(() => child.kill('SIGKILL'), RUN_MAX);
    const [out, err] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, 'exit'),
    ]);
    clearTimeout(limit);
    return { out, err, code: child.exitCode ?? 128 };
  }

  /** Starts a process in the machine's cable, which ends with this one. */
  spawn(words: readonly string[]): ChildProcessWithoutNullStreams {
    const { network, name } = this.#options;
    return spawn('setpriv', ['--pdeathsig', 'KILL', ...network.enter(name), ...words]);
  }

  /** Ends the login, as after a reset. */
  close(): void {
    this.#login?.kill('SIGKILL');
  }

  get #socket(): string {
    return join(this.#options.folder, 'ssh');
  }

  #ssh(...words: readonly string[]): ChildProcessWithoutNullStreams {
    const { name, key } = this.#options;
    const options = [
      'BatchMode=yes',
      'ConnectTimeout=30',
      'KexAlgorithms=curve25519-sha256',
      `HostKeyAlias=${name}`,
      `UserKnownHostsFile=${join(key, '../known_hosts')}`,
      `IdentityFile=${key}`,
      'IdentitiesOnly=yes',
      `ControlPath=${this.#socket}`,
    ].flatMap((option) => ['-o', option]);
    return this.spawn(['ssh', '-F', '/dev/null', ...options, ...words]);
  }
}
