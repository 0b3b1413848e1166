// M16: reads from a group's view of the charter which services belong to that group.
import type { HomeOrders } from '@koi/lib/protocol/bulletin';
import type { Charter, Home } from '../facts/charter.ts';
import { MAIN } from './group-charter.ts';

function isAtHome({ stage, group }: Home, { seenBy = MAIN }: Charter): boolean {
  return stage === 'shared' || (stage === 'settled' && group === seenBy);
}

/** The services that belong to another group, or to none while they move. */
export function foreignServices(charter: Charter): readonly string[] {
  const { homes = [] } = charter;
  return homes.filter((home) => !isAtHome(home, charter)).map(({ service }) => service);
}

/** Returns the orders for the group's runners. Undefined in a cluster that has never had groups. */
export function homeOrdersOf(charter: Charter): HomeOrders | undefined {
  if (charter.seenBy === undefined && charter.homes === undefined) return undefined;
  const { homes = [] } = charter;
  return {
    number: Math.max(0, ...homes.map(({ number }) => number)),
    own: homes.filter((home) => isAtHome(home, charter)).map(({ service }) => service),
    foreign: foreignServices(charter),
  };
}

/** Why the group must have no master for the moment: a service with data waits to join it. Undefined: none does. */
export function describeArrival({ homes, seenBy = MAIN }: Charter): string | undefined {
  const home = homes?.find(({ stage, group }) => stage === 'arriving' && group === seenBy);
  return (
    home && `${home.service} is moving to this group with its data, which requires an election`
  );
}

/** Names a group in a sentence, as in "web is in no group". */
export function placeOf(group: string): string {
  return group === MAIN ? 'in no group' : `in group ${group}`;
}
