// Notes whether this runner is in contact with any elector, and which ones need all reports (P11). Without contact
// it counts as disconnected, but its services stay as they are. A master is demoted only when its lease ends.
import type { Pace } from '@koi/lib/base/pace';
import { type Duration, describeDuration, type Instant, LONG_AGO, NEVER } from '@koi/lib/base/time';
import type { Say } from '../facts/effect.ts';

/** After so many heartbeats without a message from any elector, the runner is disconnected. */
export const SILENT_HEARTBEATS = 3;

type Needs = Partial<Record<keyof Pace, boolean | undefined>>;

export class ElectorContact {
  /** Whether any elector was heard recently. */
  open = false;
  readonly #heartbeat: Duration;
  readonly #say: Say;
  /** The connected electors, each with the pace of reports that is enough for it (P11). */
  readonly #paces = new Map<string, keyof Pace | undefined>();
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
    return [...this.#paces.values()].includes(undefined);
  }

  /** P11: whether the leader needs a report for each renewal of its own lease. */
  get needsCalm(): boolean {
    return [...this.#paces.values()].includes('calm');
  }

  /** P11: the electors that need fewer reports than that. */
  get wantingFewer(): readonly string[] {
    return [...this.#paces].flatMap(([elector, pace]) => (pace === 'fewer' ? [elector] : []));
  }

  /** Records a message from an elector, and what it says about the reports that it needs. */
  hear(elector: string, { fewer, calm }: Needs, now: Instant): void {
    this.#paces.set(elector, fewer ? 'fewer' : calm ? 'calm' : undefined);
    if (!this.open) this.#say('info', 'in contact with the electors');
    this.open = true;
    this.#heardAt = now;
  }

  lose(elector: string): void {
    this.#paces.delete(elector);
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
