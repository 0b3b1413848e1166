// Timers of programs that stand still while their whole host is paused. Without a pause they are the plain timers.

export interface Timers {
  readonly now: number;
  after(delay: number, run: () => void): () => void;
}

interface Pause {
  readonly since: number;
  /** Whether the host's clock counts it. Otherwise all timers are late by its length. */
  readonly isCounted: boolean;
  readonly held: (() => void)[];
}

export class PausableTimers implements Timers {
  readonly #timers: Timers;
  #pause: Pause | undefined;
  /** The length of all pauses that the clock has not counted. */
  #missed = 0;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get now(): number {
    const pause = this.#pause;
    return (pause?.isCounted === false ? pause.since : this.#timers.now) - this.#missed;
  }

  get isOn(): boolean {
    return this.#pause !== undefined;
  }

  after(delay: number, run: () => void): () => void {
    const due = this.now + delay;
    let missed = this.#missed;
    let isLive = true;
    const fire = () => {
      if (!isLive) return;
      if (missed === this.#missed) return run();
      missed = this.#missed;
      callOff = this.#timers.after(due - this.now, () => this.whenOver(fire));
    };
    let callOff = this.#timers.after(delay, () => this.whenOver(fire));
    return () => {
      isLive = false;
      callOff();
    };
  }

  /** Calls back at once, or at the end of the pause. */
  whenOver(run: () => void): void {
    if (this.#pause === undefined) run();
    else this.#pause.held.push(run);
  }

  begin(isCounted: boolean): void {
    this.#pause ??= { since: this.#timers.now, isCounted, held: [] };
  }

  end(): void {
    const pause = this.#pause;
    if (pause === undefined) return;
    this.#pause = undefined;
    if (!pause.isCounted) this.#missed += this.#timers.now - pause.since;
    for (const run of pause.held) this.#timers.after(0, () => this.whenOver(run));
  }
}
