// Collects the refusals of all hosts, so that one run of `add-service` names all that people have to mend.
import { EXIT, Failure, refused } from '@koi/lib/terminal/command-failure';

type Named = { readonly name: string };

export class Obstacles {
  /** By their messages: each standby's comparison repeats a fault of the primary. */
  readonly #failures = new Map<string, Failure>();
  readonly #hosts = new Set<string>();

  get areNone(): boolean {
    return this.#failures.size === 0;
  }

  areOn({ name }: Named): boolean {
    return this.#hosts.has(name);
  }

  /** Any other error than a refusal is thrown again. */
  add(error: unknown, host?: Named): undefined {
    if (!(error instanceof Failure) || error.exitCode !== EXIT.REFUSED) throw error;
    this.#failures.set(error.message, error);
    if (host !== undefined) this.#hosts.add(host.name);
  }

  /** Undefined: `work` has refused. */
  try<Value>(work: () => Value, host?: Named): Value | undefined {
    try {
      return work();
    } catch (error) {
      return this.add(error, host);
    }
  }

  /** Of several obstacles, each has its remedies below it. */
  failure(...hints: readonly string[]): Failure {
    const all = [...this.#failures.values()];
    const [only] = all.length === 1 ? all : [];
    if (only !== undefined) return refused(only.message, ...only.hints, ...hints);
    const lines = all.flatMap((one) => [one.message, ...one.hints.map((hint) => `  ${hint}`)]);
    return refused(lines.join('\n'), ...hints);
  }

  requireNone(...hints: readonly string[]): void {
    if (!this.areNone) throw this.failure(...hints);
  }
}
