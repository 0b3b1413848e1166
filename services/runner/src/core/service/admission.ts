// M16: decides which services of its directory this group supervises. A service waits while it belongs to another
// group, or while another group of this host still takes it down. No script runs for a service that waits.
// M17: nor for one that is contested, because it may be the copy of another.
import type { Bulletin, HomeOrders } from '@koi/lib/protocol/bulletin';
import type { Say } from '../facts/effect.ts';
import type { ServiceDefinition } from '../facts/service-definition.ts';
import { isInUse } from './host-services.ts';
import type { ServiceList } from './service-list.ts';
import { mayNeed } from './user-services.ts';

export class Admission {
  /** The services that are in the directory, and have to wait. */
  waiting: readonly string[] = [];
  readonly #list: ServiceList;
  readonly #say: Say;
  /** Undefined: the leader gives services no home, or none was heard. */
  #homes: HomeOrders | undefined;
  #usedElsewhere: readonly string[] = [];
  /**
   * M17: the services that were contested when the directory was first read. The winner does not count as a new
   * service.
   */
  #contestedAtStart: readonly ServiceDefinition[] = [];

  constructor(list: ServiceList, say: Say) {
    this.#list = list;
    this.#say = say;
  }

  /** Whether this host should not be master, because services that it needs are waiting or contested. */
  get holdsAll(): boolean {
    const present = this.#list.all.filter(({ removed }) => !removed);
    if (this.waiting.length > 0 && present.length === 0) return true;
    const others = present.filter(({ definition }) => definition.contest === undefined);
    // An application must not start without its mount.
    return this.#contestedAtStart.some(({ name, contest }) => {
      const service = this.#list.find(name);
      if (contest === 'pending' || others.length === 0) return true;
      return service !== undefined && others.some((one) => mayNeed(one.definition, service));
    });
  }

  /** Returns those services of the directory that need not wait. */
  admit(definitions: readonly ServiceDefinition[]): readonly ServiceDefinition[] {
    this.#noteContests(definitions);
    // Reporting a pending service would give it a home, which would then be mistaken for evidence in its favour.
    const shown = definitions.filter(({ contest }) => contest !== 'pending');
    this.#hold(shown.map(({ name }) => name));
    return shown.filter(({ name }) => !this.waiting.includes(name));
  }

  /** M17: withdraws each service whose contest begins or ends, so that it is added again in its new state. */
  #noteContests(definitions: readonly ServiceDefinition[]): void {
    for (const { name, definition } of this.#list.all) {
      const next = definitions.find((one) => one.name === name);
      if (definition.contest !== next?.contest) this.#list.withdraw(name);
    }
    const earlier = definitions.filter(
      ({ name }) => !this.#list.known || this.#contestedAtStart.some((one) => one.name === name),
    );
    if (this.#list.known) for (const { name } of earlier) this.#list.spareProbation(name);
    this.#contestedAtStart = earlier.filter(({ contest }) => contest !== undefined);
  }

  /** Applies the leader's orders. True: a wait is over, so the directory should be read again. */
  hear(bulletin: Bulletin | undefined): boolean {
    if (bulletin === undefined || bulletin.homes === this.#homes) return false;
    this.#homes = bulletin.homes;
    // A database that brings its set along is not new, and the services above it have to wait for it.
    for (const { service } of bulletin.inSync)
      if (this.waiting.includes(service)) this.#list.spareProbation(service);
    return this.#review();
  }

  /** Records the services that other groups of this host use. Returns the same as `hear`. */
  noteUsedElsewhere(services: readonly string[]): boolean {
    this.#usedElsewhere = services;
    return this.#review();
  }

  /** Acts at once, because the assignment that takes a service away may also bring a lease. */
  #review(): boolean {
    const freed = this.waiting.filter((name) => this.#reasonToWait(name) === undefined);
    const supervised = this.#list.all.filter(({ removed }) => !removed).map(({ name }) => name);
    this.#hold([...this.waiting, ...supervised]);
    // Until they have joined, only this list shows the leader that the directory has them.
    this.waiting = [...this.waiting, ...freed];
    return freed.length > 0;
  }

  /** Finds those of these services that have to wait, and takes them down. */
  #hold(names: readonly string[]): void {
    const waiting: string[] = [];
    for (const name of names) {
      const reason = this.#reasonToWait(name);
      if (reason === undefined) continue;
      if (!this.waiting.includes(name)) this.#say('info', `${name} is waiting: ${reason}`);
      waiting.push(name);
      this.#list.withdraw(name);
    }
    this.waiting = waiting;
  }

  #reasonToWait(name: string): string | undefined {
    const service = this.#list.find(name);
    const isUsed = service !== undefined && isInUse(service);
    const homes = this.#homes;
    // A service without a home continues if it has run here, as before the first group.
    const mayContinue = (isUsed || service?.proven) && !homes?.foreign.includes(name);
    if (homes !== undefined && !homes.own.includes(name) && !mayContinue)
      return 'the leader has not assigned it to this group';
    if (!isUsed && this.#usedElsewhere.includes(name))
      return 'another group on this host has not stopped it yet';
    return undefined;
  }
}
