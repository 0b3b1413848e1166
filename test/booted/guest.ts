// One booted host: a complete Debian with its own systemd and network, which starts in less than a second. It
// can lose its power, reboot and shut down, and tests can type commands as root.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Duration, Instant } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import type { GuestFolder } from './guest-folder.ts';
import { readJournal } from './guest-logs.ts';

/** The options of a guest. */
export interface GuestOptions {
  readonly name: string;
  readonly folder: GuestFolder;
  /** The shared layers of its file system, the uppermost first. */
  readonly layers: readonly string[];
  /** The file of its network namespace. */
  readonly namespace: string;
  /** Directories of this machine that it sees under the same path. */
  readonly shared: readonly string[];
  /** The same, but read-only. */
  readonly visible: readonly string[];
}

/** The output of a command, and its exit code. */
export interface Spoken {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

const RUN_MAX: Duration = 300_000;
const LOOK_EVERY: Duration = 50;

/** The exit code of a guest that wants to reboot. The test has to boot it. */
export const REBOOTED = 133;

/**
 * $1: its root, $2: its layers, $3: its own changes; after --, the command to run. All mounts end with the
 * process.
 */
const MOUNT = `
mkdir -p /run/systemd/nspawn && mount -t tmpfs tmpfs /run/systemd/nspawn || exit 1
mount -t overlay overlay -o "lowerdir=$2,upperdir=$3/upper,workdir=$3/work" "$1" || exit 1
shift 4
exec "$@"
`;

/** Enters the cgroups before --, and runs the command after it. */
const ENTER = `
while [ "$1" != -- ]; do echo $$ >"$1" || exit 1; shift; done
shift
exec "$@"
`;

export class Guest {
  readonly name: string;
  /** The files that it has changed. */
  readonly upper: string;
  /** System calls that it may use from its next boot on besides the usual ones, as for a container engine. */
  systemCalls: readonly string[] = [];
  readonly #options: GuestOptions;
  readonly #root: string;
  #machine: ChildProcess | undefined;
  /** Its PID 1, as this machine sees it. */
  #init: number | undefined;
  #console = '';

  constructor(options: GuestOptions) {
    const { folder, name } = options;
    this.name = name;
    this.#options = options;
    this.upper = folder.makeFolder(name, 'upper');
    folder.makeFolder(name, 'work');
    this.#root = folder.makeFolder(name, 'root');
    this.#writeName();
  }

  /** Discards all files that the guest has changed, except for its name. It must be off. */
  wipe(): void {
    for (const name of readdirSync(this.upper)) rmSync(join(this.upper, name), { recursive: true });
    this.#writeName();
  }

  #writeName(): void {
    this.#options.folder.makeFolder(this.name, 'upper', 'etc');
    writeFileSync(join(this.upper, 'etc/hostname'), `${this.name}\n`);
  }

  /** Boots the guest, and waits until it is ready. */
  async start(): Promise<void> {
    const { folder, layers, name, namespace, shared, visible } = this.#options;
    const endWithTest = ['setpriv', '--pdeathsig', 'KILL'];
    const enterCgroups = ['sh', '-c', ENTER, 'sh', ...folder.addGroup(name), '--'];
    const overlay = [this.#root, layers.join(':'), join(this.upper, '..')];
    const mountRoot = ['unshare', '--mount', 'sh', '-c', MOUNT, 'sh', ...overlay, '--'];
    const [command = '', ...parameters] = [
      ...endWithTest,
      ...enterCgroups,
      ...mountRoot,
      'systemd-nspawn',
      '--boot',
      '--quiet',
      `--directory=${this.#root}`,
      `--machine=koi-${process.pid}-${name}`,
      `--hostname=${name}`,
      `--network-namespace-path=${namespace}`,
      '--resolv-conf=off',
      // It has its own network, and services set addresses in it.
      '--capability=CAP_NET_ADMIN,CAP_NET_RAW',
      '--register=no',
      '--keep-unit',
      '--link-journal=no',
      '--timezone=off',
      '--console=pipe',
      '--kill-signal=SIGRTMIN+3',
      ...this.systemCalls.map((call) => `--system-call-filter=${call}`),
      ...shared.map((path) => `--bind=${path}`),
      ...visible.map((path) => `--bind-ro=${path}`),
    ];
    const machine = spawn(command, parameters, {
      // As on a real host, root may change the sysctls of the guest's own network.
      env: {
        PATH,
        SYSTEMD_NSPAWN_UNIFIED_HIERARCHY: '1',
        SYSTEMD_NSPAWN_API_VFS_WRITABLE: 'network',
      },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    for (const output of [machine.stdout, machine.stderr]) {
      output.on('data', (chunk: Buffer) => {
        this.#console = `${this.#console}${chunk}`.slice(-4_000);
      });
    }
    machine.on('error', () => {});
    this.#machine = machine;
    await this.#untilBooted(machine);
  }

  /** Whether it is running. */
  get runs(): boolean {
    return (
      this.#machine !== undefined &&
      this.#machine.exitCode === null &&
      this.#machine.signalCode === null
    );
  }

  /** The path of one of its files as this machine sees it, including files in memory. */
  path(inside: string): string {
    return `/proc/${this.#init}/root${inside}`;
  }

  /** Types a line as root, in root's home directory. Throws if it fails. */
  async type(line: string, limit = RUN_MAX): Promise<string> {
    const { code, out, err } = await this.attempt(line, limit);
    if (code !== 0) throw new Error(`${this.name}# ${line}\nended with ${code}:\n${out}${err}`);
    return out;
  }

  /** Types a line that may fail. */
  async attempt(line: string, limit = RUN_MAX): Promise<Spoken> {
    const [command = '', ...parameters] = this.#enter(line);
    const child = spawn(command, parameters, {
      stdio: ['ignore', 'pipe', 'pipe'],
      timeout: limit,
      killSignal: 'SIGKILL',
    });
    const text = { out: '', err: '' };
    child.stdout.on('data', (chunk: Buffer) => {
      text.out += chunk;
    });
    child.stderr.on('data', (chunk: Buffer) => {
      text.err += chunk;
    });
    const [code, signal]: readonly (number | string | null)[] = await once(child, 'close');
    return {
      ...text,
      code: typeof code === 'number' ? code : 128,
      err: signal === null ? text.err : `${text.err}(${signal})`,
    };
  }

  /** Types a line again and again until it succeeds. Returns its output. */
  async untilSucceeds(line: string, every = LOOK_EVERY): Promise<string> {
    let said = '';
    const look = async () => {
      const { code, out, err } = await this.attempt(line);
      said = `${out}${err}`;
      return code === 0 && out;
    };
    return await until(look, {
      what: `${this.name}# ${line} succeeds`,
      every,
      explain: () => said,
    });
  }

  /** Cuts the power. Afterwards no process of the guest is left. */
  async cutPower(): Promise<void> {
    const { ended } = this;
    if (this.#init !== undefined) process.kill(this.#init, 'SIGKILL');
    await ended;
  }

  /** Resolves when the guest has ended by a shutdown, a power failure or a reboot. */
  get ended(): Promise<number | null> {
    const machine = this.#machine;
    if (machine === undefined || !this.runs) return Promise.resolve(machine?.exitCode ?? null);
    return once(machine, 'close').then(([code]) => code);
  }

  /** Reads a property of a systemd unit. */
  async property(unit: string, name: string): Promise<string> {
    return (await this.type(`systemctl show --value --property=${name} ${unit}`)).trim();
  }

  /** The messages of a unit since a moment. */
  async journal(unit: string, since: Instant): Promise<string> {
    const at = (since / 1_000).toFixed(3);
    return await this.type(`journalctl --no-pager --output=cat --unit=${unit} --since=@${at}`);
  }

  /** Its last messages about koi and on its console, for the message of a failed test. */
  tell(): string {
    const journal = readJournal(this.upper, '--lines=60', '--unit=koi-*');
    return `--- ${this.name}${this.runs ? '' : ' (off)'}\n${this.#console}\n${journal}`;
  }

  #enter(line: string): readonly string[] {
    const namespaces = ['--mount', '--uts', '--ipc', '--net', '--pid', '--cgroup'];
    const enter = ['nsenter', `--target=${this.#init}`, ...namespaces];
    const environment = ['env', '-i', 'HOME=/root', 'TERM=dumb', 'LANG=C.UTF-8', `PATH=${PATH}`];
    return [
      ...enter,
      ...environment,
      'bash',
      '-c',
      `cd
${line}`,
    ];
  }

  async #untilBooted(machine: ChildProcess): Promise<void> {
    const hasBooted = async () => {
      if (!this.runs) throw new Error(`${this.name} does not boot:\n${this.#console}`);
      this.#init = childOf(machine.pid);
      if (this.#init === undefined) return false;
      // Waits itself as soon as systemd answers.
      const { out } = await this.attempt('systemctl is-system-running --wait');
      return /^(running|degraded)$/.test(out.trim());
    };
    const what = `${this.name} has booted`;
    await until(hasBooted, { what, every: LOOK_EVERY, explain: () => this.#console });
  }
}

/** The only child of a process. Undefined if it has none yet. */
function childOf(parent: number | undefined): number | undefined {
  try {
    const [first] = readFileSync(`/proc/${parent}/task/${parent}/children`, 'latin1').split(' ');
    return first === undefined || first === '' ? undefined : Number(first);
  } catch {
    return undefined;
  }
}
