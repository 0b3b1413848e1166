// Keeps the list of this runner's services up to date with the services directory. A new service is asked for its
// status first, and a removed one is taken down first.

import { COMMON_ACTIONS } from '@koi/lib/base/service-action';
import type { Instant } from '@koi/lib/base/time';
import type { Say } from '../facts/effect.ts';
import type { MeasuredTimes, ServiceRecord } from '../facts/record.ts';
import type { ServiceDefinition } from '../facts/service-definition.ts';
import { isInUse } from './host-services.ts';
import { byStartOrder } from './priority-order.ts';
import { Probation } from './probation.ts';
import { Service } from './service.ts';

/** Whether a service has no scripts yet. */
export function isEmpty({ missing = [] }: ServiceDefinition): boolean {
  return COMMON_ACTIONS.every((action) => missing.includes(action));
}

export class ServiceList {
  /** The services, in the order in which they start. */
  all: readonly Service[];
  /** Whether the services directory was read. Before that, nobody knows which services exist. */
  known = false;
  /** K7: the times from before the host's boot, for the services that join the list. */
  pastTimes: readonly MeasuredTimes[] = [];
  readonly #say: Say;
  /** Whether an earlier process has run services since the host's boot. */
  readonly #hasRecord: boolean;
  /** The services that need no probation, such as those that the directory has had since the host's boot. */
  #trusted = new Set<string>();

  /** `found`: the services of the previous process, until the services directory is read (M6). */
  constructor(say: Say, found: readonly ServiceRecord[] = []) {
    this.#say = say;
    this.#hasRecord = found.length > 0;
    this.all = found.map((record) => new Service(record.definition, record)).sort(byStartOrder);
  }

  find(name: string): Service | undefined {
    return this.all.find((service) => service.name === name);
  }

  /**
   * Updates the list from the current contents of the services directory. Returns new problems, as sentences.
   * `waiting`: the directory's other services (M16).
   */
  update(
    definitions: readonly ServiceDefinition[],
    now: Instant,
    waiting: readonly string[] = [],
  ): readonly string[] {
    const names = [...definitions.map(({ name }) => name), ...waiting];
    const isFirst = !this.known && !this.#hasRecord;
    this.#trusted = new Set(names.filter((name) => isFirst || this.#trusted.has(name)));
    this.known = true;
    const joined: Service[] = [];
    const before = new Map(this.all.map(({ name, complaint }) => [name, complaint]));
    for (const definition of definitions) {
      const service = this.find(definition.name);
      if (service === undefined) {
        const added = new Service(definition);
        const past = this.pastTimes.find((one) => one.service === added.name);
        added.promotionTimes = past?.promotionTimes ?? [];
        added.takedownTimes = past?.takedownTimes;
        // M17: a contested service goes on probation, because only then does the leader say whether it works on the
        // master.
        const isNew = !this.#trusted.has(added.name) || definition.contest !== undefined;
        if (isNew) added.probation = new Probation();
        joined.push(added);
        this.#say('info', `${definition.name} was added to the services directory`);
      } else {
        this.#change(service, definition, now);
      }
    }
    const present = new Set(definitions.map(({ name }) => name));
    for (const service of this.all) if (!present.has(service.name)) this.lose(service);
    this.all = [...this.all, ...joined].sort(byStartOrder);
    return this.#logComplaints(before);
  }

  /** Takes down a service that has left the services directory. */
  lose(service: Service): void {
    if (service.removed) return;
    service.removed = true;
    this.#say('info', `${service.name} was removed from the services directory: taking it down`);
  }

  /** M16: takes down a service that has to wait for another group. One that has not begun is dropped at once. */
  withdraw(name: string): void {
    const service = this.find(name);
    if (service === undefined) return;
    if (isInUse(service)) service.removed = true;
    else this.all = this.all.filter((one) => one !== service);
  }

  /** Lets a service that waits (M16) join without a probation. */
  spareProbation(name: string): void {
    this.#trusted.add(name);
  }

  /** Drops removed services that are down. */
  dismiss(): void {
    const gone = this.all.filter(
      ({ removed, state, running, promoted, mayRunByHand, leftover }) =>
        removed &&
        leftover === undefined &&
        running === undefined &&
        !promoted &&
        !mayRunByHand &&
        (state === 'stopped' || state === 'failed'),
    );
    if (gone.length === 0) return;
    this.all = this.all.filter((service) => !gone.includes(service));
    for (const { name } of gone) this.#say('info', `${name} is down and no longer supervised`);
  }

  /** Logs changes in the problems with scripts, and returns the new problems. */
  #logComplaints(before: ReadonlyMap<string, string>): readonly string[] {
    const fresh: string[] = [];
    for (const { name, complaint } of this.all) {
      const old = before.get(name) ?? '';
      if (complaint === old) continue;
      if (complaint !== '') fresh.push(`${name}: ${complaint}`);
      else this.#say('info', `${name}: its scripts can be run again`);
    }
    for (const complaint of fresh) this.#say('error', complaint);
    return fresh;
  }

  /**
   * Gives a known service its current definition, and logs the differences. If its files have changed, it is tried
   * again.
   */
  #change(service: Service, definition: ServiceDefinition, now: Instant): void {
    const before = service.definition;
    const waited = service.pendingSettings.join(', ');
    service.redefine(definition);
    const waits = service.pendingSettings.join(', ');
    if (waits !== '' && waits !== waited)
      this.#say('warn', `${service.name} needs a restart to apply ${waits}`);
    if (service.removed) {
      service.removed = false;
      this.#say('info', `${service.name} is back in the services directory`);
    }
    if (before.fingerprint !== definition.fingerprint) {
      // Only a service with a koi-service.yaml has time limits of its own.
      const what = definition.timeouts === undefined ? 'scripts' : 'scripts or settings';
      this.#say('info', `${service.name}: its ${what} have changed`);
      // People make the directory first, and then write its files.
      if (isEmpty(before) && service.failure === '') service.probation = new Probation();
      service.probation?.startAnew(now);
      service.tryAfresh();
      service.status.due = true;
    }
    if (before.priority !== definition.priority) {
      this.#say('info', `${service.name}: its priority is now ${definition.priority ?? 'none'}`);
    }
    if (definition.disabled && !before.disabled) {
      this.#say('warn', `${service.name} is disabled: taking down all services on this host`);
    }
    if (before.disabled && !definition.disabled) {
      this.#say('info', `${service.name} is enabled again`);
    }
  }
}
