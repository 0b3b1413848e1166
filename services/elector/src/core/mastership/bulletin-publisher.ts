// Publishes the bulletin for the runners' services: the runners with their addresses, the in-sync sets, and the values
// that the master's services have stored.
import type { Instant } from '@koi/lib/base/time';
import { type Bulletin, bulletinOf, type Member, VALUES_MAX } from '@koi/lib/protocol/bulletin';
import { isEstablished } from '@koi/lib/protocol/report';
import { isOfComparison } from '@koi/lib/protocol/service-health';
import { rejection } from '../choice/eligibility.ts';
import { concernsOnlyItsService, failedChecks, hasFailedCheck } from '../choice/failed-checks.ts';
import type { RosterEntry } from '../choice/roster.ts';
import { homeOrdersOf } from '../choice/service-homes.ts';
import type { Charter } from '../facts/charter.ts';
import type { MastershipDependencies } from '../timeline/timeline-writer.ts';

export class BulletinPublisher {
  readonly #dependencies: MastershipDependencies;

  constructor(dependencies: MastershipDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * The bulletin for a runner. Undefined if it has this one already. One that has not reported yet gets it, too: its
   * services start at once, and would take the cluster for a new one.
   */
  bulletinFor(entry: RosterEntry, charter: Charter): Bulletin | undefined {
    const { report } = entry;
    const { runners, values, inSync, master } = charter;
    const { roster } = this.#dependencies;
    const members = runners.map((name) => {
      const { address = '', sources } = roster.get(name)?.report ?? {};
      const health = entry.name === master && this.#healthOf(name, entry, charter);
      return { name, address, ...(sources && { sources }), ...health };
    });
    const tried = (report?.services ?? [])
      .filter(({ onProbation }) => onProbation)
      .map(({ name }) => name);
    const working =
      tried.length === 0 ? [] : (roster.get(master)?.report?.services ?? []).filter(isEstablished);
    const proven = tried.filter((name) =>
      working.some((one) => one.name === name && one.state === 'promoted'),
    );
    const bulletin = bulletinOf(members, values, inSync, proven, homeOrdersOf(charter));
    return report?.bulletin === bulletin.number ? undefined : bulletin;
  }

  /**
   * Returns the bulletin's fields that say whether a runner would do better than a master with a failed check, at the
   * time of the master's last report. With them a service distinguishes a fault of its host from one of all hosts.
   */
  #healthOf(name: string, { report, heardAt }: RosterEntry, charter: Charter): Partial<Member> {
    const { roster, options } = this.#dependencies;
    const other = roster.get(name);
    if (report === undefined || !hasFailedCheck(report) || other?.report === undefined) return {};
    const standby = other.report;
    const troubled = failedChecks(report).map(({ service }) => service);
    // K6: comparisons do not count here, because a standby that differs from a failing master may be the correct one.
    const own = failedChecks(standby)
      .filter((check) => !isOfComparison(check))
      .filter(
        (check) => troubled.includes(check.service) || !concernsOnlyItsService(check, standby),
      )
      .map(({ service }) => service);
    // A host without the service has no failed check either.
    const services = other.report.services.filter(isEstablished).map((one) => one.name);
    if (
      !troubled.every((one) => services.includes(one)) ||
      !own.every((one) => troubled.includes(one))
    )
      return {};
    if (rejection(other, { charter, roster, options, now: heardAt }) !== undefined) return {};
    if (own.length === 0) return { healthyStandby: true };
    const healthyIn = [...new Set(troubled)].filter((one) => !own.includes(one));
    return healthyIn.length === 0 ? {} : { healthyIn };
  }

  /**
   * Stores the values that the master's services report, and drops the oldest beyond `VALUES_MAX`. After the commit,
   * every runner gets them.
   */
  take({ report }: RosterEntry, now: Instant): void {
    const wanted = report?.values ?? [];
    if (wanted.length === 0) return;
    const { draft } = this.#dependencies.replication;
    const kept = new Map(draft.values.map(({ service, text }) => [service, text]));
    const fresh = wanted.filter(({ service, text }) => kept.get(service) !== text);
    if (fresh.length === 0) return;
    for (const { service, text } of fresh) {
      // The service that stored a value last is the last to be forgotten.
      kept.delete(service);
      kept.set(service, text);
    }
    // A timer stores its value at each run, but a database hardly ever does. So values of databases are dropped last.
    const hasData = (service: string) =>
      Number(draft.inSync.some((set) => set.service === service));
    const expendable = [...kept.keys()].toSorted((a, b) => hasData(a) - hasData(b));
    for (const service of expendable.slice(0, -VALUES_MAX)) kept.delete(service);
    const values = [...kept].map(([service, text]) => ({ service, text }));
    this.#dependencies.timeline.propose({ values }, undefined, now);
  }
}
