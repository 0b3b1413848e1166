// M16: keeps the homes of the services in the charter up to date, by the rules in `choice/move-rules.ts`.
import type { Instant } from '@koi/lib/base/time';
import { MAIN } from '../choice/group-charter.ts';
import type { GroupRosters } from '../choice/group-rosters.ts';
import {
  firstHome,
  type GroupFacts,
  type NewHome,
  nextHome,
  servicesInDirectory,
} from '../choice/move-rules.ts';
import { movedPositions, withMovedData } from '../choice/moved-data.ts';
import type { Replication } from '../choice/replication.ts';
import { placeOf } from '../choice/service-homes.ts';
import { type Home, storedServices } from '../facts/charter.ts';
import type { Outputs } from '../facts/effect.ts';
import type { Mastership } from './mastership.ts';

/** How many homes the charter keeps of services that no host has any more. */
const UNUSED_HOMES_MAX = 256;

interface KeeperDependencies {
  readonly replication: Replication;
  readonly rosters: GroupRosters;
  readonly outputs: Outputs;
}

export class HomeKeeper {
  readonly #dependencies: KeeperDependencies;

  constructor(dependencies: KeeperDependencies) {
    this.#dependencies = dependencies;
  }

  /** Proposes the changes of homes that are due, after the last ones are committed. */
  review(masterships: readonly Mastership[], now: Instant): void {
    const { draft, committed } = this.#dependencies.replication;
    if (draft.groups === undefined && draft.homes === undefined) return;
    if (draft.homes !== committed?.homes) return;
    const groups = masterships.map((one) => one.groupFacts(now));
    const places = placesOfServices(groups);
    const homes = new Map(draft.homes?.map((home) => [home.service, home]));
    const isAtRest = ({ service, stage, group }: Home) =>
      stage === 'settled' && [...(places.get(service) ?? [])].every((place) => place === group);
    const changes = [
      ...[...places.keys()].filter((one) => !homes.has(one)).map((one) => firstHome(one, groups)),
      ...[...homes.values()].filter((one) => !isAtRest(one)).map((one) => nextHome(one, groups)),
    ].filter((home) => home !== undefined);
    if (changes.length === 0) return;
    const stored = groups.flatMap(({ role }) => storedServices(role));
    const unused = [...homes.values()].filter(
      (one) => isAtRest(one) && !places.has(one.service) && !stored.includes(one.service),
    );
    for (const { service } of unused.slice(0, -UNUSED_HOMES_MAX)) homes.delete(service);
    this.#commit(homes, changes, now);
  }

  /** Commits changed homes, together with the data of the services whose moves end. */
  #commit(homes: Map<string, Home>, changes: readonly NewHome[], now: Instant): void {
    const { replication, rosters, outputs } = this.#dependencies;
    const { draft } = replication;
    const moved: Home[] = [];
    for (const change of changes) {
      const before = homes.get(change.service);
      const wasMoving = before?.stage === 'leaving' || before?.stage === 'arriving';
      if (wasMoving && change.stage === 'settled' && change.group === before.group)
        moved.push(before);
      homes.set(change.service, { ...change, number: draft.revision + 1 });
    }
    const positions = moved.flatMap((home) => movedPositions(draft, home, rosters));
    const next = moved.reduce(withMovedData, draft);
    replication.propose({ ...next, homes: [...homes.values()] }, now, (charter) => {
      rosters.learn(positions, charter);
      for (const { service, group } of moved)
        outputs.log('info', `service ${service} is ${placeOf(group)} from now on`);
    });
  }

  /**
   * Forgets the runners of a group whose services have all moved away, or were all refused (M17), once their hosts have
   * removed its directory. Otherwise it would count as a group without a master until `forgetAfter`.
   */
  forgetDeserted(masterships: readonly Mastership[], now: Instant): void {
    const { replication, rosters } = this.#dependencies;
    const { homes = [] } = replication.draft;
    const main = rosters.seen(MAIN);
    for (const {
      group,
      replication: { draft },
      timeline,
    } of masterships) {
      if (group === undefined || draft.master !== undefined) continue;
      if (homes.some((home) => home.group === group || home.stage !== 'settled')) continue;
      const roster = rosters.seen(group);
      const isEmpty =
        storedServices(draft).length === 0 &&
        draft.runners.every((host) => roster.get(host)?.report?.services.length === 0);
      if (!isEmpty && !homes.some(({ from }) => from === group)) continue;
      const stays = (host: string) => {
        const entry = roster.get(host);
        return entry?.connected || roster.heard(entry, now) || !main.heard(main.get(host), now);
      };
      if (draft.runners.every(stays)) continue;
      for (const host of draft.runners) if (!stays(host)) roster.forget(host);
      const change = { runners: draft.runners.filter(stays), stopped: draft.stopped.filter(stays) };
      timeline.propose(change, undefined, now);
    }
  }
}

/** Maps each service that a heard host has to the groups in which it was found. */
function placesOfServices(groups: readonly GroupFacts[]): ReadonlyMap<string, ReadonlySet<string>> {
  const places = new Map<string, Set<string>>();
  for (const { name, reports, heard } of groups) {
    for (const service of heard
      .flatMap((host) => reports.get(host) ?? [])
      .flatMap(servicesInDirectory))
      places.getOrInsert(service, new Set()).add(name);
  }
  return places;
}
