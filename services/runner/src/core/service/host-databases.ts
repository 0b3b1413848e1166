// K2: tells each group of a host about the databases of the other groups. An application may need one of them, and
// then it is not to blame if its check fails while that database is away.
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Duration } from '@koi/lib/base/time';
import type { Input } from '../facts/input.ts';

type Feed = (input: Input) => void;

/** The time for a new leader's election and its first assignment, after the lease of a dead master has ended. */
const ELECTION_TIME: Duration = 2_000;

/** What a group's runner knows of that group's databases. */
export interface GroupDatabases {
  readonly areAway: boolean;
  /** Changes with each new master, which a standby may see without having noticed an outage. */
  readonly release: number | undefined;
}

export class HostDatabases {
  readonly #noticeTime: Duration;
  readonly #known = new Map<Feed, GroupDatabases | undefined>();

  constructor({ masterLease, demoteGrace }: Record<'masterLease' | 'demoteGrace', Duration>) {
    this.#noticeTime = masterLease + demoteGrace + ELECTION_TIME;
  }

  /** Notes the databases of the group whose core has this feed. Undefined: it has none. */
  note(feed: Feed, databases: GroupDatabases | undefined): void {
    const isNew = !this.#known.has(feed);
    const hasChanged = !deepEqual(databases, this.#known.get(feed));
    this.#known.set(feed, databases);
    for (const one of this.#known.keys()) if (one === feed ? isNew : hasChanged) this.#tell(one);
  }

  /** Forgets a group that has ended. */
  leave(feed: Feed): void {
    this.note(feed, undefined);
    this.#known.delete(feed);
  }

  #tell(feed: Feed): void {
    const others = [...this.#known].flatMap(([one, known]) => (one !== feed && known) || []);
    const areAway = others.some((one) => one.areAway);
    const databases = others.length === 0 ? undefined : { areAway, noticeTime: this.#noticeTime };
    feed({ kind: 'other-databases', databases });
  }
}
