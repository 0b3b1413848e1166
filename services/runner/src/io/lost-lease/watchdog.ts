// W1: runs koi-watchdog, which feeds the host's watchdog device, and reads its state. The device resets the host if
// nobody feeds it, so a koi-watchdog that has ended or hangs is replaced at once.
import { type ChildProcess, spawn } from 'node:child_process';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import type { Config } from '@koi/lib/config/config';
import { isNumbered } from '@koi/lib/config/watchdog-device';
import type { SentenceLog } from '@koi/lib/log/log-throttle';
import type { WatchdogState } from '@koi/lib/protocol/watchdog-state';
import { findDeadmanProgram } from '../process/deadman-program.ts';

/** The silence of koi-watchdog is counted in checks, so that a pause of this process is not blamed on it. */
const CHECK_EVERY: Duration = 250;

/** It reports every 200 ms. With the default times, its timer has 1.8 s left at its last report. */
const SILENT_CHECKS_MAX = 4;

/** Its first report may have to wait for the module softdog. */
const FIRST_CHECKS_MAX = 40;

export interface WatchdogOptions {
  /** `runner.watchdog`. */
  readonly device: string;
  readonly stateDirectory: string;
  readonly demoteGrace: Duration;
  readonly log: SentenceLog;
  /** The program to run instead of koi-watchdog, for tests. */
  readonly program?: string;
}

/**
 * Starts koi-watchdog if `runner.watchdog` is set, once koi-deadman's directory is open. It waits a moment for its
 * state, or each restart would be reported as a failure of the watchdog.
 */
export async function startWatchdog({ runner, timing }: Config, log: SentenceLog) {
  const { watchdog: device, stateDirectory } = runner;
  if (device === undefined) return undefined;
  const watchdog = new Watchdog({ device, stateDirectory, demoteGrace: timing.demoteGrace, log });
  await Promise.race([watchdog.known, sleep(timing.heartbeat)]);
  return watchdog;
}

/** Keeps one koi-watchdog running. It outlives this process for as long as services are promoted. */
export class Watchdog {
  readonly #options: WatchdogOptions;
  #state: WatchdogState;
  #child: ChildProcess | undefined;
  #hasReported = false;
  #silentChecks = 0;
  readonly #checks: NodeJS.Timeout;
  readonly #firstReport = Promise.withResolvers<void>();

  constructor(options: WatchdogOptions) {
    const { device } = options;
    this.#options = options;
    this.#state = { device, state: 'failed', problem: 'koi-watchdog is starting', shortest: 0 };
    this.#start();
    this.#checks = setInterval(() => this.#check(), CHECK_EVERY);
  }

  get state(): WatchdogState {
    return this.#state;
  }

  /** Resolves when the state is known. */
  get known(): Promise<void> {
    return this.#firstReport.promise;
  }

  /** Leaves koi-watchdog to itself: it ends as soon as nothing is promoted. */
  leave(): void {
    clearInterval(this.#checks);
    this.#child?.stdin?.destroy();
    this.#child = undefined;
  }

  #start(): void {
    const { device, stateDirectory, demoteGrace } = this.#options;
    const { program = join(dirname(findDeadmanProgram()), 'koi-watchdog') } = this.#options;
    const child = spawn(program, ['run', device, stateDirectory, String(Math.floor(demoteGrace))], {
      cwd: '/',
      env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' },
      // With its own session, signals to koi-runner's process group do not reach it.
      detached: true,
    });
    this.#child = child;
    this.#hasReported = false;
    this.#silentChecks = 0;
    let complaint = '';
    createInterface(child.stderr).on('line', (line) => {
      complaint = `: ${line}`;
    });
    createInterface(child.stdout).on('line', (line) => this.#onReport(line));
    child.once('error', (error) => this.#onEnd(child, `cannot be started: ${error.message}`));
    child.once('exit', (code, signal) => {
      this.#onEnd(child, `exited with ${code ?? signal}${complaint}`);
    });
  }

  #onReport(line: string): void {
    const [, state, shortest, rest = ''] = /^(armed|idle|failed) (\d+) ?(.*)$/.exec(line) ?? [];
    if (state !== 'armed' && state !== 'idle' && state !== 'failed') return;
    this.#hasReported = true;
    this.#silentChecks = 0;
    const { device } = this.#options;
    const known = { device, state, problem: '', shortest: Number(shortest) } as const;
    if (state === 'failed') this.#note({ ...known, problem: rest });
    else this.#note({ ...known, ...(rest !== '' && { lastingName: rest }) });
  }

  #onEnd(child: ChildProcess, how: string): void {
    if (child !== this.#child) return;
    this.#child = undefined;
    const problem = `koi-watchdog ${how}. If this keeps happening, reinstall koi`;
    this.#note({ ...this.#state, state: 'failed', problem, lastingName: undefined });
    // One that has never worked is started by the next check, so that this does not spin.
    if (this.#hasReported) this.#start();
  }

  #check(): void {
    this.#silentChecks += 1;
    if (this.#child === undefined) {
      if (this.#silentChecks > SILENT_CHECKS_MAX) this.#start();
    } else if (this.#silentChecks > (this.#hasReported ? SILENT_CHECKS_MAX : FIRST_CHECKS_MAX)) {
      this.#options.log.error('koi-watchdog has stopped reporting: replacing it');
      this.#child.kill('SIGKILL');
    }
  }

  #note(next: WatchdogState): void {
    const { state, problem, lastingName } = this.#state;
    this.#state = next;
    this.#firstReport.resolve();
    if (next.lastingName && next.lastingName !== lastingName && isNumbered(next.device)) {
      const remedy = 'run `koi-setup watchdog` to select the device by its identity instead';
      this.#options.log.warn(
        `${next.device} is currently ${next.lastingName}, ` +
          `but that number may belong to another device after a reboot: ${remedy}`,
      );
    }
    if (next.state === state && next.problem === problem) return;
    if (next.state === 'failed')
      this.#options.log.error(`the watchdog has failed: ${next.problem}`);
    else this.#options.log.info(`the watchdog ${next.device} is ${next.state}`);
  }
}
