// M16: decides in which group a service has its home, and when that changes. Only `nextStage` matters for safety. The
// other rules choose a moment at which the move costs little, and never move a service to and fro.
import { sealsNeeded } from '@koi/lib/protocol/in-sync-set';
import type { Report } from '@koi/lib/protocol/report';
import { type Home, type Role, storedServices } from '../facts/charter.ts';
import { MAIN } from './group-charter.ts';

/** What the leader knows about one group. */
export interface GroupFacts {
  readonly name: string;
  readonly role: Role;
  /** The last report of each runner, however old. */
  readonly reports: ReadonlyMap<string, Report>;
  readonly heard: readonly string[];
  /** The last report of the master, if that is heard and holds the epoch (M7). */
  readonly masterReport: Report | undefined;
  /** Whether that report shows that the master knows the committed homes. */
  readonly isMasterInformed: () => boolean;
  /** M2: whether a master that this leader does not know would be down by now. */
  readonly isWaitOver: boolean;
}

/** A home before it has its number. */
export type NewHome = Omit<Home, 'number'>;

/** The services in a runner's directory. */
export function servicesInDirectory({ services, waiting = [] }: Report): readonly string[] {
  return [...services.filter(({ removed }) => !removed).map(({ name }) => name), ...waiting];
}

/** The hosts that are heard, and have the service in this group's directory. */
export function hostsWith(service: string, group: GroupFacts | undefined): readonly string[] {
  return (group?.heard ?? []).filter((host) => {
    const report = group?.reports.get(host);
    return report !== undefined && servicesInDirectory(report).includes(service);
  });
}

/** Whether the group's master supervises the service, even if only to take it down. */
function isOnMaster(service: string, { masterReport }: GroupFacts): boolean {
  return masterReport?.services.some(({ name }) => name === service) === true;
}

function hasData(service: string, group: GroupFacts | undefined): boolean {
  return group !== undefined && storedServices(group.role).includes(service);
}

function setOf(service: string, { role }: GroupFacts) {
  return role.inSync.find((set) => set.service === service);
}

/**
 * Returns the first home of a service: the group in which it runs, or else the one that knows its data. Any other
 * service starts out in no group, because a master there may still believe that there are no groups.
 */
export function firstHome(service: string, groups: readonly GroupFacts[]): NewHome | undefined {
  if (groups.some(({ role, reports }) => role.master !== undefined && !reports.has(role.master)))
    return undefined;
  const instancesIn = ({ reports, heard, role }: GroupFacts) =>
    [...reports]
      .filter(([host]) => host === role.master || heard.includes(host))
      .flatMap(([, { services }]) => services.filter(({ name }) => name === service));
  const working = groups.filter((group) => instancesIn(group).some((one) => one.promotable));
  const replicating = groups.filter((group) => setOf(service, group) !== undefined);
  // A charter that was stored without homes may have these as separate services, and neither must be stopped.
  if (working.length > 1 || replicating.length > 1)
    return { service, group: MAIN, from: MAIN, stage: 'shared' };
  const begun = groups.filter((group) => instancesIn(group).some((one) => one.state !== 'stopped'));
  const numberIn = (group: GroupFacts) => setOf(service, group)?.number ?? 0;
  const storing = groups
    .filter((group) => hasData(service, group))
    .sort((one, other) => numberIn(other) - numberIn(one));
  const group = [...working, ...begun, ...storing][0]?.name ?? MAIN;
  return { service, group, from: group, stage: 'settled' };
}

/** Returns the next change of a committed home, or undefined if it stays as it is. */
export function nextHome(home: Home, groups: readonly GroupFacts[]): NewHome | undefined {
  const { service, group, from } = home;
  const named = (name: string) => groups.find((one) => one.name === name);
  const wanting = groups.filter((one) => hostsWith(service, one).length > 0);
  if (home.stage === 'shared') {
    const areAllHeard = groups.every(({ role, heard }) =>
      role.runners.every((host) => heard.includes(host)),
    );
    const having = groups.filter((one) => wanting.includes(one) || isOnMaster(service, one));
    const only = areAllHeard && having.length === 1 ? having[0] : undefined;
    return only && { service, group: only.name, from: only.name, stage: 'settled' };
  }
  if (home.stage === 'settled') {
    const target = wanting.find((one) => one.name !== group && isDue(service, named(group), one));
    return target && { service, group: target.name, from: group, stage: 'leaving' };
  }
  const target = wanting.find(({ name }) => name === group);
  if (target === undefined) return { service, group: from, from: group, stage: 'settled' };
  const stage = nextStage(home, named(from), target);
  return stage && { ...home, stage };
}

/** Whether a service should begin to move. `source` is undefined if that group is forgotten. */
function isDue(service: string, source: GroupFacts | undefined, target: GroupFacts): boolean {
  if (source === undefined) return true;
  const { master } = source.role;
  const left = hostsWith(service, source);
  if (master !== undefined && (source.masterReport === undefined || left.includes(master)))
    return false;
  const arrived = hostsWith(service, target);
  const next = target.role.master;
  const set = setOf(service, source);
  if (set !== undefined) {
    // The new group elects nobody without seals (D4), and its other services would be down meanwhile.
    const canSeal = set.members.filter((host) => arrived.includes(host)).length >= sealsNeeded(set);
    if (canSeal) return !set.members.some((host) => left.includes(host));
    return left.length === 0 && next === undefined;
  }
  if (left.length === 0) return true;
  if (master === undefined || hasData(service, source)) return false;
  return next === undefined || arrived.includes(next);
}

/** Returns the stage that a move may enter now, or undefined if it has to wait. */
function nextStage(
  { service, stage }: Home,
  source: GroupFacts | undefined,
  target: GroupFacts,
): Home['stage'] | undefined {
  if (stage === 'leaving' && source !== undefined && !hasLetGo(service, source, target))
    return undefined;
  // D4: only an election finds the host with every confirmed commit.
  if (!hasData(service, source) || target.role.master === undefined) return 'settled';
  return stage === 'leaving' ? 'arriving' : undefined;
}

/** Whether no master of the old group has the service promoted, or will promote it. */
function hasLetGo(service: string, source: GroupFacts, target: GroupFacts): boolean {
  // A group that has never had a master makes M2's wait itself.
  if (source.role.master === undefined) return source.isWaitOver || target.role.epoch === 0;
  return source.isMasterInformed() && !isOnMaster(service, source);
}
