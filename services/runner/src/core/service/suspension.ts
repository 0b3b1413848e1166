// Decides which primaries a lost lease suspends, and when a suspension ends by a kill (S1, S3, S4). The service's own
// scripts do the work: `demote` freezes or kills, and `promote` thaws.
import { describeDuration, type Instant, NEVER } from '@koi/lib/base/time';
import type { Say } from '../facts/effect.ts';
import type { Orders, SuspensionOrders } from './permission.ts';
import type { Service } from './service.ts';
import { hasUserScripts, mayNeed } from './user-services.ts';

export class Suspensions {
  /** When a suspended primary has waited long enough. */
  deadline: Instant = NEVER;
  readonly #say: Say;

  constructor(say: Say) {
    this.#say = say;
  }

  /**
   * Brings each service's `suspendFor` and `suspension` up to date, and marks a suspended primary for its kill if it
   * may wait no longer. This comes before any script starts.
   */
  refresh(all: readonly Service[], orders: Orders, now: Instant): void {
    for (const service of all) {
      const canFreeze = service.definition.inSuspension === 'frozen';
      service.lastingObstacle = lastingObstacle(service, all);
      service.suspensionObstacle = canFreeze ? obstacle(service, orders) : undefined;
      const mayFreeze = canFreeze && service.suspensionObstacle === undefined;
      service.suspendFor = mayFreeze ? orders.suspension.length : undefined;
      if (service.suspension !== 'kept') continue;
      const reason =
        objection(service, orders) ?? lossOfNeighbour(all) ?? lateness(orders.suspension, now);
      if (reason === undefined) continue;
      service.suspension = 'ending';
      this.#say('warn', `${service.name}: the suspended primary is killed: ${reason}`);
    }
    for (const service of all) service.skipsOrder = skipsOrder(service, all);
    const isWaiting = all.some(({ suspension }) => suspension === 'kept');
    this.deadline = isWaiting ? orders.suspension.since + orders.suspension.length : NEVER;
  }
}

/** Logs why a lost lease kills a primary although its scripts could suspend it. Logs nothing for other services. */
export function explainKill(say: Say, { name, promoted, suspensionObstacle }: Service): void {
  if (promoted && suspensionObstacle !== undefined)
    say('info', `${name} is not suspended: ${suspensionObstacle}`);
}

/**
 * Whether the service's primary is suspended (frozen until a new lease), may be being suspended now, or would be after
 * a lost lease.
 */
export function maySuspend({ definition, state, suspendFor, suspension }: Service): boolean {
  if (suspension !== undefined) return suspension === 'kept';
  return suspendFor !== undefined || (definition.inSuspension === 'frozen' && state === 'demoting');
}

/**
 * F6: whether a lost lease demotes this service without waiting for a slow application. A kill of Redis would lose its
 * data and end a suspension. An address would have little time left after the kill.
 */
function skipsOrder({ definition }: Service, all: readonly Service[]): boolean {
  if (definition.inSuspension !== 'demoted' && definition.inSuspension !== 'needless') return false;
  return !all.some((other) => mayNeed(definition, other));
}

/** S1: returns why a lost lease would not suspend the service now, or undefined if it would. */
function obstacle(service: Service, orders: Orders): string | undefined {
  const { state, ceiling, doubt } = service;
  if (state !== 'promoted' || ceiling !== 'promoted' || doubt !== undefined)
    return 'it is changing its role';
  return service.lastingObstacle ?? objection(service, orders);
}

/** S1, F6: why no lost lease would suspend this SQL database, as long as the services stay the same. */
function lastingObstacle({ definition }: Service, all: readonly Service[]): string | undefined {
  if (definition.inSuspension === 'replaced')
    return "one of its own scripts replaces the agent's promote, demote or stop";
  if (definition.inSuspension !== 'frozen') return undefined;
  const below = all.find((other) => mayNeed(definition, other));
  if (below !== undefined) return `it may need ${below.name}, which has a lower priority`;
  // Another service's data are lost or old after its demotion, so the leader has to compare the hosts.
  const keeper = all.filter(hasUserScripts).find(({ data }) => data !== '');
  return keeper && `${keeper.name} also has data`;
}

/**
 * F6: returns a reason to end a suspension if the server of another database has ended, or else undefined. The leader
 * then has to compare the hosts, although the suspended primary is intact.
 */
function lossOfNeighbour(all: readonly Service[]): string | undefined {
  const lost = all.find(
    ({ definition, hasData, up }) => definition.inSuspension === 'demoted' && hasData && !up,
  );
  return lost && `the server of ${lost.name} has stopped, so another host may have more data`;
}

/** S3, S4: returns why the service would not be resumed, or undefined if it would. */
function objection(service: Service, { suspension, level }: Orders): string | undefined {
  const { resumableFrom, length, told } = suspension;
  if (length === 0) return 'timing.suspendFor is 0';
  if (level === 'stopped' || service.removed) return 'it has to stop';
  if (service.complaint !== '') return service.complaint;
  if (resumableFrom === undefined) return `the leader would not resume it (${told})`;
  return service.epoch < resumableFrom ? `another host was elected (${told})` : undefined;
}

/** Returns a reason to end a suspension that has reached its time limit, or else undefined. */
function lateness({ since, length }: SuspensionOrders, now: Instant): string | undefined {
  if (now < since + length) return undefined;
  return `it has had no lease for ${describeDuration(length)} (timing.suspendFor)`;
}
