// Simulates one demotion by the deadman: first by scripts in order of priority, and with SIGKILL when their time is
// over. It continues only while the deadman's process lives, and pauses with it. Scripts that it has started continue
// in any case.
import type { TakenDown } from '../../../services/runner/src/core/facts/input.ts';
import type { SimProcess } from '../simulation/sim-process.ts';
import type { SimulatedScripts } from './simulated-scripts.ts';

/** A service that is or may be promoted. They are listed in the order of demotion. */
export interface Watched {
  readonly name: string;
  readonly priority: number | undefined;
  /** S1: for how long its demotion may suspend it. */
  readonly suspendFor?: number | undefined;
  /** L1: whether it has never been promoted here. */
  readonly isOnlyAssumed?: boolean | undefined;
}

export interface TakedownOptions {
  readonly process: SimProcess;
  readonly scripts: SimulatedScripts;
  readonly demoteGrace: number;
  /** How long after the end of the lease everything that is still promoted is killed. */
  readonly killAfter: number;
  readonly epoch: number;
  /** When the lease ended, by the host's clock. */
  readonly endedAt: number;
  readonly nextRun: () => number;
  readonly onDone: (services: readonly DownService[]) => void;
}

export interface DownService {
  readonly name: string;
  readonly outcome: TakenDown;
}

export class Takedown {
  readonly #options: TakedownOptions;
  readonly #freezes: readonly Watched[];
  #left: readonly Watched[];
  readonly #outcomes = new Map<string, TakenDown>();
  #over = false;
  killing = false;

  constructor(options: TakedownOptions, watched: readonly Watched[]) {
    this.#options = options;
    this.#left = watched;
    this.#freezes = watched.filter(({ suspendFor }) => suspendFor !== undefined);
  }

  begin(): void {
    const { scripts, process, endedAt, killAfter } = this.#options;
    for (const { name } of this.#left) scripts.interrupt(name);
    process.clock.at(endedAt + killAfter, () => this.#kill());
    for (const service of this.#freezes) this.#demoteWhenIdle(service);
    this.#next();
  }

  /** F6: whether it freezes this service, which then has no priority. */
  freezes(service: string): boolean {
    return this.#freezes.some(({ name }) => name === service);
  }

  #next(): void {
    const next = this.#left.find(({ name }) => !this.freezes(name));
    if (next !== undefined) this.#demoteWhenIdle(next);
  }

  #demoteWhenIdle(service: Watched): void {
    const { scripts, process } = this.#options;
    scripts.whenIdle(service.name, () => process.deliver(() => this.#demote(service)));
  }

  #demote({ name }: Watched): void {
    if (this.#over || this.killing) return;
    const { scripts } = this.#options;
    // The runner's own demote or stop may have demoted the service meanwhile.
    if (!scripts.standing(name).promoted) this.#down(name);
    else this.#run(name, 'demote', (succeeded) => succeeded && this.#down(name));
  }

  #down(service: string): void {
    if (this.#over || this.killing) return;
    this.#left = this.#left.filter(({ name }) => name !== service);
    const isSuspended = this.#options.scripts.isSuspended(service);
    this.#outcomes.set(service, isSuspended ? 'suspended' : 'demoted');
    if (this.#left.length === 0) this.#done();
    else if (!this.freezes(service)) this.#next();
  }

  #kill(): void {
    if (this.#over || this.#left.length === 0) return;
    this.killing = true;
    const { scripts, process } = this.#options;
    const left = this.#left;
    let waiting = left.length;
    const ended = (name: string, isStopped: boolean) => {
      const isDown = isStopped || left.some((one) => one.name === name && one.isOnlyAssumed);
      this.#outcomes.set(name, isDown ? 'killed' : 'stop-failed');
      waiting -= 1;
      if (waiting === 0) this.#done();
    };
    const stop = (name: string) =>
      scripts.whenIdle(name, () =>
        process.deliver(() => this.#run(name, 'stop', (isStopped) => ended(name, isStopped))),
      );
    for (const { name } of left) scripts.kill(name, () => process.deliver(() => stop(name)));
  }

  #run(service: string, action: 'demote' | 'stop', onEnd: (succeeded: boolean) => void): void {
    const { scripts, demoteGrace, epoch, nextRun, process } = this.#options;
    if (this.#over) return;
    const { suspendFor } = this.#left.find(({ name }) => name === service) ?? {};
    const environment = {
      promoted: true,
      state: 'standby',
      epoch,
      master: undefined,
      ...(action === 'demote' && suspendFor && { reason: 'lost-lease' as const, suspendFor }),
    } as const;
    scripts.run({
      run: nextRun(),
      service,
      action,
      timeout: demoteGrace,
      environment,
      onEnd: (end) => process.deliver(() => onEnd(end.kind === 'exited' && end.code === 0)),
    });
  }

  #done(): void {
    if (this.#over) return;
    this.#over = true;
    this.#options.onDone([...this.#outcomes].map(([name, outcome]) => ({ name, outcome })));
  }

  /** Gives up: the process that ended the deadman does the remaining work. */
  abandon(): void {
    this.#over = true;
  }
}
