// Shows each group of services a charter that contains only this group. So the rules of mastership work for one group
// at a time, and need not know that there are others.
import type { Instant } from '@koi/lib/base/time';
import { type Charter, foundingRole, newestEpoch, type Role } from '../facts/charter.ts';
import type { CharterBook, Replication } from './replication.ts';

/** The name for the services that are in no group. */
export const MAIN = '';

const ROLE_KEYS: ReadonlySet<string> = new Set(Object.keys(foundingRole()));

/**
 * Returns the charter as one group sees it: with that group's master, epoch and events at the top level. Without groups
 * this is the charter itself.
 */
export function charterOf(charter: Charter, group: string): Charter {
  const { groups = {} } = charter;
  if (charter.groups === undefined && group === MAIN) return charter;
  const role = roleIn(charter, group);
  const others = [...Object.entries(groups), [MAIN, charter] as const]
    .filter(([name]) => name !== group)
    .flatMap(([, { master }]) => master ?? []);
  const decisions = charter.decisions.filter((event) => (event.group ?? MAIN) === group);
  const groupEpoch = newestEpoch(charter);
  const own = { ...ownPart(role), groups: undefined, groupEpoch, decisions };
  return { ...charter, ...own, seenBy: group, otherMasters: others };
}

/** Returns one group's state in the charter, or the initial state if the group or the charter is missing. */
export function roleIn(charter: Charter | undefined, group: string): Role {
  if (charter === undefined) return foundingRole();
  return group === MAIN ? charter : (roleOf(charter, group) ?? foundingRole());
}

function roleOf({ groups = {} }: Charter, group: string): Role | undefined {
  return Object.hasOwn(groups, group) ? groups[group] : undefined;
}

/** Returns the fields that belong to one group, without those of the whole cluster. */
function ownPart(change: Partial<Charter>): Partial<Role> {
  return Object.fromEntries(Object.entries(change).filter(([key]) => ROLE_KEYS.has(key)));
}

/** Translates a group's change of its own charter into a change of the whole charter. */
function wholeChange(whole: Charter, group: string, change: Partial<Charter>): Partial<Charter> {
  const { epoch = 0 } = change;
  if (group === MAIN) return change;
  const shared = Object.entries(change).filter(([key]) => !ROLE_KEYS.has(key));
  const before = roleOf(whole, group) ?? foundingRole();
  const role: Role = { ...before, ...ownPart(change) };
  const { [group]: _, ...others } = whole.groups ?? {};
  // No runner reports this group any more, and it has no master: remove it. D12: only its sets show whose data are old.
  const isOver = role.runners.length === 0 && role.master === undefined && role.inSync.length === 0;
  const groups = isOver ? others : { ...others, [group]: role };
  return {
    ...Object.fromEntries(shared),
    groups: Object.keys(groups).length > 0 ? groups : undefined,
    groupEpoch: Math.max(whole.groupEpoch ?? 0, epoch),
  };
}

/** Lets one group read and change the replicated charter as if it were the only group. */
export class GroupCharter implements CharterBook {
  readonly #whole: Replication;
  readonly #group: string;
  /** Caches the group's view of each version, because callers compare versions by identity. */
  readonly #seen = new WeakMap<Charter, Charter>();

  constructor(whole: Replication, group: string) {
    this.#whole = whole;
    this.#group = group;
  }

  get term(): number {
    return this.#whole.term;
  }

  get full(): boolean {
    return this.#whole.full;
  }

  get events(): Charter['decisions'] {
    return this.#whole.events;
  }

  get draft(): Charter {
    return this.#see(this.#whole.draft);
  }

  get committed(): Charter | undefined {
    const { committed } = this.#whole;
    return committed && this.#see(committed);
  }

  #see(charter: Charter): Charter {
    const known = this.#seen.get(charter);
    if (known !== undefined) return known;
    const view = charterOf(charter, this.#group);
    this.#seen.set(charter, view);
    return view;
  }

  propose(
    change: Partial<Charter>,
    now: Instant,
    onCommit: (charter: Charter, now: Instant) => void,
  ): void {
    const whole = this.#whole;
    const group = this.#group;
    whole.propose(wholeChange(whole.draft, group, change), now, (charter, then) =>
      onCommit(this.#see(charter), then),
    );
  }
}
