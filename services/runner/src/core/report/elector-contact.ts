// Notes whether this runner is in contact with any elector, and which ones need all reports (P11). Without contact
// it counts as disconnected, but its services stay as they are. A master is demoted only when its lease ends.
import { type Duration, describeDuration, type Instant, LONG_AGO, NEVER } from '@koi/lib/base/time';
import type { Say } from '../facts/effect.ts';

/** After so many heartbeats without a message from any elector, the runner is disconnected. */
export const SILENT_HEARTBEATS = 3;

export class ElectorContact {
  /** Whether any elector was heard recently. */
  open = false;
  readonly #heartbeat: Duration;
  readonly #say: Say;
  /** The connected electors, and whether each of them needs only every fifth report (P11). */
  readonly #fewer = new Map<string, boolean>();
  #heardAt: Instant = LONG_AGO;

  constructor(heartbeat: Duration, say: Say) {
    this.#heartbeat = heartbeat;
    this.#say = say;
  }

  get deadline(): Instant {
    return this.open ? this.#heardAt + SILENT_HEARTBEATS * this.#heartbeat : NEVER;
  }

  /** P11: whether any elector needs every report. */
  get needsAll(): boolean {
    return [...this.#fewer.values()].includes(false);
  }

  /** P11: the electors that need only every fifth report. */
  get wantingFewer(): readonly string[] {
    return [...this.#fewer].flatMap(([elector, fewer]) => (fewer ? [elector] : []));
  }

  /** Records a message from an elector. `fewer`: that elector needs only every fifth report. */
  hear(elector: string, fewer: boolean | undefined, now: Instant): void {
    this.#fewer.set(elector, fewer === true);
    if (!this.open) this.#say('info', 'in contact with the electors');
    this.open = true;
    this.#heardAt = now;
  }

  lose(elector: string): void {
    this.#fewer.delete(elector);
    this.#say('warn', `lost the connection to elector ${elector}`);
  }

  /**
   * Marks the contact as lost if all electors have been silent for too long. With `sendsFewer`, their silence so far
   * does not count, since they had nothing to answer (P11).
   */
  expire(sendsFewer: boolean, now: Instant): void {
    if (sendsFewer) this.#heardAt = Math.max(this.#heardAt, now - this.#heartbeat);
    if (now < this.deadline) return;
    this.open = false;
    const silence = describeDuration(now - this.#heardAt);
    this.#say('warn', `no elector has responded for ${silence}: services are left as they are`);
  }
}
