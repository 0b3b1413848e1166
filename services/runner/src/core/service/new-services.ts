// Looks after the services on probation, and ends the probation of those that work. containment.ts keeps their failures
// from the host.
import { earliest, type Instant, NEVER } from '@koi/lib/base/time';
import type { Say } from '../facts/effect.ts';
import type { Action } from '../facts/service-definition.ts';
import { settingsOf } from './held-settings.ts';
import { DECLINES_MAX } from './probation.ts';
import type { Service } from './service.ts';
import { isEmpty, type ServiceList } from './service-list.ts';

export class NewServices {
  readonly #list: ServiceList;
  readonly #say: Say;

  constructor(list: ServiceList, say: Say) {
    this.#list = list;
    this.#say = say;
  }

  get deadline(): Instant {
    let next = NEVER;
    for (const { probation } of this.#list.all)
      if (probation) next = earliest(next, probation.deadline);
    return next;
  }

  /** Makes a status due for each service that has run long enough to pass its probation. */
  expire(now: Instant): void {
    for (const { probation, status } of this.#list.all)
      if (probation?.takeDueStatus(now)) status.due = true;
  }

  /**
   * Whether a service may make this host give up the role of master, which moves all other services too. A new database
   * needs that to reach the host with its data. But if it declines everywhere, the other services must stop moving.
   */
  mayDecline({ probation, definition }: Service, hasRunInCluster: boolean): boolean {
    if (probation === undefined || hasRunInCluster) return true;
    if (this.#areAllNew) return true;
    return settingsOf(definition)?.isIdleStandby !== true && probation.declines < DECLINES_MAX;
  }

  /**
   * M10: whether another attempt would only cost an epoch: a new service has declined, and its status reports that it
   * cannot be promoted. If the host has other services, they need a master, and `mayDecline` ends the attempts.
   */
  get wouldDecline(): boolean {
    const hasDeclined = ({ probation }: Service) =>
      probation !== undefined && probation.declines > 0;
    const isUnfit = ({ isReadyForPromotion, failure, removed }: Service) =>
      !isReadyForPromotion && failure === '' && !removed;
    return this.#list.all.some((one) => hasDeclined(one) && isUnfit(one)) && this.#areAllNew;
  }

  get #areAllNew(): boolean {
    return this.#list.all.every((one) => one.probation !== undefined || one.removed);
  }

  /** Advances a service's probation after a script that did not make it fail. */
  onEnded(service: Service, action: Action, isGood: boolean, now: Instant): void {
    const { probation } = service;
    if (probation === undefined) return;
    if (action === 'start' || action === 'promote') probation.startAnew(now);
    if (
      action !== 'status' ||
      !isGood ||
      !service.isReadyForPromotion ||
      isEmpty(service.definition)
    )
      return;
    if (!probation.isProvedAt(now)) return;
    if (service.isServing) {
      this.#end(service, 'it works');
    } else if (service.wanted !== 'promoted') {
      probation.hasStoodBy = true;
      probation.failure = '';
    }
  }

  /**
   * Marks the services that work on the master as needed: from now on people depend on their promotion here, too. Ends
   * the probation of those that have worked as a standby.
   */
  hearProven(names: readonly string[]): void {
    for (const name of names) {
      const service = this.#list.find(name);
      if (service?.probation === undefined) continue;
      service.probation.isNeeded = true;
      if (service.probation.hasStoodBy)
        this.#end(service, 'it works as a standby, and on the master');
    }
  }

  #end(service: Service, why: string): void {
    service.probation = undefined;
    const then = service.isOptional
      ? 'its probation is over'
      : 'from now on, its failure counts as a failure of this host';
    this.#say('info', `${service.name}: ${why}: ${then}`);
  }
}
