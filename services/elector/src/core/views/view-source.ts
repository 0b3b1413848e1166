// The data from which the views of the cluster are made. It also makes a snapshot of the leader's state, with which a
// simulation of failures starts.

import type { Instant, WallTime } from '@koi/lib/base/time';
import { type ReportedEntry, type Roster, uptimeNow } from '../choice/roster.ts';
import type { Charter } from '../facts/charter.ts';
import type { ElectorOptions } from '../facts/options.ts';
import type { ElectorRole } from '../facts/view.ts';
import type { ElectorDependencies } from '../leadership/voter.ts';
import type { Mastership } from '../mastership/mastership.ts';

export interface ViewSource extends Omit<ElectorDependencies, 'outputs'> {
  readonly roster: Roster;
  readonly role: ElectorRole;
  /** The committed charter if this elector leads, otherwise the newest that it has. */
  readonly charter: Charter | undefined;
  readonly leader: string | undefined;
  readonly term: number;
  /** This elector's mastership, if it leads. */
  readonly mastership: Mastership | undefined;
  readonly now: Instant;
  /** The same moment by the wall clock. */
  readonly wall: WallTime;
}

/** The state of the cluster as its leader knows it. */
export interface ClusterSnapshot {
  /** The leader's options. Those of the other electors differ only in the name. */
  readonly options: ElectorOptions;
  readonly term: number;
  readonly charter: Charter;
  /** The electors that are heard and take part, including the leader. */
  readonly electors: readonly string[];
  readonly runners: readonly Pick<ReportedEntry, 'name' | 'session' | 'digest' | 'report'>[];
  /** Whether the death of the master's host would need a link that does not work. Simulated links always work. */
  readonly needsBadLink?: boolean;
}

/**
 * Captures the leader's state for a simulation of failures: the charter, the heard electors, and the heard runners'
 * reports.
 */
export function takeSnapshot(source: ViewSource, charter: Charter): ClusterSnapshot {
  const { options, peers, roster, term, now } = source;
  const others = peers.listed().filter((peer) => peers.heard(peer, now) && peers.agrees(peer));
  const heard = roster.all().filter((entry) => roster.heard(entry, now));
  const runners = heard.map((entry) => {
    const { name, session, digest } = entry;
    // A simulation starts with these reports, so their uptimes must be those of now.
    const uptime = uptimeNow(entry, now);
    // Only some reports have the readings, by which a quick host is preferred.
    const readings = entry.readings && { readings: entry.readings.all };
    return { name, session, digest, report: { ...entry.report, uptime, ...readings } };
  });
  const electors = [options.name, ...others.map(({ name }) => name)].sort();
  return { options, term, charter, electors, runners };
}
