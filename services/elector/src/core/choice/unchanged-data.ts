// Remembers since when each host has reported the same data during a request to seal (D11). A service that cannot seal
// looks like one that is still replaying its log, except that its data do not change.
import type { Duration, Instant } from '@koi/lib/base/time';
import type { ReportedEntry, Roster } from './roster.ts';

export class UnchangedData {
  #hosts = new Map<string, { readonly state: string; readonly since: Instant }>();

  /**
   * Records the data that each heard host reports now. `seal` is the number of the open request. Without one, all is
   * forgotten.
   */
  update(roster: Roster, seal: number | undefined, now: Instant): void {
    const before = this.#hosts;
    if (seal === undefined) {
      before.clear();
      return;
    }
    this.#hosts = new Map();
    for (const entry of roster.all()) {
      if (!roster.heard(entry, now)) continue;
      const state = stateOf(entry, seal);
      const known = before.get(entry.name);
      this.#hosts.set(entry.name, known?.state === state ? known : { state, since: now });
    }
  }

  /** For how long a host has been heard with the same data. */
  durationOf(host: string, now: Instant): Duration {
    return now - (this.#hosts.get(host)?.since ?? now);
  }
}

function stateOf({ session, report }: ReportedEntry, seal: number): string {
  const services = report.services.flatMap(({ data, replication }) =>
    replication === undefined ? [] : `${data} ${replication.sealed === seal}`,
  );
  return [session, ...services].join();
}
