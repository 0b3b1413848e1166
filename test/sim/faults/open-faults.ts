// The active faults of a storm with the functions that repair them, and counts of the faults that had an effect.
import type { Simulation } from '../simulation/simulation.ts';

/** How soon a correction that a trial has put off is tried again. */
const CORRECTS_AFTER_TRIAL = 100;

export class OpenFaults {
  readonly #sim: Simulation;
  /** The functions that repair the active faults. */
  readonly #mends = new Set<() => void>();
  #over = false;
  #brokenUntil = 0;
  /** The functions that correct an administrator's mistakes. */
  readonly #corrections = new Set<() => void>();
  /** Whether a single failure is tried: meanwhile nothing else breaks, and no mistake is corrected. */
  isHeld = false;
  /** How often an administrator has done something to a database, and when last. */
  acts = 0;
  actedAt = 0;
  /** Until when a database may have no agent that watches it. */
  unwatchedUntil = 0;
  /** Number of faults applied. */
  strikes = 0;
  /** Number of faults that affected a message, a process, a write, a script or the reading of a clock. */
  effective = 0;
  /** Number of those that hit the present leader or master on purpose. */
  aimed = 0;

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  get over(): boolean {
    return this.#over;
  }

  /** Since when no fault is active; the present time if one is. */
  get quietSince(): number {
    return this.#mends.size > 0 ? this.#sim.now : this.#brokenUntil;
  }

  /** Registers an active fault: `mend` repairs it after `delay`, or earlier if the storm ends. */
  until(delay: number, mend: () => void): void {
    const once = () => {
      if (!this.#mends.delete(once)) return;
      callOff();
      this.#brokenUntil = this.#sim.now;
      mend();
    };
    this.#mends.add(once);
    const callOff = this.#sim.after(this.#over ? 0 : delay, once);
  }

  /** Registers a mistake. It is no active fault, because koi has to know whether it prevents a takeover. */
  untilCorrected(delay: number, correct: () => void): void {
    const once = () => {
      if (this.isHeld) this.#sim.after(CORRECTS_AFTER_TRIAL, once);
      if (this.isHeld || !this.#corrections.delete(once)) return;
      this.actedAt = this.#sim.now;
      correct();
    };
    this.#corrections.add(once);
    this.#sim.after(delay, once);
  }

  /** Begins a trial. Returns a function that ends it, and repairs its failure. */
  hold(mend: () => void): () => void {
    const release = () => {
      if (!this.#mends.delete(release)) return;
      this.isHeld = false;
      this.#brokenUntil = this.#sim.now;
      mend();
    };
    this.isHeld = true;
    this.#mends.add(release);
    return release;
  }

  /** Ends the storm: repairs everything that is still broken. */
  end(): void {
    this.#over = true;
    for (const mend of [...this.#mends, ...this.#corrections]) mend();
  }
}
