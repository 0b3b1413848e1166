// D14: a standby that koi stops leaves the in-sync sets first, so that no commit waits for it.
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { Report } from '@koi/lib/protocol/report';
import type { RosterEntry } from './roster.ts';
import type { RuleInput } from './rule-input.ts';

/** Whether a runner has reported that it stops this service, or has done so. */
export function isLeaving(report: Report | undefined, service: string): boolean {
  const { state, services = [] } = report ?? {};
  if (state === 'stopped' || state === 'failed') return true;
  return services.some(({ name, removed }) => name === service && removed);
}

/**
 * Whether the master's commits may still wait for this standby, which can soon be taken out of the in-sync set. False
 * for the last standby with `strict`, since commits would go on waiting for it.
 */
export function confirmsCommits({ name, report }: RosterEntry, input: RuleInput): boolean {
  const { charter, roster, now } = input;
  const master = roster.get(charter.master);
  if (name === charter.master || !roster.heard(master, now) || master.report.state !== 'master')
    return false;
  const waitsForIt = ({ service, number, members, next, commits }: InSyncSet) => {
    const told = master.report.services.find((one) => one.name === service)?.replication;
    // Without waiting commits, only a master that confirms its sets relies on them, as Redis does to notice a cut.
    if (commits === 'off' && !told?.inForce) return false;
    if (members.includes(name)) return commits !== 'strict' || members.length > 2;
    if (next.includes(name)) return true;
    return isLeaving(report, service) && told?.inForce !== number;
  };
  return charter.inSync.some(waitsForIt);
}
