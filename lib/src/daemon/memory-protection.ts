// Runs koi-pin, which keeps a daemon's code in memory, and tells what the host refuses of the daemon's protection
// against a lack of memory. The daemon works without that protection too.
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import type { Duration } from '../base/time.ts';
import { SCRIPT_PATH } from '../config/script-check.ts';
import type { Log } from '../log/log.ts';
import { memoryExposures } from './memory-exposure.ts';
import { EXIT_STOPPED } from './signals.ts';

/** The wait before koi-pin is started again. */
const RESTART_AFTER: Duration = 5_000;

export interface MemoryProtectionOptions {
  /** The daemon's name. */
  readonly program: string;
  /** How long the files stay in memory after a crash of the daemon. */
  readonly linger: Duration;
  readonly log: Pick<Log, 'info'>;
}

export class MemoryProtection {
  readonly #options: MemoryProtectionOptions;
  #child: ChildProcessByStdio<Writable, Readable, null> | undefined;
  readonly #files = new Map<string, readonly string[]>();
  /** Those files, in the form of its input. */
  #list = '';
  #problem: string | undefined;
  #onChange = (_problem: string | undefined) => {};

  constructor(options: MemoryProtectionOptions) {
    this.#options = options;
  }

  /** What the host refuses, with the remedy. Undefined: nothing is known. */
  get problem(): string | undefined {
    return this.#problem;
  }

  onChange(listener: (problem: string | undefined) => void): void {
    this.#onChange = listener;
  }

  start(): void {
    this.#review(undefined);
    this.#startPin();
    process.once('exit', (code) => {
      if (code === EXIT_STOPPED) this.#child?.kill('SIGKILL');
    });
  }

  /** Keeps these programs, files and directories in memory too, instead of this owner's earlier ones. */
  keep(owner: string, files: readonly string[]): void {
    this.#files.set(owner, files);
    const list = `${[...new Set([...this.#files.values()].flat())].join('\0')}\0\0`;
    if (list !== this.#list) this.#child?.stdin.write(list);
    this.#list = list;
  }

  #startPin(): void {
    const seconds = Math.ceil(this.#options.linger / 1_000);
    const child = spawn(findPin(), [String(process.pid), String(seconds)], {
      cwd: '/',
      env: { PATH: SCRIPT_PATH },
      detached: true,
      stdio: ['pipe', 'pipe', 'ignore'],
    });
    this.#child = child;
    const onEnd = (how: string) => {
      this.#review(`koi-pin ${how}`);
      setTimeout(() => this.#startPin(), RESTART_AFTER).unref();
    };
    child.once('error', (error) => onEnd(`cannot be started: ${error.message}. Install Perl`));
    child.once('exit', (code, signal) => onEnd(`exited with ${code ?? signal}`));
    // The exit reports a broken pipe.
    child.stdin.on('error', () => {}).write(this.#list);
    createInterface(child.stdout).on('line', (line) => {
      const refusal = /^refused (.*)/.exec(line)?.[1];
      this.#review(
        refusal && `${refusal}. It needs CAP_IPC_LOCK, or a host that allows LimitMEMLOCK=`,
      );
    });
  }

  /** Looks at the protection again. `unlocked` is why the daemon's code is not locked in memory. */
  #review(unlocked: string | undefined): void {
    const { program, log } = this.#options;
    const code =
      unlocked === undefined ? [] : [`this daemon's code may be evicted from memory: ${unlocked}`];
    const problem = [...memoryExposures(program), ...code].join('; ') || undefined;
    if (problem === this.#problem) return;
    this.#problem = problem;
    if (problem !== undefined) log.info(`if this host runs low on memory, ${problem}`);
    this.#onChange(problem);
  }
}

/** Returns the path of koi-pin: next to the bundle, or else in the source tree. */
function findPin(): string {
  const beside = join(import.meta.dirname, 'koi-pin');
  return existsSync(beside) ? beside : join(import.meta.dirname, '../../../packaging/koi-pin');
}
