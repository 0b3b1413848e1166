// Collects the refusals of all hosts, so that one run of `add-service` names everything that the user has to correct.
import { EXIT, Failure, refused } from '@koi/lib/terminal/command-failure';

type Named = { readonly name: string };

/** A collection of refusals, which are thrown together as one error. */
export class Obstacles {
  /** The refusals by message, without duplicates: each standby's comparison repeats a fault of the primary. */
  readonly #failures = new Map<string, Failure>();
  readonly #hosts = new Set<string>();

  get areNone(): boolean {
    return this.#failures.size === 0;
  }

  /** Whether a refusal was recorded for this host. */
  areOn({ name }: Named): boolean {
    return this.#hosts.has(name);
  }

  /** Records a refusal. Any other error is rethrown. */
  add(error: unknown, host?: Named): undefined {
    if (!(error instanceof Failure) || error.exitCode !== EXIT.REFUSED) throw error;
    this.#failures.set(error.message, error);
    if (host !== undefined) this.#hosts.add(host.name);
  }

  /** Returns the result of `work`. If it throws a refusal, records that and returns undefined. */
  try<Value>(work: () => Value, host?: Named): Value | undefined {
    try {
      return work();
    } catch (error) {
      return this.add(error, host);
    }
  }

  /** Returns one error with all refusals. If there are several, each has its remedies below it. */
  failure(...hints: readonly string[]): Failure {
    const all = [...this.#failures.values()];
    const [only] = all.length === 1 ? all : [];
    if (only !== undefined) return refused(only.message, ...only.hints, ...hints);
    const lines = all.flatMap((one) => [one.message, ...one.hints.map((hint) => `  ${hint}`)]);
    return refused(lines.join('\n'), ...hints);
  }

  /** Throws all recorded refusals, if there are any. */
  requireNone(...hints: readonly string[]): void {
    if (!this.areNone) throw this.failure(...hints);
  }
}
