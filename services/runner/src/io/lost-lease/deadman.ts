// M4: manages koi-deadman, which demotes services at the end of a lease if koi-runner is dead or
// stuck. This file writes the data that koi-deadman reads, checks that it is alive, and replaces it; the old
// one must have ended before a new one is armed. deadman-demotion.ts decides which of the two demotes.
//
// Both can act at the same moment, without a third party to decide. So each first writes its own file and then
// reads the other's: koi-deadman takes the lock and then reads the lease; koi-runner writes the lease and then
// reads the lock. In any order of these steps, at least one of them sees the other and gives way.
import { existsSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Clock, Duration } from '@koi/lib/base/time';
import { STATE_FILE_MODE } from '@koi/lib/daemon/state-directory';
import type { SentenceLog } from '@koi/lib/log/log-throttle';
import { uptime } from '@koi/lib/loop/uptime';
import type { LeaseUpdate } from '../../core/facts/effect.ts';
import { findDeadmanProgram } from '../process/deadman-program.ts';
import { leaseDirectoryOf, readLease } from '../process/lease-file.ts';
import { killLiving, ownIdentity } from '../process/living-process.ts';
import { makeDirectory, readText, restoreText, writeText } from '../process/text-file.ts';
import { Demotion, type DemotionOptions } from './deadman-demotion.ts';
import { DeadmanProcess } from './deadman-process.ts';
import { endJobs, GONE_WAIT, readDeadmanIdentity, untilGone } from './deadman-result.ts';
import { leaseText, type WatchedService, watchText } from './deadman-watch.ts';
import type { FenceHook } from './fence.ts';

/** How much later than its own deadline an earlier koi-deadman may finish, and how often that is checked. */
const ACT_SLACK: Duration = 500;
const ACT_POLL_INTERVAL: Duration = 20;

/** The wait before another start if the last one failed. */
const START_EVERY: Duration = 1_000;

/** While nothing is promoted, koi-deadman is asked for a sign of life only once in this many heartbeats. */
export const REST_BEATS = 25;

export interface DeadmanOptions extends Omit<DemotionOptions, 'directory' | 'self' | 'say'> {
  readonly stateDirectory: string;
  readonly fence: FenceHook | undefined;
  /** Whether koi-watchdog follows the lease too. */
  readonly hasWatchdog?: boolean;
  readonly clock: Pick<Clock, 'now'>;
  readonly log: SentenceLog;
  /** Writes the other files of the state directory again if they are missing. Returns whether the record was. */
  readonly restoreOthers?: () => boolean;
  /** The program to run instead of koi-deadman, for tests. */
  readonly program?: string;
}

/** Manages koi-deadman; `open` starts it. */
export class Deadman {
  readonly #options: DeadmanOptions;
  readonly #directory: string;
  readonly #self = ownIdentity();
  readonly #demotion: Demotion;
  #process: DeadmanProcess | undefined;
  /** How many koi-deadmen were appointed. */
  #count = 0;
  /** The last texts of the files `runner`, `pid` and `watch`, by their names. */
  readonly #texts = new Map<string, string>();
  /** The timer for the next check of koi-deadman. */
  #checkTimer: NodeJS.Timeout | undefined;
  #services: readonly WatchedService[] | undefined;
  /** The last lease, with its end in milliseconds since boot. */
  #lease: LeaseUpdate;
  #closed = false;

  constructor(options: DeadmanOptions) {
    const { stateDirectory, demoteGrace } = options;
    const directory = leaseDirectoryOf(stateDirectory);
    this.#options = options;
    this.#directory = directory;
    this.#lease = { epoch: 0, end: 0, demoteGrace, maintenance: false };
    this.#demotion = new Demotion({
      ...options,
      directory,
      self: this.#self,
      say: () => this.#process?.say('ping'),
      onActed: (result) => {
        options.onActed(result);
        if (this.#services?.length === 0) this.#demotion.release(result.epoch);
      },
    });
  }

  /** Whether koi-deadman runs and answers. */
  get armed(): boolean {
    return this.#process?.armed ?? false;
  }

  /**
   * Waits a limited time for a demotion by the koi-deadman of an earlier runner, kills that koi-deadman and its
   * scripts, and starts a new one.
   */
  async open(): Promise<void> {
    const { demoteGrace, log, stateDirectory } = this.#options;
    makeDirectory(this.#directory);
    this.#lease = { ...this.#lease, ...readLease(stateDirectory) };
    const { epoch } = this.#lease;
    const acting = () => this.#demotion.actingIn(epoch);
    const { pid } = acting() ?? {};
    if (pid !== undefined) log.warn(`koi-deadman ${pid} is demoting services: waiting for it`);
    const timeout = demoteGrace + ACT_SLACK;
    for (let waited = 0; acting() !== undefined && waited < timeout; waited += ACT_POLL_INTERVAL) {
      await sleep(ACT_POLL_INTERVAL);
    }
    // From now on only the koi-deadman that is started next may act.
    const appointment = this.#appoint();
    const incumbent = readDeadmanIdentity(this.#directory);
    if (incumbent !== undefined) {
      killLiving(incumbent, 'process');
      await untilGone(incumbent, GONE_WAIT);
    }
    endJobs(this.#directory);
    this.#demotion.clear(epoch);
    // The deadlines in this file depend on the configuration, which may have changed.
    this.#writeLease();
    this.#start(appointment);
  }

  /**
   * Sets the services that are promoted, or may be. Must be called before a promote script starts. Takes the demotion
   * lock if their lease is over, and releases it if the list is empty. Returns false if koi-deadman demotes or has
   * demoted services; then nothing may be promoted.
   */
  watch(services: readonly WatchedService[]): boolean {
    const { heartbeat, fence } = this.#options;
    const { epoch, end, maintenance } = this.#lease;
    const isNeeded = services.length > 0;
    if (isNeeded && !this.#isNeeded && this.#process !== undefined) this.#scheduleCheck(heartbeat);
    this.#services = services;
    // A service was found promoted without a lease. This process found it first, so it demotes it.
    if (isNeeded && !maintenance && uptime() >= end) this.claim(epoch);
    this.#write('watch', watchText(services, fence));
    this.#process?.say('watch');
    if (!isNeeded) this.#demotion.release(epoch);
    return this.#demotion.isFree(epoch);
  }

  /**
   * Stores the current lease; at its end the promoted services must start to go down. Returns false if
   * koi-deadman considers the lease over and demotes services.
   */
  lease(update: LeaseUpdate): boolean {
    const { clock } = this.#options;
    const end = Math.max(0, Math.floor(update.end - clock.now() + uptime()));
    const earlier = this.#lease.epoch;
    if (update.epoch > earlier) this.#demotion.release(earlier);
    this.#lease = { ...update, end };
    // koi-deadman creates this file too. The watchdog is then off for the rest of that epoch.
    if (update.isDown) this.#writeDown();
    this.#writeLease();
    if (update.epoch > earlier) rmSync(this.#downFile(earlier), { force: true });
    this.#process?.say('lease');
    return this.#demotion.isFree(update.epoch);
  }

  /**
   * Takes the lock of a demotion. Returns false if koi-deadman holds it; then `onActed` follows. `force`: kills a
   * koi-deadman that has not finished and takes its lock, because its time is over.
   */
  claim(epoch: number, force = false): boolean {
    return this.#demotion.claim(epoch, force);
  }

  /** Ends koi-deadman together with this process, when nothing is promoted any more. */
  async end(): Promise<void> {
    this.#stop();
    const { identity } = this.#process ?? {};
    this.#process?.dismiss();
    if (identity === undefined) return;
    await untilGone(identity, GONE_WAIT);
    killLiving(identity, 'process');
  }

  /** Leaves koi-deadman running when this process ends. It acts when the lease ends. */
  detach(): void {
    this.#restore();
    this.#stop();
    this.#process?.leave();
  }

  /** Whether there is anything to demote. */
  get #isNeeded(): boolean {
    return (this.#services ?? []).length > 0;
  }

  #downFile(epoch: number): string {
    return join(this.#directory, `down.${epoch}`);
  }

  #writeDown(): void {
    makeDirectory(this.#directory);
    writeFileSync(this.#downFile(this.#lease.epoch), '', { mode: STATE_FILE_MODE });
  }

  #write(name: 'runner' | 'watch', text: string): void {
    writeText(join(this.#directory, name), text);
    this.#texts.set(name, text);
  }

  /**
   * Writes the files again that somebody has removed from the state directory. koi-deadman and koi-watchdog remember
   * what they have read, but their successors and the next koi-runner need the files.
   */
  #restore(): void {
    const { log, restoreOthers, stateDirectory } = this.#options;
    const pathOf = (name: string) => join(this.#directory, name);
    try {
      // koi-watchdog must not find promoted services without their lease, or without the end of their takedown.
      if (this.#lease.isDown && !existsSync(this.#downFile(this.#lease.epoch))) this.#writeDown();
      if (!existsSync(pathOf('lease'))) this.#writeLease();
      const restored = [...this.#texts].map(([name, text]) => restoreText(pathOf(name), text));
      // koi-deadman writes this file itself, before its first answer.
      const pid = this.#process?.answered && !this.#texts.has('pid') ? readText(pathOf('pid')) : '';
      if (pid !== '') this.#texts.set('pid', pid);
      if (restoreOthers?.() || restored.includes(true))
        log.warn(
          `files were removed from ${stateDirectory}, and koi-runner has written them again: ` +
            'exclude that directory from cleanup jobs',
        );
    } catch (error) {
      log.error(`missing files in ${stateDirectory} cannot be written again: ${messageOf(error)}`);
    }
  }

  #writeLease(): void {
    const { heartbeat, hasWatchdog } = this.#options;
    writeText(join(this.#directory, 'lease'), leaseText(this.#lease, heartbeat, hasWatchdog));
  }

  /**
   * Appoints the koi-deadman that is started with these arguments as the only one that may act. An earlier one
   * finds other arguments in the file, and does nothing more; nor do scripts that it was about to run.
   */
  #appoint(): readonly string[] {
    this.#count += 1;
    this.#texts.delete('pid');
    const appointment = [String(this.#self.pid), this.#self.start, String(this.#count)];
    this.#write('runner', `${appointment.join(' ')}\n`);
    return appointment;
  }

  #start(appointment: readonly string[]): void {
    const { stateDirectory, heartbeat, program = findDeadmanProgram() } = this.#options;
    const started = new DeadmanProcess({
      program,
      parameters: [stateDirectory, ...appointment],
      heartbeat,
      onExit: (how) => this.#onExit(started, how),
    });
    this.#process = started;
    started.say('ping');
    this.#scheduleCheck(heartbeat);
  }

  #scheduleCheck(wait: Duration): void {
    if (this.#closed) return;
    clearTimeout(this.#checkTimer);
    this.#checkTimer = setTimeout(() => this.#checkProcess(), wait);
  }

  /** Checks that koi-deadman answers. Starts one if none runs, and kills one that stays silent. */
  #checkProcess(): void {
    this.#restore();
    const process = this.#process;
    if (process === undefined || process.over) {
      this.#start(this.#appoint());
      return;
    }
    const { heartbeat, log } = this.#options;
    this.#scheduleCheck(process.armed && !this.#isNeeded ? REST_BEATS * heartbeat : heartbeat);
    if (process.beat()) return;
    log.error('koi-deadman is not responding: replacing it');
    process.kill();
  }

  // Replaces a koi-deadman that has ended. A new one is started only here and if there was none, so there are never
  // two.
  #onExit(process: DeadmanProcess, how: string): void {
    if (this.#closed || process !== this.#process) return;
    this.#options.log.error(`koi-deadman is not running: ${how}`);
    this.#restore();
    const appointment = this.#appoint();
    endJobs(this.#directory);
    // If it has died during a demotion, this process continues that, before there is another koi-deadman.
    const { epoch } = this.#lease;
    if (!this.#demotion.isFree(epoch)) this.#demotion.collectResult(epoch);
    if (process.answered) this.#start(appointment);
    else this.#scheduleCheck(START_EVERY);
  }

  #stop(): void {
    this.#closed = true;
    clearTimeout(this.#checkTimer);
    this.#demotion.stop();
  }
}

/** The file systems in memory, by their numbers in statfs(2): tmpfs and ramfs. */
const IN_MEMORY: ReadonlySet<number> = new Set([0x01021994, 0x858458f6]);

/**
 * Returns a warning if the state directory is on a disk, or an empty string if it is in memory. koi-runner and
 * koi-deadman wait for each write of lease data. If that disk hung, nothing would be demoted.
 */
export function stateDiskWarning(stateDirectory: string): string {
  if (IN_MEMORY.has(statfsSync(stateDirectory).type)) return '';
  return (
    `runner.stateDirectory: ${stateDirectory} is on a disk: if that disk hangs, ` +
    'services will not be demoted when a lease expires. Use a directory on a tmpfs, such as /run/koi'
  );
}
