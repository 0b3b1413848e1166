// Simulates the deadman, the second process on a runner's host (M4). If koi-runner does not demote after the end of
// its lease, the deadman does, by the host's clock, and leaves the result in a file. The lock and the files belong to
// the host and survive both processes. In production the deadman is a shell script.
import { type DeadmanTimes, deadmanTimes } from '@koi/lib/config/lost-lease-times';
import type { LeaseUpdate } from '../../../services/runner/src/core/facts/effect.ts';
import type { Random } from '../simulation/random.ts';
import { SimProcess } from '../simulation/sim-process.ts';
import type { Simulation } from '../simulation/simulation.ts';
import type { Machine } from './machine.ts';
import { type DownService, Takedown, type Watched } from './sim-takedown.ts';
import type { SimWatchdog } from './sim-watchdog.ts';
import type { SimulatedScripts } from './simulated-scripts.ts';

/** The largest delay from the resolution of /proc/uptime and the speed of a shell. */
const LATE_MAX = 20;

/** The result of a demotion by the deadman. */
export interface DeadmanResult {
  readonly epoch: number;
  /** The time from the end of the lease to the end of the demotion. */
  readonly after: number;
  readonly services: readonly DownService[];
}

export interface SimDeadmanOptions {
  readonly name: string;
  readonly sim: Simulation;
  readonly host: Machine;
  readonly random: Random;
  readonly scripts: SimulatedScripts;
  readonly watchdog: SimWatchdog | undefined;
  /** From the protocol times with which the runner started. */
  readonly demoteGrace: () => number;
  /** The runner's process; undefined if it has died. */
  readonly runner: () => SimProcess | undefined;
  /** Kills the runner if it holds the lock and is stuck. */
  readonly killRunner: () => void;
  readonly onActed: (result: DeadmanResult) => void;
}

interface Lock {
  readonly owner: 'runner' | 'deadman';
  readonly epoch: number;
  /** When the lock was taken, by the host's clock. */
  readonly at: number;
}

export class SimDeadman {
  readonly #options: SimDeadmanOptions;
  #process: SimProcess | undefined;
  #lease: LeaseUpdate = { epoch: 0, end: 0, maintenance: false, demoteGrace: 0 };
  #watched: readonly Watched[] = [];
  #lock: Lock | undefined;
  #result: DeadmanResult | undefined;
  #cancel = () => {};
  #takedown: Takedown | undefined;
  #runs = 0;
  #actedAt = 0;

  constructor(options: SimDeadmanOptions) {
    this.#options = options;
  }

  get #demoteGrace(): number {
    return this.#lease.demoteGrace || this.#options.demoteGrace();
  }

  get #times(): DeadmanTimes {
    return deadmanTimes({ demoteGrace: this.#demoteGrace, heartbeat: 0 });
  }

  get process(): SimProcess | undefined {
    return this.#process;
  }

  /** The last lease that the runner passed on. */
  get leased(): LeaseUpdate {
    return this.#lease;
  }

  /** Whether it is taking services down at the moment. */
  get acting(): boolean {
    return this.#takedown !== undefined;
  }

  /** Since when it has been taking services down, in true time; undefined if it is not. */
  get actingSince(): number | undefined {
    return this.acting ? this.#actedAt : undefined;
  }

  /** Whether it has sent SIGKILLs. From then on priorities no longer matter. */
  get killing(): boolean {
    return this.#takedown?.killing ?? false;
  }

  /** F6: whether its present demotion freezes this service. */
  freezes(service: string): boolean {
    return this.#takedown?.freezes(service) ?? false;
  }

  /** Whether the deadman is dead or paused, and cannot act. */
  get stuck(): boolean {
    return this.#process === undefined || this.#process.paused;
  }

  /** Starts a new process and ends the earlier one. */
  arm(): void {
    const { sim, host, random } = this.#options;
    this.end();
    this.#process = new SimProcess(sim, host.clock, random);
    this.#watch();
  }

  /** The process dies. The scripts that it started continue, but nobody receives their results. */
  end(): void {
    this.#process?.end();
    this.#process = undefined;
    this.#cancel();
    this.#takedown?.abandon();
    this.#takedown = undefined;
  }

  /** The host dies, and everything under /run is lost. */
  forget(): void {
    this.end();
    this.lose();
    this.#lock = undefined;
    this.#result = undefined;
  }

  /** Loses the files with the lease and the list of promoted services. */
  lose(): void {
    this.#lease = { epoch: 0, end: 0, maintenance: false, demoteGrace: 0 };
    this.#watched = [];
    this.#options.watchdog?.follow(this.#lease, false);
  }

  /** Receives a new lease. Returns false if the deadman has already started to act on the end of the earlier one. */
  lease(update: LeaseUpdate): boolean {
    this.#lease = update;
    this.#watch();
    return !this.#has(update.epoch);
  }

  /**
   * Receives the list of promoted services. Returns false if the deadman acts or has acted: then nothing may be
   * promoted.
   */
  watch(services: readonly Watched[]): boolean {
    this.#watched = services;
    this.#watch();
    return !this.#has(this.#lease.epoch);
  }

  /** The runner takes the lock. Returns false if the deadman was faster. */
  claim(epoch: number, force: boolean): boolean {
    // The deadman has finished: the runner receives the result and does not repeat the demotion.
    if (this.#has(epoch) && this.resultOf(epoch) !== undefined) return false;
    // A paused deadman would hold the lock until it is too late, so the runner takes the lock from it.
    if (this.#has(epoch) && this.acting && !force && !this.stuck) return false;
    if (this.acting || this.unfinished !== undefined) this.replace();
    this.#lock = { owner: 'runner', epoch, at: this.#options.host.clock.now() };
    return true;
  }

  /** The runner knows the deadman's result, and takes over the lock and the remaining work. */
  settle(epoch: number): void {
    if (this.#has(epoch))
      this.#lock = { owner: 'runner', epoch, at: this.#options.host.clock.now() };
  }

  /**
   * Ends the deadman and the scripts that it started, removes an unfinished demotion's lock, and starts a new
   * deadman.
   */
  replace(): void {
    this.end();
    this.#options.scripts.endForeign();
    if (this.unfinished !== undefined) this.#lock = undefined;
    this.arm();
  }

  /** The epoch of a demotion that the deadman has started and not finished; undefined if there is none. */
  get unfinished(): number | undefined {
    const { owner, epoch } = this.#lock ?? {};
    return owner === 'deadman' && this.#result?.epoch !== epoch ? epoch : undefined;
  }

  /** The result of the deadman's demotion for an epoch; undefined if there is none. */
  resultOf(epoch: number): DeadmanResult | undefined {
    return this.#result?.epoch === epoch ? this.#result : undefined;
  }

  #has(epoch: number): boolean {
    return this.#lock?.owner === 'deadman' && this.#lock.epoch === epoch && epoch > 0;
  }

  #watch(): void {
    this.#cancel();
    const { random, watchdog } = this.#options;
    const { end, maintenance } = this.#lease;
    watchdog?.follow(this.#lease, this.#watched.length > 0);
    if (this.#process === undefined || maintenance || this.#watched.length === 0) return;
    this.#lookAt(end + this.#times.begin + random.between(0, LATE_MAX));
  }

  #lookAt(instant: number): void {
    this.#cancel = this.#process?.clock.at(instant, () => this.#act()) ?? (() => {});
  }

  #act(): void {
    const { host, killRunner, runner } = this.#options;
    const { epoch, end, maintenance } = this.#lease;
    const now = host.clock.now();
    if (this.acting || maintenance || this.#watched.length === 0 || now < end) return;
    // The demotion is finished, and the runner does the rest.
    if (this.resultOf(epoch) !== undefined && this.#has(epoch)) return;
    const owner = runner();
    if (this.#lock?.epoch === epoch && this.#lock.owner === 'runner' && owner !== undefined) {
      if (!this.#isStuck(owner, this.#lock.at)) {
        // The runner is working on the demotion, by the same deadlines.
        this.#lookAt(now + this.#times.atWork);
        return;
      }
      killRunner();
    }
    this.#lock = { owner: 'deadman', epoch, at: now };
    this.#actedAt = this.#options.sim.now;
    this.#takeDown();
  }

  /** Whether a runner that holds the lock makes no progress. */
  #isStuck(runner: SimProcess, lockedAt: number): boolean {
    const { fence, killed, takeover, patience, latePatience } = this.#times;
    const { end } = this.#lease;
    const now = this.#options.host.clock.now();
    const base = lockedAt - end < fence ? end : lockedAt;
    const { silence } = runner;
    if (silence > (now >= base + fence ? latePatience : patience)) return true;
    return now >= base + takeover && now - silence < base + killed;
  }

  #takeDown(): void {
    const { scripts, sim, name, host } = this.#options;
    const demoteGrace = this.#demoteGrace;
    const killAfter = this.#times.kill;
    const { epoch, end: endedAt } = this.#lease;
    if (this.#process === undefined) return;
    sim.say(`deadman of ${name}`, `acts: the lease of epoch ${epoch} is over`);
    const nextRun = () => {
      this.#runs -= 1;
      return this.#runs;
    };
    const onDone = (services: readonly DownService[]) => {
      this.#takedown = undefined;
      this.#result = { epoch, after: host.clock.now() - endedAt, services };
      if (services.every(({ outcome }) => outcome !== 'stop-failed'))
        this.#options.watchdog?.follow({ ...this.#lease, epoch, isDown: true }, true);
      sim.say(`deadman of ${name}`, `has acted for epoch ${epoch}`);
      this.#options.onActed(this.#result);
    };
    this.#takedown = new Takedown(
      { process: this.#process, scripts, demoteGrace, killAfter, epoch, endedAt, nextRun, onDone },
      this.#watched,
    );
    this.#takedown.begin();
  }
}
