// M4: decides whether koi-runner or koi-deadman demotes the promoted services after a lost lease. Each
// epoch has a lock file that names the process that does it. koi-runner takes it, or waits for a koi-deadman that was
// faster and takes over its result.
//
// Only the first creation of a lock is contested, and both processes create it in a way that fails if it exists.
// Every other change has one permitted author: koi-deadman replaces the lock of a dead koi-runner. koi-runner
// replaces the lock of a dead koi-deadman, since only koi-runner starts a new one, and the lock of a
// koi-deadman that has finished. Each may change its own.
import { existsSync, linkSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { deadmanTimes } from '@koi/lib/config/lost-lease-times';
import { uptime } from '@koi/lib/loop/uptime';
import {
  findLiving,
  killNow,
  type ProcessIdentity,
  type ProcessState,
} from '../process/living-process.ts';
import { readText, writeText } from '../process/text-file.ts';
import { type DeadmanResult, endJobs, parseResult, readDeadmanIdentity } from './deadman-result.ts';

/** How long the event loop may block until a killed deadman has ended. */
const KILL_TIMEOUT: Duration = 50;

export interface DemotionOptions {
  readonly directory: string;
  readonly self: ProcessIdentity;
  readonly demoteGrace: Duration;
  readonly heartbeat: Duration;
  /** Sends a sign of life to the deadman. */
  readonly say: () => void;
  /**
   * Called with the result of the deadman's demotion, which may have happened before this process started. If
   * the deadman died during it, the result has no services. From now on this process holds the lock. Never
   * called from within a call of this class.
   */
  readonly onActed: (result: DeadmanResult) => void;
}

export class Demotion {
  readonly #options: DemotionOptions;
  /** The start of every lock that this process writes. */
  readonly #own: string;
  /** How often the process that demotes sends a sign of life, and the other one looks for its result. */
  readonly #pollInterval: Duration;
  #working: NodeJS.Timeout | undefined;
  #waiting: NodeJS.Timeout | undefined;

  constructor(options: DemotionOptions) {
    const { pid, start } = options.self;
    this.#options = options;
    this.#own = `runner ${pid} ${start} `;
    this.#pollInterval = deadmanTimes(options).atWork;
  }

  /** The deadman that holds the lock of an epoch and has not finished. */
  actingIn(epoch: number): ProcessState | undefined {
    const lock = this.#read(epoch);
    return lock === undefined || this.#isFinished(lock) ? undefined : this.#deadmanOf(lock);
  }

  /**
   * Takes the lock. Returns false if the deadman holds it; then `onActed` follows. A deadman that has not finished is
   * killed with its scripts if its process is stopped, or with `force`, because its time is over.
   */
  claim(epoch: number, force = false): boolean {
    const lock = this.#read(epoch);
    if (lock === undefined && !this.#create(epoch)) return this.claim(epoch, force);
    if (lock !== undefined && !lock.startsWith(this.#own)) {
      const deadman = this.#deadmanOf(lock);
      // A stopped deadman would hold the lock until it is too late.
      const isStuck = force || deadman?.phase.toUpperCase() === 'T';
      if (this.#isFinished(lock) || (deadman !== undefined && !isStuck)) {
        this.#await(epoch);
        return false;
      }
      if (deadman !== undefined) killNow(deadman, KILL_TIMEOUT);
      this.#takeOver(epoch);
    }
    this.#begin();
    return true;
  }

  /** Whether this process may handle an epoch. If not, it waits for the deadman. */
  isFree(epoch: number): boolean {
    if (this.#read(epoch)?.startsWith('runner ') ?? true) return true;
    this.#await(epoch);
    return false;
  }

  /**
   * Takes over the result of a deadman that has finished, or the demotion of one that is gone. The deadman removes its
   * lock if the lease was renewed at the same moment. The core already knows that a demotion has started, so this
   * process completes it.
   */
  collectResult(epoch: number): void {
    const lock = this.#read(epoch);
    const isFinished = lock !== undefined && this.#isFinished(lock);
    const result = isFinished ? parseResult(readText(this.#result)) : undefined;
    if (isFinished) {
      this.#takeOver(epoch);
      this.#begin();
    } else if (!this.claim(epoch)) return;
    const now = uptime();
    const nothing = { epoch, leaseEnd: now, done: now, services: [], story: [] };
    this.#options.onActed(result ?? nothing);
  }

  /** Removes the lock when nothing is promoted any more. */
  release(epoch: number): void {
    clearInterval(this.#working);
    this.#working = undefined;
    if (this.#read(epoch)?.startsWith(this.#own) !== true) return;
    rmSync(this.#lockOf(epoch), { force: true });
    rmSync(this.#result, { force: true });
  }

  /** Removes the lock of an unfinished demotion at a start, when only this process can be active. */
  clear(epoch: number): void {
    const lock = this.#read(epoch);
    if (lock !== undefined && !this.#isFinished(lock)) rmSync(this.#lockOf(epoch), { force: true });
  }

  stop(): void {
    clearInterval(this.#working);
    clearInterval(this.#waiting);
  }

  get #result(): string {
    return join(this.#options.directory, 'result');
  }

  #lockOf(epoch: number): string {
    return join(this.#options.directory, `lock.${epoch}`);
  }

  /** The line in a lock: owner, process number, process start time, epoch, time of the lock. */
  #read(epoch: number): string | undefined {
    const path = this.#lockOf(epoch);
    return existsSync(path) ? readText(path).trimEnd() : undefined;
  }

  /** Creates the lock. Returns false if it exists already. */
  #create(epoch: number): boolean {
    try {
      linkSync(this.#prepare(epoch), this.#lockOf(epoch));
      return true;
    } catch (error) {
      if (hasCode(error, 'EEXIST')) return false;
      throw error;
    }
  }

  /** Writes this process's lock to a temporary file, and returns its path. */
  #prepare(epoch: number): string {
    const { directory } = this.#options;
    const file = join(directory, 'new-lock');
    rmSync(file, { force: true });
    const text = `${this.#own}${epoch} ${Math.floor(uptime())}\n`;
    writeText(file, text);
    return file;
  }

  /** The deadman that holds a lock, if it runs. A lock without a name yet belongs to the one appointed last. */
  #deadmanOf(lock: string): ProcessState | undefined {
    const [, owner, pid, start = ''] = /^(runner|deadman) (\d+) (\d+) \d+ \d+$/.exec(lock) ?? [];
    if (owner === 'runner') return undefined;
    const { directory } = this.#options;
    const holder = pid === undefined ? readDeadmanIdentity(directory) : { pid: Number(pid), start };
    return holder && findLiving(holder);
  }

  /** Whether koi-deadman has written a result for this lock. A result begins with the lock to which it belongs. */
  #isFinished(lock: string): boolean {
    return readText(this.#result).startsWith(`lock ${lock}\n`);
  }

  /** Kills the deadman's scripts, and replaces the lock by that of this process. */
  #takeOver(epoch: number): void {
    endJobs(this.#options.directory);
    renameSync(this.#prepare(epoch), this.#lockOf(epoch));
  }

  /** Starts sending signs of life to the deadman, while this process demotes. */
  #begin(): void {
    const { say } = this.#options;
    clearInterval(this.#waiting);
    say();
    this.#working ??= setInterval(say, this.#pollInterval);
  }

  /** Starts polling for the deadman's result. */
  #await(epoch: number): void {
    clearInterval(this.#waiting);
    this.#waiting = setInterval(() => this.collectResult(epoch), this.#pollInterval);
  }
}
