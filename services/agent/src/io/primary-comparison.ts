// Keeps the known differences between a standby and one primary (T5). They outlast the primary's death, since the
// leader then prefers a standby without a failed check. Another primary needs another comparison.
import type { Duration } from '@koi/lib/base/time';
import type { Probe } from '../core/facts/check.ts';
import { NO_WAIT, waitAfter } from '../core/rules/comparison-wait.ts';
import type { Comparison, Difference } from '../core/rules/differences.ts';
import { RepeatedProbe } from './repeated-probe.ts';
import { now } from './waiting.ts';

type Findings = Omit<Comparison, 'uncomparedFor'>;

export class PrimaryComparison {
  readonly primary: string;
  #findings: Findings = { differences: [], madeAt: undefined };
  #wait = NO_WAIT;

  constructor(primary: string) {
    this.primary = primary;
  }

  get result(): Comparison {
    return { ...this.#findings, uncomparedFor: this.#wait.time };
  }

  /** Updates the given findings, and keeps the others. */
  note(findings: Partial<Findings>): void {
    this.#findings = { ...this.#findings, ...findings };
  }

  /**
   * Updates, at each observation, for how long the standby has not been compared. Only time with a working primary
   * counts.
   */
  countObservation(hasPrimary: boolean): void {
    this.#wait = waitAfter(this.#wait, { madeAt: this.#findings.madeAt, hasPrimary }, now());
  }
}

/**
 * A comparison that runs in the background, for a database that queries both servers each time. No status waits for it.
 */
export class RepeatedComparison extends PrimaryComparison {
  readonly #probe: RepeatedProbe;

  /** `onChange` is called when the attempts start or cease to fail. */
  constructor(
    primary: string,
    findDifferences: () => Promise<readonly Difference[]>,
    onChange?: () => void,
  ) {
    super(primary);
    this.#probe = new RepeatedProbe(async () => {
      const madeAt = now();
      this.note({ differences: await findDifferences(), madeAt, failure: undefined });
    }, onChange);
  }

  /** The result of the last attempt. The database decides whether the comparison or another check reports a failure. */
  get lastAttempt(): Probe | undefined {
    return this.#probe.result;
  }

  /** Starts a comparison if the last one is older than `every`, or if `circumstances` has changed. */
  refresh(every: Duration, circumstances?: string): void {
    void this.#probe.refresh(every, circumstances);
  }
}
