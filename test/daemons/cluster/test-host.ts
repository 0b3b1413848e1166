// One host of a test cluster: koi-elector and koi-runner as real processes, with everything that the runner's
// scripts start. A test can kill the whole host, or stop each daemon.

import { type ChildProcess, spawn } from 'node:child_process';
import {
  appendFileSync,
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
} from 'node:fs';
import { join, parse } from 'node:path';
import type { Instant } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import { builtPrograms } from './built-programs.ts';
import { nodeFlags, nodeSettings, realTimeOf } from './daemon-settings.ts';
import { hostEnvironment, killHostProcesses, signalProcess } from './host-processes.ts';
import { killedLine } from './promotion-log.ts';

/** The bundles that a host runs. */
export interface Programs {
  readonly elector: string;
  readonly runner: string;
  /** The text of packaging/koi-daemon, which has their settings. */
  readonly launcher?: string;
}

/** The options of a host. */
export interface HostOptions {
  readonly cluster: string;
  readonly name: string;
  readonly directory: string;
  /** The runner's state directory, instead of /run/koi. Default: `run` in the host's directory. */
  readonly stateDirectory?: string;
  /** Bundles to run instead of the built ones. */
  readonly programs: Partial<Programs>;
  readonly electorFile: string;
  readonly runnerFile: string;
  readonly log: string;
  /** The command that enters the host's network namespace. Empty if it uses ours. */
  readonly enter: readonly string[];
  /** Additional environment of the daemons. */
  readonly environment?: NodeJS.ProcessEnv;
}

/** How many lines of a daemon's log a failed test shows. */
const tailLines = 25;

type Daemon = 'elector' | 'runner';

/** A host that can be started, stopped and killed. */
export class TestHost {
  readonly name: string;
  readonly #options: HostOptions;
  readonly #daemons = new Map<Daemon, ChildProcess>();
  /** How each stopped daemon has ended. */
  readonly #ends = new Map<Daemon, string>();

  constructor(options: HostOptions) {
    this.name = options.name;
    this.#options = options;
    mkdirSync(join(options.directory, 'elector'), { recursive: true });
  }

  /** Whether a daemon runs, as far as this process knows. */
  runs(daemon: Daemon): boolean {
    return this.#daemons.has(daemon);
  }

  get runnerFile(): string {
    return this.#options.runnerFile;
  }

  /** The runner's state directory. */
  get stateDirectory(): string {
    return this.#options.stateDirectory ?? join(this.#options.directory, 'run');
  }

  /** Starts the daemons that do not run. After the death of the whole host, this is like a reboot: /run is empty. */
  start(runner = true): void {
    if (!this.runs('elector')) this.startDaemon('elector');
    if (!runner || this.runs('runner')) return;
    this.#emptyRun();
    this.startDaemon('runner');
  }

  /** Starts one daemon. Its output goes to a file, which `tail` shows. */
  startDaemon(daemon: Daemon): void {
    const { directory, programs } = this.#options;
    const program = programs[daemon] ?? builtPrograms[daemon];
    if (!existsSync(program)) throw new Error(`${program} is not there: npm run build makes it`);
    const file = daemon === 'elector' ? this.#options.electorFile : this.#options.runnerFile;
    const output = openSync(this.#outputFile(daemon), 'a');
    const { cluster, enter, environment } = this.#options;
    const words = [
      ...enter,
      ...realTimeOf(daemon, programs.launcher),
      process.execPath,
      ...nodeFlags(programs.launcher),
      program,
      '--config',
      file,
    ];
    const [command = '', ...parameters] = words;
    const child = spawn(command, parameters, {
      cwd: directory,
      detached: true,
      env: {
        ...process.env,
        ...nodeSettings(programs.launcher),
        ...environment,
        ...hostEnvironment(cluster, this.name),
      },
      stdio: ['ignore', output, output],
    });
    closeSync(output);
    this.#daemons.set(daemon, child);
    this.#ends.delete(daemon);
    child.once('exit', (code, signal) => {
      this.#ends.set(daemon, signal ?? `code ${code}`);
      if (this.#daemons.get(daemon) === child) this.#daemons.delete(daemon);
    });
  }

  /**
   * Kills both daemons and everything that their scripts have started, like a power failure. Returns the time
   * just before.
   */
  kill(): Instant {
    const before = Date.now();
    // The daemons die first, so that they cannot react to the other deaths.
    for (const child of this.#daemons.values()) kill(child, 'SIGKILL');
    killHostProcesses(this.#options.cluster, this.name);
    this.#daemons.clear();
    appendFileSync(this.#options.log, killedLine(this.name, Date.now() + 1));
    return before;
  }

  /** The process id of a running daemon. */
  processId(daemon: Daemon): number {
    const id = this.#daemons.get(daemon)?.pid;
    if (id === undefined) throw new Error(`the ${daemon} of ${this.name} does not run`);
    return id;
  }

  /** Sends a signal to one daemon. Returns the time just before. */
  signal(daemon: Daemon, signal: NodeJS.Signals): Instant {
    const before = Date.now();
    const child = this.#daemons.get(daemon);
    if (child === undefined) throw new Error(`the ${daemon} of ${this.name} does not run`);
    if (signal === 'SIGKILL') this.#daemons.delete(daemon);
    kill(child, signal);
    return before;
  }

  /** Stops one daemon cleanly. Returns its exit code. */
  async stop(daemon: Daemon): Promise<number> {
    const child = this.#daemons.get(daemon);
    if (child === undefined) return 0;
    kill(child, 'SIGTERM');
    await until(() => child.exitCode !== null || child.signalCode !== null, {
      what: `the ${daemon} of ${this.name} stops`,
      explain: () => this.tail(),
    });
    if (child.exitCode === null) throw new Error(`${daemon} was ended by ${child.signalCode}`);
    return child.exitCode;
  }

  /** The lines in a daemon's log. */
  lines(daemon: Daemon): readonly string[] {
    return readFileSync(this.#outputFile(daemon), 'utf8').trimEnd().split('\n');
  }

  /** The last lines of both daemons' logs. */
  tail(): string {
    const daemons: readonly Daemon[] = ['elector', 'runner'];
    return daemons
      .filter((daemon) => existsSync(this.#outputFile(daemon)))
      .map((daemon) => {
        const lines = readFileSync(this.#outputFile(daemon), 'utf8').trimEnd().split('\n');
        const ended = this.#ends.get(daemon);
        const how = ended === undefined ? '' : `, ended by ${ended}`;
        return `--- ${daemon} of ${this.name}${how}\n${lines.slice(-tailLines).join('\n')}`;
      })
      .join('\n');
  }

  #outputFile(daemon: Daemon): string {
    return join(this.#options.directory, `${daemon}.log`);
  }

  #emptyRun(): void {
    rmSync(this.stateDirectory, { recursive: true, force: true });
    // The file that shows that koi-runner was there is removed too.
    const { dir, base } = parse(this.stateDirectory);
    rmSync(join(dir, `.${base}.boot`), { force: true });
    mkdirSync(this.stateDirectory, { recursive: true });
  }
}

function kill(child: ChildProcess, signal: NodeJS.Signals): void {
  if (child.pid !== undefined) signalProcess(child.pid, signal);
}
