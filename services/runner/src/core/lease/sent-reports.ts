// Remembers when this runner sent its reports, because a lease counts from the report that it answers (M1). A broken
// stream may carry reports but no replies. Then the leader would count leases that never arrive here. So each report
// says for how long earlier ones on its stream have had no reply, and its lease is shorter by that time.
import type { Duration, Instant } from '@koi/lib/base/time';
import type { Report } from '@koi/lib/protocol/report';

/** The number of reports that are remembered. A lease that answers an older one is ignored. */
export const REPORTS_REMEMBERED = 64;

/**
 * The least age that is given for an unanswered report. Two reports may leave at the same moment, and 0 would mean that
 * no reply is missing.
 */
const UNANSWERED_MIN: Duration = 1;

/** The reports that this runner has sent, or those on one of its streams. */
export class SentReports {
  readonly #sentAt = new Map<number, Instant>();

  /** Remembers that a report is sent now. */
  note(number: number, now: Instant): void {
    this.#sentAt.set(number, now);
    const [oldest = number] = this.#sentAt.keys();
    if (this.#sentAt.size > REPORTS_REMEMBERED) this.#sentAt.delete(oldest);
  }

  /** When a report was sent. Undefined: not by this process, or too long ago to be remembered. */
  sentAt(number: number): Instant | undefined {
    return this.#sentAt.get(number);
  }

  /**
   * Records a report that is sent on this stream now. Returns it with the age of the oldest unanswered report added, if
   * there is one.
   */
  told(report: Report, now: Instant): Report {
    const missesReply = this.#sentAt.size > 0;
    this.note(report.number, now);
    const [oldest = now] = this.#sentAt.values();
    return missesReply ? { ...report, unanswered: Math.max(UNANSWERED_MIN, now - oldest) } : report;
  }

  /** Forgets the report that a reply has answered, and all earlier ones. */
  replied(number: number): void {
    for (const sent of this.#sentAt.keys()) if (sent <= number) this.#sentAt.delete(sent);
  }
}
