// Runs koi-deadman as a child process in its own session. The two exchange single
// letters, and koi-runner notices if koi-deadman hangs. The owner of this class starts a new one after its end.
import { type ChildProcess, spawn } from 'node:child_process';
import { fstatSync } from 'node:fs';
import { isatty } from 'node:tty';
import type { Duration } from '@koi/lib/base/time';
import { killLiving, type ProcessIdentity, readProcess } from '../process/living-process.ts';

/** A deadman that misses this many heartbeats counts as dead. */
export const MISSED_MAX = 3;

/** The shortest silence after which a deadman counts as dead: on an overloaded host a new one would not be faster. */
export const SILENCE_MIN: Duration = 300;

/** How long a new deadman may take until its first answer. */
export const START_TIMEOUT: Duration = 2_000;

export interface DeadmanProcessOptions {
  readonly program: string;
  readonly parameters: readonly string[];
  readonly heartbeat: Duration;
  readonly onExit: (how: string) => void;
}

export class DeadmanProcess {
  /** Whether the deadman has ended, or this process no longer follows it. */
  over = false;
  /** Whether the deadman has answered at least once. */
  answered = false;
  readonly identity: ProcessIdentity | undefined;
  readonly #options: DeadmanProcessOptions;
  readonly #child: ChildProcess;
  #missed = 0;
  /** Something was sent since the last heartbeat, so a ping is unnecessary. */
  #spoken = false;

  constructor(options: DeadmanProcessOptions) {
    this.#options = options;
    const child = spawn(options.program, options.parameters, {
      cwd: '/',
      env: {
        PATH: '/usr/sbin:/usr/bin:/sbin:/bin',
        KOI_OPEN_FILES: process.env['KOI_OPEN_FILES'],
      },
      // With its own session, signals to the runner's process group do not reach it.
      detached: true,
      stdio: ['pipe', 'pipe', outlivesUs(2) ? 'inherit' : 'ignore'],
    });
    this.#child = child;
    this.identity = child.pid === undefined ? undefined : readProcess(child.pid);
    child.once('error', (error) => {
      if (child.pid === undefined) this.#end(`it cannot be started: ${error.message}`);
    });
    child.once('exit', (code, signal) => this.#end(`it exited with ${code ?? signal}`));
    // The exit event reports a broken pipe.
    child.stdin?.on('error', () => {});
    child.stdout?.on('error', () => {});
    // While the deadman demotes services, it keeps sending letters without being asked.
    child.stdout?.on('data', () => {
      this.answered = true;
      this.#missed = 0;
    });
  }

  /** Whether the deadman runs and has answered since the last heartbeat. */
  get armed(): boolean {
    return !this.over && this.answered && this.#missed === 0;
  }

  /**
   * Wakes the deadman, which then reads the details from its files. It gets only the first letter: a single one cannot
   * be cut in two, and is cheap to read in a shell.
   */
  say(what: 'lease' | 'watch' | 'ping'): void {
    if (this.over) return;
    this.#spoken = true;
    this.#child.stdin?.write(what.charAt(0));
  }

  /**
   * Called once per heartbeat. Returns false if the deadman counts as dead. It counts heartbeats instead of
   * time, so a pause of this process is not blamed on the deadman.
   */
  beat(): boolean {
    if (!this.#spoken) this.say('ping');
    this.#spoken = false;
    this.#missed += 1;
    const timeout = this.answered ? SILENCE_MIN : START_TIMEOUT;
    return this.#missed <= Math.max(MISSED_MAX, timeout / this.#options.heartbeat);
  }

  kill(): void {
    if (this.identity !== undefined) killLiving(this.identity, 'process');
  }

  /** Ends the deadman when nothing is promoted any more. */
  dismiss(): void {
    this.over = true;
    this.#child.stdin?.end('e');
    this.#child.unref();
  }

  /** Leaves the deadman running without this process. It notices that, and acts when the lease ends. */
  leave(): void {
    this.over = true;
    this.#child.stdin?.destroy();
    this.#child.stdout?.destroy();
    this.#child.unref();
  }

  #end(how: string): void {
    if (this.over) return;
    this.over = true;
    this.#options.onExit(how);
  }
}

/**
 * Whether koi-deadman, which outlives us, may inherit our output: a journal, a file or a terminal. It must not
 * inherit a pipe, because a pipe's reader waits until every process has closed it.
 */
function outlivesUs(descriptor: number): boolean {
  const found = fstatSync(descriptor);
  const { dev, ino } = found;
  return found.isFile() || isatty(descriptor) || process.env['JOURNAL_STREAM'] === `${dev}:${ino}`;
}
