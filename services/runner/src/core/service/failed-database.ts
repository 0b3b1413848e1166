// F8: limits the time in which applications go down after a database of their host has failed. No other host takes
// writes until they are down, and they may be waiting for that very database.
import { type Duration, describeDuration, type Instant, NEVER } from '@koi/lib/base/time';
import { KILL_SHARE } from '@koi/lib/config/lost-lease-times';
import type { RunnerOptions } from '../facts/options.ts';
import type { ServiceFailure } from './failure-recovery.ts';
import type { Kills } from './kills.ts';
import type { Service } from './service.ts';
import type { ServiceList } from './service-list.ts';
import { hasUserScripts, mayNeed } from './user-services.ts';

/** The time that all applications share, unless a lost lease would give them more. */
export const APPLICATIONS_TIME: Duration = 1_500;

export class FailedDatabase {
  /** When the applications that are still promoted are killed. NEVER: no kill lies ahead. */
  deadline: Instant = NEVER;
  readonly #list: ServiceList;
  readonly #kills: Kills;
  readonly #options: Pick<RunnerOptions, 'demoteGrace'>;
  #database: Service | undefined;

  constructor(list: ServiceList, kills: Kills, options: Pick<RunnerOptions, 'demoteGrace'>) {
    this.#list = list;
    this.#kills = kills;
    this.#options = options;
  }

  /** Whether a database has failed, and its failover waits for services of this host. */
  get awaitsFailover(): boolean {
    return this.#database !== undefined;
  }

  /** Whether the limit applies to a service. Databases, and what they may need, go down in their own time. */
  readonly hurries = (service: Service): boolean => {
    if (this.#database === undefined || !service.promoted) return false;
    if (service.hasData || !hasUserScripts(service)) return false;
    return !this.#list.all.some(
      ({ hasData, definition }) => hasData && mayNeed(definition, service),
    );
  };

  /** Starts the time at a database's failure, and kills at its end. Returns the failures that the kills cause. */
  expire(keepsServices: boolean, now: Instant): readonly ServiceFailure[] {
    const { all } = this.#list;
    const time = Math.max(APPLICATIONS_TIME, KILL_SHARE * this.#options.demoteGrace);
    const failed = all.find(({ hasData, failsHost }) => hasData && failsHost);
    const database = !keepsServices && all.some(({ promoted }) => promoted) ? failed : undefined;
    if (database === undefined) this.deadline = NEVER;
    else if (this.#database === undefined) this.deadline = now + time;
    this.#database = database;
    if (database === undefined || now < this.deadline) return [];
    this.deadline = NEVER;
    const reason = `it has held up the failover of ${database.name} for ${describeDuration(time)}`;
    return this.#kills.killPromoted(reason, this.hurries);
  }
}
