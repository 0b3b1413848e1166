// P1: refuses daemons whose version of koi is too old, and remembers them for the cluster's warnings.
import { formatIdentity, type Identity } from '@koi/lib/base/identity';
import type { Clock, Duration, Instant } from '@koi/lib/base/time';
import { type Build, describeOutdated, isOutdated } from '@koi/lib/base/version';
import { koiError } from '@koi/lib/rpc/errors';

/** How long a warning lasts. A daemon that is still running connects again within this time. */
export const WARNED_FOR: Duration = 10_000;

/** The most warnings at a time. Without certificates, callers may have any names. */
const WARNINGS_MAX = 16;

export class OutdatedPeers {
  readonly #clock: Pick<Clock, 'now'>;
  /** The last refusal of each daemon, by its identity. */
  readonly #refusals = new Map<string, { at: Instant; version: string; text: string }>();

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** Throws if the daemon's version is too old. */
  check({ role, name }: Identity, version: string): void {
    if (!isOutdated(version)) return;
    const text = describeOutdated(`${role} ${name}`, version);
    if (this.#recent().size < WARNINGS_MAX)
      this.#refusals.set(formatIdentity({ role, name }), { at: this.#clock.now(), version, text });
    throw koiError('PROTOCOL_MISMATCH', text);
  }

  /** Returns a warning for each daemon that was refused recently. */
  warnings(): readonly string[] {
    return [...this.#recent().values()].map(({ text }) => text).sort();
  }

  /** Returns the build of a daemon that was refused recently. It shows that the daemon's host is still running. */
  buildOf(daemon: Identity): Build | undefined {
    const refusal = this.#recent().get(formatIdentity(daemon));
    return refusal && { version: refusal.version, commit: '' };
  }

  #recent() {
    for (const [identity, { at }] of this.#refusals) {
      if (this.#clock.now() >= at + WARNED_FOR) this.#refusals.delete(identity);
    }
    return this.#refusals;
  }
}
