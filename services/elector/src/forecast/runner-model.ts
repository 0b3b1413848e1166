// The model of a runner in a forecast. It starts from the last report and continues as a healthy runner would. Its
// scripts take no time, so the measured time is only koi's share of a failover.
import { type Duration, type Instant, LONG_AGO, NEVER } from '@koi/lib/base/time';
import type { Assignment, Lease, Report } from '@koi/lib/protocol/report';

export class RunnerModel {
  readonly name: string;
  readonly session: string;
  /** When it was promoted in this simulation, if at all. */
  promotedAt: Instant = NEVER;
  /** The last report, or the next one while it is being changed. */
  report: Report;
  readonly #uptime: Duration;
  #leaseEnd: Instant;

  constructor(name: string, session: string, report: Report) {
    this.name = name;
    this.session = session;
    this.report = { ...report, leaderUnheard: false, unanswered: 0, away: 0, failures: [] };
    this.#uptime = report.uptime;
    // The lease is from a leader that is not elected in this simulation yet.
    this.#leaseEnd = report.promoted ? NEVER : LONG_AGO;
  }

  change(part: Partial<Report>): void {
    this.report = { ...this.report, ...part };
  }

  /** Returns the next report. Demotes first if the lease has ended. */
  next(now: Instant): Report {
    if (this.report.promoted && now >= this.#leaseEnd) {
      this.#demote();
      this.change({ leaseEnded: true });
    }
    this.change({ number: this.report.number + 1, uptime: this.#uptime + now });
    return this.report;
  }

  /** Follows an assignment. Returns true if there is something new to report. */
  obey({ target, lease, release, dataRound, seal }: Assignment, now: Instant): boolean {
    const before = JSON.stringify(this.report);
    this.change({ dataRound });
    this.#seal(seal);
    if (lease !== undefined) this.#hold(lease, now);
    if (target !== 'master' && this.report.promoted) this.#demote();
    if (!this.report.promoted && release > this.report.released) this.change({ released: release });
    return before !== JSON.stringify(this.report);
  }

  /** D3: every service that reports its data stops following, if it is told to. */
  #seal(request: number | undefined): void {
    const told = { inForce: 0, commits: undefined, replicas: [], ended: 0, acceptsLoss: false };
    const services = this.report.services.map((service) => {
      const { data: position } = service;
      if (request === undefined || position === undefined) return service;
      const { readReplica } = service.replication ?? {};
      return { ...service, replication: { ...told, sealed: request, position, readReplica } };
    });
    this.change({ services });
  }

  /** Accepts a lease, and promotes at once unless the runner has failed. */
  #hold({ epoch, duration }: Lease, now: Instant): void {
    const { report } = this;
    if (epoch <= report.released || (epoch === report.epoch && report.leaseEnded)) return;
    // The lease counts from the report that it answers, which was sent a moment ago.
    this.#leaseEnd = now + duration;
    if (report.state === 'failed' || report.promoted) return;
    this.promotedAt = now;
    this.change({ state: 'master', epoch, leaseEnded: false, promoted: true });
  }

  #demote(): void {
    const { state } = this.report;
    this.change({ state: state === 'master' ? 'standby' : state, promoted: false });
  }
}
