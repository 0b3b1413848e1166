// Simulates what services report in addition to their exit codes, such as how much data they have, and keeps the
// cluster's value that each of them received. A storm draws the reports at random, and a story sets them.
import type { ScriptEnvironment } from '../../../services/runner/src/core/facts/effect.ts';
import type { ScriptReport } from '../../../services/runner/src/core/facts/input.ts';
import type { Talks } from '../plan/plan.ts';
import type { Random } from '../simulation/random.ts';
import type { Truth } from './service-truth.ts';

/** Above every default limit. */
const SLOW_BACKLOG = 600_000;

export class ServiceSpeech {
  /** Separate from the scripts' own stream, so that these draws do not change what the scripts do. */
  readonly #random: Random;
  /** A stream of its own again, for what makes a switchover slow. */
  readonly #moods: Random;
  #talks: Talks | undefined;
  /** Set by a story: how much data every service reports, and the value that it asks the cluster to keep. */
  data: string | undefined;
  value: string | undefined;
  /** Whether every promote declines (true), or only that of the named service. */
  unwilling: boolean | string = false;
  /** Set by a story: whether every `before-demote` declines, and the backlog that every status reports. */
  clings = false;
  backlog: number | undefined;
  /** Whether only a database has data: other services with data would keep it from being suspended (S1). */
  isDataless = false;
  /** The last value from the cluster that each service received. */
  readonly heard = new Map<string, string>();

  constructor(random: Random, moods: Random, talks: Talks | undefined) {
    this.#random = random;
    this.#moods = moods;
    this.#talks = talks;
  }

  /**
   * What a status reports in addition to its exit code: an amount of data close to the master's, and on the master
   * also a value for the cluster to keep.
   */
  inStatus({ promoted, promotions }: Truth, now: number): ScriptReport {
    if (this.#talks === undefined || this.isDataless)
      return { data: this.data, value: this.value, ...this.#health() };
    const behind = promoted ? 0 : this.#random.between(0, 5);
    const data = `1.${Math.max(0, Math.floor(now / 100 - behind))}`;
    return promoted ? { data, value: `promotion ${promotions}` } : { data, ...this.#health() };
  }

  /** In a storm, a standby is too slow for a takeover now and then. */
  #health(): ScriptReport {
    const isSlow = this.#talks !== undefined && this.#moods.chance(this.#talks.declines / 4);
    const backlog = isSlow ? SLOW_BACKLOG : this.backlog;
    if (backlog === undefined) return {};
    const takeover = { backlog, promotion: 0, text: '' };
    return { health: { checks: [], lags: [], progress: undefined, takeover } };
  }

  /** Whether a `before-demote` that ends now has declined (M15). */
  declinesSwitchover(): boolean {
    return this.clings || this.#moods.chance(this.#talks?.declines ?? 0);
  }

  /** Whether a story has set this service to decline promotion. */
  refuses(service: string): boolean {
    return this.unwilling === true || this.unwilling === service;
  }

  /** Whether a promote that ends now has declined. */
  declines(service: string): boolean {
    return this.refuses(service) || this.#random.chance(this.#talks?.declines ?? 0);
  }

  /** Makes services stop declining by chance. */
  behave(): void {
    if (this.#talks !== undefined) this.#talks = { ...this.#talks, declines: 0 };
  }

  hear(service: string, { value }: ScriptEnvironment): void {
    if (value !== undefined) this.heard.set(service, value);
  }
}
