// D12: keeps a new SQL database out while the directory lacks one that has an in-sync set. It may be the same data
// under another name, and would confirm commits that this set does not cover. No script runs for it meanwhile.
// Any scripts of a user may run a database, so on the master such a new service waits too.
import type { Bulletin } from '@koi/lib/protocol/bulletin';
import type { Say } from '../facts/effect.ts';
import type { ServiceDefinition } from '../facts/service-definition.ts';
import { isInUse } from './host-services.ts';
import type { ServiceList } from './service-list.ts';

export class RenamedDatabases {
  readonly #list: ServiceList;
  readonly #say: Say;
  #directory: readonly ServiceDefinition[] = [];
  #bulletin: Bulletin | undefined;
  #isMaster = false;
  #held: readonly string[] = [];

  constructor(list: ServiceList, say: Say) {
    this.#list = list;
    this.#say = say;
  }

  /** Returns those services of the directory that need not wait. */
  admit(directory: readonly ServiceDefinition[]): readonly ServiceDefinition[] {
    this.#directory = directory;
    this.#review();
    return directory.filter(({ name }) => !this.#held.includes(name));
  }

  /** Takes the leader's sets. True: a wait is over, so the directory should be read again. */
  hear(bulletin: Bulletin | undefined, isMaster: boolean): boolean {
    if (bulletin === this.#bulletin && isMaster === this.#isMaster) return false;
    this.#isMaster = isMaster;
    this.#bulletin = bulletin;
    const before = this.#held;
    this.#review();
    return before.some((name) => !this.#held.includes(name));
  }

  #review(): void {
    // M17: a database whose file was never valid cannot be compared with its copy, so it counts as missing.
    const isUnread = ({ objection, inSuspension }: ServiceDefinition) =>
      objection !== undefined && inSuspension === undefined;
    const names = this.#directory.filter((one) => !isUnread(one)).map(({ name }) => name);
    const missing = this.#bulletin?.inSync.find(
      ({ service, commits }) => commits !== 'off' && !names.includes(service),
    )?.service;
    const held = missing === undefined ? [] : this.#directory.filter(this.#isNewDatabase);
    for (const { name } of held) {
      if (this.#held.includes(name)) continue;
      this.#say(
        'info',
        `${name} is waiting: it may contain the data of ${missing}, a service that koi still has on record`,
      );
      this.#list.withdraw(name);
    }
    this.#held = held.map(({ name }) => name);
  }

  readonly #isNewDatabase = ({ name, inSuspension }: ServiceDefinition): boolean => {
    const service = this.#list.find(name);
    const isSql = inSuspension === 'frozen' || inSuspension === 'replaced';
    const isSuspect = inSuspension === undefined && this.#isMaster && !service?.proven;
    if (!isSql && !isSuspect) return false;
    const { inSync = [], homes } = this.#bulletin ?? {};
    if (inSync.some((set) => set.service === name)) return false;
    // M16: one that comes from another group brings its own set.
    if (homes?.foreign.includes(name)) return false;
    return service === undefined || !isInUse(service);
  };
}
