// M16: passes a service's in-sync set and stored value from its old group to its new one, in one change of the charter.
import { VALUES_MAX } from '@koi/lib/protocol/bulletin';
import {
  type Charter,
  type Home,
  newestEpoch,
  type Role,
  storedServices,
} from '../facts/charter.ts';
import { MAIN, roleIn } from './group-charter.ts';
import type { GroupRosters } from './group-rosters.ts';
import { nextSetNumber } from './sealed-data.ts';

/** Returns the charter in which the service's new group stores what its old group did. */
export function withMovedData(charter: Charter, { service, from, group }: Home): Charter {
  const source = roleIn(charter, from);
  const target = roleIn(charter, group);
  if (!storedServices(source).includes(service)) return charter;
  const isMoved = (one: { readonly service: string }) => one.service === service;
  const without = ({ values, inSync }: Role) => ({
    values: values.filter((one) => !isMoved(one)),
    inSync: inSync.filter((one) => !isMoved(one)),
  });
  const emptied = withRole(charter, from, without(source));
  const sets = source.inSync
    .filter(isMoved)
    .map((set) => ({ ...set, next: [], end: undefined, number: nextSetNumber(charter) }));
  const { values, inSync } = without(target);
  return withRole(emptied, group, {
    values: [...values, ...source.values.filter(isMoved)].slice(-VALUES_MAX),
    inSync: [...inSync, ...sets],
    // S3: a primary that is suspended since the service last belonged to this group must not continue.
    promotedIn: newestEpoch(charter) + 1,
  });
}

function withRole(charter: Charter, group: string, change: Partial<Role>): Charter {
  if (group === MAIN) return { ...charter, ...change };
  const role = { ...roleIn(charter, group), ...change };
  return { ...charter, groups: { ...charter.groups, [group]: role } };
}

/** D9: returns the positions that hosts have reported in the old group, as positions of the new group. */
export function movedPositions(charter: Charter, home: Home, rosters: GroupRosters) {
  const { service } = home;
  const source = roleIn(charter, home.from);
  const { epoch } = roleIn(charter, home.group);
  return source.runners.flatMap((host) => {
    const position = rosters.seen(home.from).durable.of(host, service, source);
    return position === undefined ? [] : { service, host, epoch, position, group: home.group };
  });
}
