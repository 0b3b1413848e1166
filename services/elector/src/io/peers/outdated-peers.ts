// P1: refuses daemons whose version of koi is too old, and remembers them for the cluster's warnings.
import type { Identity } from '@koi/lib/base/identity';
import type { Clock, Duration, Instant } from '@koi/lib/base/time';
import { describeOutdated, isOutdated } from '@koi/lib/base/version';
import { koiError } from '@koi/lib/rpc/errors';

/** How long a warning lasts. A daemon that is still running connects again within this time. */
export const WARNED_FOR: Duration = 10_000;

/** The most warnings at a time. Without certificates, callers may have any names. */
const WARNINGS_MAX = 16;

export class OutdatedPeers {
  readonly #clock: Pick<Clock, 'now'>;
  /** For each warning, when its daemon was last refused. */
  readonly #refusedAt = new Map<string, Instant>();

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** Throws if the daemon's version is too old. */
  check({ role, name }: Identity, version: string): void {
    if (!isOutdated(version)) return;
    const text = describeOutdated(`${role} ${name}`, version);
    if (this.warnings().length < WARNINGS_MAX) this.#refusedAt.set(text, this.#clock.now());
    throw koiError('PROTOCOL_MISMATCH', text);
  }

  /** Returns a warning for each daemon that was refused recently. */
  warnings(): readonly string[] {
    for (const [text, at] of this.#refusedAt) {
      if (this.#clock.now() >= at + WARNED_FOR) this.#refusedAt.delete(text);
    }
    return [...this.#refusedAt.keys()].sort();
  }
}
