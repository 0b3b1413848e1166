// Finds out what still runs on this host if the record of the previous koi-runner process is lost (M6). Services may
// still be promoted, and other hosts wait no longer than for a dead host. So a service whose status does not soon tell
// that it is a backup is demoted, even if no leader is heard.
import { type Duration, type Instant, NEVER } from '@koi/lib/base/time';
import type { RunnerRecord } from '../facts/record.ts';
import type { Supervision } from '../service/supervision.ts';

/** How long the status scripts may take, and how long to wait for a leader that may report maintenance. */
export const STATUS_WAIT_HEARTBEATS = 3;

/** The services whose state is unknown because no record of them exists. */
export class LostRecord {
  deadline: Instant = NEVER;
  /** M2: whether the services directory is still unread: until then, unknown services may be promoted. */
  unread: boolean;
  readonly #statusTimeout: Duration;
  readonly #supervision: Supervision;

  constructor(
    heartbeat: Duration,
    supervision: Supervision,
    now: Instant,
    found: RunnerRecord | undefined,
  ) {
    this.#statusTimeout = STATUS_WAIT_HEARTBEATS * heartbeat;
    this.#supervision = supervision;
    this.unread = found?.lost === true;
    if (this.unread || this.#doubtful) this.deadline = now + this.#statusTimeout;
  }

  get record(): Pick<RunnerRecord, 'lost'> {
    return this.unread ? { lost: true } : {};
  }

  /**
   * Marks the state of all services as unknown, when the services directory is first read after the record was lost.
   */
  onFolder(): void {
    if (!this.unread) return;
    this.unread = false;
    for (const service of this.#supervision.services) service.suspect();
  }

  /** Demotes services that are still in doubt when the time is over, but not during maintenance (M8). */
  expire(maintenance: boolean, now: Instant): void {
    if (now < this.deadline) return;
    this.deadline = this.unread || maintenance ? now + this.#statusTimeout : NEVER;
    if (maintenance) return;
    for (const service of this.#supervision.services) service.hurry();
    if (this.#doubtful) this.#supervision.goDown();
  }

  get #doubtful(): boolean {
    return this.#supervision.services.some(({ inDoubt }) => inDoubt);
  }
}
