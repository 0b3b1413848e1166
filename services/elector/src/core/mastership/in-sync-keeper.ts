// Keeps the charter's in-sync sets up to date with the replicas that keep up with the master, one change at a time
// (D2). First the master makes its commits wait for majorities of the present members and of the proposed ones. Once
// it has proved that, and a majority of the proposed ones has everything, they become the members. So the members
// always know every confirmed commit. A primary whose writes have stalled becomes the only member at once (D16).
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Duration, Instant } from '@koi/lib/base/time';
import type { KeptValue } from '@koi/lib/protocol/bulletin';
import { type InSyncSet, isAloneIn, type ReplicationReport } from '@koi/lib/protocol/in-sync-set';
import { isReadReplica } from '@koi/lib/protocol/report';
import { isLeaving } from '../choice/leaving-members.ts';
import { emptySet, nextSetNumber } from '../choice/sealed-data.ts';
import { withUnproven } from '../choice/unproven-standbys.ts';
import type { Charter } from '../facts/charter.ts';
import { CHANGE } from '../facts/rule-names.ts';
import type { MastershipDependencies } from '../timeline/timeline-writer.ts';
import { mayHold } from './assignments.ts';

/** How long a member may be away before commits stop waiting for it: most interruptions are shorter. */
export const GONE_AFTER: Duration = 1_500;

interface KeeperDependencies {
  readonly roster: Pick<MastershipDependencies['roster'], 'get' | 'heard'>;
  readonly replication: Pick<MastershipDependencies['replication'], 'draft' | 'committed'>;
  readonly timeline: Pick<MastershipDependencies['timeline'], 'propose' | 'note'>;
  readonly peers: Pick<MastershipDependencies['peers'], 'hearsMajority'>;
}

export class InSyncKeeper {
  readonly #dependencies: KeeperDependencies;
  /** Since when members are away, by service and host. */
  readonly #away = new Map<string, Instant>();
  /** The epoch to which `#away` applies. */
  #epoch = 0;
  #isChanging = false;

  constructor(dependencies: KeeperDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Proposes the next change of the in-sync sets, if the master's last report calls for one. D12: the set of a removed
   * service stays, since the service may come back on a host with old data.
   */
  review(now: Instant): void {
    const { replication, roster, timeline, peers } = this.#dependencies;
    const { draft, committed } = replication;
    const holder = roster.get(draft.master);
    if (this.#isChanging || committed?.epoch !== draft.epoch) return;
    if (!roster.heard(holder, now) || !mayHold(holder, committed)) return;
    const { epoch, promoted, services, values = [] } = holder.report;
    if (epoch !== draft.epoch || !promoted) return;
    // S6: the time without a master is not the standbys' fault, nor is the time in which this leader is cut off.
    if (epoch !== this.#epoch || !peers.hearsMajority(now)) this.#away.clear();
    this.#epoch = epoch;
    const inSync = [...draft.inSync];
    for (const { name, replication: told } of services) {
      if (told === undefined) continue;
      const index = inSync.findIndex(({ service }) => service === name);
      // A service that finds no value starts anew, and would never seal. The master's next report stores it.
      const isOwn = ({ service }: KeptValue) => service === name;
      if (index < 0 && values.some(isOwn) && !draft.values.some(isOwn)) continue;
      // The master itself has every commit that it confirmed before there was a set.
      const set = inSync[index] ?? emptySet(name, [holder.name]);
      const next =
        setAfterStall(set, told, draft) ?? this.#nextOf(set, told, draft, holder.heardAt);
      if (next === set) continue;
      inSync.splice(index < 0 ? inSync.length : index, 1, next);
      this.#note(set, next, draft, now);
    }
    if (deepEqual(inSync, draft.inSync)) return;
    this.#isChanging = true;
    timeline.propose({ inSync }, undefined, now, () => {
      this.#isChanging = false;
    });
  }

  /** Returns the set after its next change, or the same object if nothing changes. */
  #nextOf(set: InSyncSet, told: ReplicationReport, charter: Charter, toldAt: Instant): InSyncSet {
    const { commits, inForce } = told;
    // M8: no status runs in maintenance, so the report is an old one.
    if (commits === undefined || charter.maintenance) return set;
    // A report with a position is a seal from before the promotion, which may yet be declined.
    if (told.position !== '') return set;
    const { master = '' } = charter;
    const change = (part: Partial<InSyncSet>) => ({
      ...set,
      commits,
      next: [],
      number: nextSetNumber(charter),
      ...part,
    });
    // Commits that did not wait are certain to exist on the master alone.
    if (set.commits === 'off' && commits !== 'off') return change({ members: [master] });
    if (set.commits !== commits || set.number === 0) return change({});
    if (set.next.length > 0 && inForce === set.number) return change({ members: set.next });
    const aim = this.#aimOf(set, told, charter, toldAt);
    if (deepEqual(aim, set.next.length > 0 ? set.next : set.members)) return set;
    if (deepEqual(aim, set.members)) return change({});
    // The master alone needs no proof: it has everything, and its commits wait for itself.
    if (commits === 'off' || aim.length === 1) return change({ members: aim });
    return change({ next: aim });
  }

  /**
   * Returns the members that the set should have next: without all that are gone, or else with one more host. Then the
   * majorities of both sets overlap in few hosts.
   */
  #aimOf(
    { service, members, next }: InSyncSet,
    { commits, replicas }: ReplicationReport,
    { master = '', runners }: Charter,
    toldAt: Instant,
  ): readonly string[] {
    const usable = replicas.filter(
      (name) => runners.includes(name) && name !== master && this.#mayBeMember(service, name),
    );
    // D10. With `strict`, a set of two cannot replace a member that has died, so it needs every host.
    const isActive = (name: string) => name !== master && !this.#isPassive(name);
    const isNeeded = (name: string) =>
      commits === 'strict' ||
      (!members.some(isActive) && (members.includes(name) || !usable.some(isActive)));
    const present = usable.filter((name) => isActive(name) || isNeeded(name));
    const isIn = (name: string) => name === master || this.#staysIn(service, name, present, toldAt);
    const left = members.filter(isIn);
    // With `strict` no commit exists on one host alone.
    if (left.length < members.length && (commits !== 'strict' || left.length > 1)) return left;
    // A host that joins may have to reconnect for that. Another one would then have to do the same.
    const joining = [...next.filter(isIn), ...present].find((name) => !members.includes(name));
    return joining === undefined ? members : [...members, joining];
  }

  /**
   * Whether a runner may be in a service's set. If its service reports no replication, it cannot seal, and would hold
   * up every failover. D10: read replicas are excluded here, since the master's settings may not name them yet.
   */
  #mayBeMember(service: string, runner: string): boolean {
    const report = this.#dependencies.roster.get(runner)?.report;
    if (report === undefined || isReadReplica(report) || isLeaving(report, service)) return false;
    return report.services.some(
      ({ name, replication }) => name === service && replication !== undefined,
    );
  }

  /**
   * Whether a runner is passive by its configuration. It is also passive for a moment after a service has declined
   * (M10), which does not count.
   */
  #isPassive(runner: string): boolean {
    const report = this.#dependencies.roster.get(runner)?.report;
    return report?.mode === 'passive' && report.declined === undefined;
  }

  /**
   * Whether a host stays in the set: it is present, or has not been away for long. Absence is measured by the times of
   * the master's reports. If the master is silent, it may be dead, and then only a member can replace it.
   */
  #staysIn(service: string, host: string, present: readonly string[], toldAt: Instant) {
    const key = `${service} ${host}`;
    if (present.includes(host)) {
      this.#away.delete(key);
      return true;
    }
    const since = this.#away.getOrInsert(key, toldAt);
    // D14: one more report shows that the master was not dead already.
    const leaves = isLeaving(this.#dependencies.roster.get(host)?.report, service);
    return leaves ? toldAt <= since : toldAt < since + GONE_AFTER;
  }

  /** Records a change of the members in the timeline. */
  #note(before: InSyncSet, { service, members }: InSyncSet, charter: Charter, now: Instant) {
    if (deepEqual(members, before.members)) return;
    const { master = '' } = charter;
    const others = members.filter((name) => name !== master);
    const text =
      others.length === 0
        ? `${service}: no standby is in sync with ${master}, so new writes will exist only there`
        : `${service}: ${others.join(' and ')} ${others.length === 1 ? 'is' : 'are'} now in sync with ${master}`;
    this.#dependencies.timeline.note({ subject: '', rule: CHANGE.inSync, text, service }, now);
  }
}

/**
 * D16: returns the set with the master as its only member, if the master's writes have stalled. Undefined if the rule
 * does not apply, or has nothing to change.
 */
function setAfterStall(
  set: InSyncSet,
  { stalled, commits = set.commits }: ReplicationReport,
  charter: Charter,
): InSyncSet | undefined {
  const { master = '' } = charter;
  if (!stalled || commits !== 'available' || set.commits !== 'available') return undefined;
  // D6: a host outside the set may have old data, whatever its service believes.
  if (!set.members.includes(master)) return undefined;
  if (set.number > 0 && isAloneIn(set, master)) return undefined;
  const alone = { ...set, members: [master], next: [], number: nextSetNumber(charter) };
  // D15: an entry ends when its host leaves the set.
  const { primary = master, standbys = [] } = set.unproven ?? {};
  const left = standbys.filter(({ host }) => host === master);
  return withUnproven(alone, primary, left);
}
