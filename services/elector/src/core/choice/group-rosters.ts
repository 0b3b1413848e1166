// Keeps a roster of runners for each group of services, because a runner reports each of its groups over a separate
// stream.

import { GROUPS_MAX } from '@koi/lib/base/group-name';
import type { Instant } from '@koi/lib/base/time';
import type { Charter } from '../facts/charter.ts';
import {
  DURABLE_POSITIONS_MAX,
  type DurablePosition,
  type RelayedReport,
  type RunnerSession,
} from '../facts/message.ts';
import type { Times } from '../facts/options.ts';
import { MAIN, roleIn } from './group-charter.ts';
import { PublicRoles } from './public-role.ts';
import { type ReportedEntry, Roster } from './roster.ts';

interface Group {
  readonly roster: Roster;
  readonly publicRoles: PublicRoles;
}

export class GroupRosters {
  readonly #times: Times;
  readonly #groups = new Map<string, Group>();

  constructor(times: Times) {
    this.#times = times;
    this.#get(MAIN);
  }

  /** The group's data. For an unknown group this returns an empty group, and does not store it. */
  #peek(group: string): Group {
    const known = this.#groups.get(group);
    if (known !== undefined) return known;
    const roster = new Roster(this.#times);
    return { roster, publicRoles: new PublicRoles(roster, this.#times) };
  }

  /** Returns the group's data, and creates the group if it is unknown. */
  #get(group: string): Group {
    const found = this.#peek(group);
    this.#groups.set(group, found);
    return found;
  }

  /** Returns a group's roster for reading. An unknown group is not created. */
  seen(group: string): Roster {
    return this.#peek(group).roster;
  }

  /** Returns a group's roster, and creates the group if it is unknown. */
  of(group: string): Roster {
    return this.#get(group).roster;
  }

  /** M12: which host is called master, for one group. */
  publicRoles(group: string): PublicRoles {
    return this.#peek(group).publicRoles;
  }

  /** Returns the groups of which `host` reports being master, or without a host, all groups that have a master. */
  mastersNamed(host: string | undefined, now: Instant) {
    return [...this.#groups].flatMap(([group, { roster, publicRoles: roles }]) => {
      const entry = roles.reported(now);
      const isMeant = entry !== undefined && (host === undefined || entry.name === host);
      return isMeant ? [{ group, roster, roles, entry }] : [];
    });
  }

  get all(): readonly Roster[] {
    return [...this.#groups.values()].map(({ roster }) => roster);
  }

  /** The named groups about which there is a report that was not forgotten. */
  get reported(): readonly string[] {
    return [...this.#groups]
      .filter(([name, { roster }]) => name !== MAIN && roster.all().length > 0)
      .map(([name]) => name);
  }

  /** Whether there is no room for this new group. */
  #refuses(group: string): boolean {
    return !this.#groups.has(group) && this.#groups.size > GROUPS_MAX && !this.#makeRoom();
  }

  /** Removes one group that has no runners left. Returns whether there was one. */
  #makeRoom(): boolean {
    const { reported } = this;
    for (const name of this.#groups.keys()) {
      if (name !== MAIN && !reported.includes(name)) return this.#groups.delete(name);
    }
    return false;
  }

  /**
   * M7: accepts a runner's stream, if there is room for its group. Returns why the stream is refused, otherwise
   * undefined.
   */
  connect(
    { runner, session, group = MAIN }: RunnerSession,
    digest: string,
    now: Instant,
  ): string | undefined {
    if (this.#refuses(group)) return `the limit of ${GROUPS_MAX} service groups has been reached`;
    return this.of(group).connect(runner, session, digest, now);
  }

  disconnect({ runner, session, group = MAIN }: RunnerSession, now: Instant): void {
    this.seen(group).disconnect(runner, session, now);
  }

  /** M9: stores a relayed report. Returns the runner's entry, or undefined if the report is dropped. */
  relayed(relayed: RelayedReport, via: string, now: Instant): ReportedEntry | undefined {
    const { group = MAIN } = relayed;
    return this.#refuses(group) ? undefined : this.of(group).relayed(relayed, via, now);
  }

  /** D9: the positions of all groups, for another elector. Undefined: there are none. */
  get durable(): readonly DurablePosition[] | undefined {
    const all = [...this.#groups].flatMap(([group, { roster }]) =>
      roster.durable.all.map((one) => (group === MAIN ? one : { ...one, group })),
    );
    return all.length === 0 ? undefined : all.slice(0, DURABLE_POSITIONS_MAX);
  }

  /** D9: records the positions that another elector has passed on. */
  learn(told: readonly DurablePosition[] | undefined, charter: Charter | undefined): void {
    for (const { group = MAIN, ...one } of told ?? []) {
      if (!this.#refuses(group)) this.of(group).durable.learn(one, roleIn(charter, group));
    }
  }

  deadlines(): readonly Instant[] {
    return [...this.#groups.values()].flatMap(({ roster }) => roster.deadlines());
  }
}
