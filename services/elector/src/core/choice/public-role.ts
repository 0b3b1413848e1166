// M12: decides which host an elector calls master when a client, such as a load balancer, asks for it. Clients may ask
// any elector, and electors do not tell each other when to stop. So a host is called master only for a short time after
// each report, and a new master only after that time is over on all electors.
import { type Duration, type Instant, LONG_AGO } from '@koi/lib/base/time';
import { isEssential, readReplicaStates, servesAsMaster } from '@koi/lib/protocol/report';
import type { Times } from '../facts/options.ts';
import type { ReportedEntry, Roster, RosterEntry } from './roster.ts';

/** A host keeps the role of its last report for this many heartbeats. */
export const CALLED_HEARTBEATS = 3;

/** P11: after a client has asked for the master, all reports of the master are needed for this long. */
export const ASKED_FOR: Duration = 60_000;

/** P11: how many heartbeats it takes until a master that has sent fewer reports can be called master. */
const RENEWED_HEARTBEATS = 2.5;

/** A host's role as it is shown to clients. `backup` is a standby. */
export type PublicRole = 'master' | 'backup' | 'read-replica' | 'none';

/** Tracks the roles that clients are shown for the hosts of one group. */
export class PublicRoles {
  readonly #roster: Roster;
  readonly #times: Times;
  /** The runner that was first heard to be master in the newest epoch, and since when. */
  #newest = { epoch: 0, runner: '', since: LONG_AGO };
  #askedAt: Instant = LONG_AGO;

  constructor(roster: Roster, times: Times) {
    this.#roster = roster;
    this.#times = times;
  }

  /** Records the runner as the newest master if its report holds a newer epoch. */
  note({ name, report }: ReportedEntry, now: Instant): void {
    const { epoch, released } = report;
    if (epoch <= this.#newest.epoch || epoch <= released) return;
    this.#newest = { epoch, runner: name, since: now };
  }

  /** P11: records that a client has asked about the present master. */
  ask(now: Instant): void {
    this.#askedAt = now;
  }

  /** P11: whether clients rely on all reports of this runner. */
  needsAll({ report }: RosterEntry, now: Instant): boolean {
    return report?.state === 'master' && now < this.#askedAt + ASKED_FOR;
  }

  /** The host that reports that it is master. Undefined if there is none. */
  reported(now: Instant): ReportedEntry | undefined {
    const { epoch, runner } = this.#newest;
    const entry = this.#roster.get(runner);
    if (!this.#roster.heard(entry, now) || entry.report.epoch !== epoch) return undefined;
    return servesAsMaster(entry.report) ? entry : undefined;
  }

  /** The host that is called master. Undefined if there is none. */
  master(now: Instant): string | undefined {
    const entry = this.reported(now);
    if (entry === undefined) return undefined;
    const { since } = this.#newest;
    const { drift } = this.#times;
    const { leaseLeft = Number.POSITIVE_INFINITY } = entry.report;
    const until = entry.sentAfter + Math.min(this.#calledFor, leaseLeft * (1 - drift));
    return now >= since + this.#calledFor * (1 + drift) && now < until ? entry.name : undefined;
  }

  /** P11: whether the master was asked for all reports a moment ago, so that it may soon be called master. */
  awaitsReports(now: Instant): boolean {
    const { fewerReportsUntil = LONG_AGO } = this.reported(now) ?? {};
    const soon = fewerReportsUntil + RENEWED_HEARTBEATS * this.#times.heartbeat;
    return now < soon && this.master(now) === undefined;
  }

  of(name: string, now: Instant): PublicRole {
    if (this.master(now) === name) return 'master';
    const entry = this.#roster.get(name);
    if (!this.#roster.heard(entry, now)) return 'none';
    const { state, services } = entry.report;
    if (state === 'standby') return 'backup';
    const states = readReplicaStates(entry.report);
    const serves = states.length > 0 && states.every((one) => one === 'serving');
    const runs = services.filter(isEssential).every((one) => one.state === 'started');
    return state === 'live' && serves && runs ? 'read-replica' : 'none';
  }

  get #calledFor(): Duration {
    return CALLED_HEARTBEATS * this.#times.heartbeat;
  }
}
