// Checks when scripts may run. In maintenance only those run that finish a demotion (M8). Each service runs one
// script at a time. Services start from low priority to high, and stop from high to low.
import type { Action } from '../../../services/runner/src/core/facts/service-definition.ts';
import type { Observer } from '../cluster/observer.ts';
import type { ScriptOwner } from '../hosts/daemon-events.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';
import type { Simulation } from '../simulation/simulation.ts';
import { isLeftBehind, OrderExcuses } from './order-excuses.ts';

/** The scripts that take a service down, including the one that runs if the service does not stop. */
const TAKING_DOWN: readonly Action[] = ['demote', 'failed', 'stop'];

type Reached = 'down' | 'started' | 'promoted';

/**
 * A service that moves between groups leaves one order and joins another, whatever the other services do then. It is
 * in the new order as soon as it has come up there.
 */
function orderedServices({ services, scripts }: SimRunner) {
  return services.filter(({ name }) => !scripts.standing(name).isMoving);
}

export class ScriptChecker implements Observer {
  readonly #sim: Simulation;
  readonly #reached = new Map<string, Reached>();
  readonly #running = new Map<string, Action>();
  /** Services that are being taken down since their last promotion: maintenance lets that finish. */
  readonly #falling = new Set<string>();
  readonly #excuses = new OrderExcuses();

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  scriptBegins(
    runner: SimRunner,
    service: string,
    action: Action,
    _epoch: number,
    by: ScriptOwner,
  ): void {
    const key = `${runner.name}/${service}`;
    if (action === 'promote') this.#falling.delete(key);
    const falls = action === 'demote' || (TAKING_DOWN.includes(action) && this.#falling.has(key));
    if (TAKING_DOWN.includes(action)) this.#falling.add(key);
    // A deadman finishes what it found when it started to act, even in maintenance.
    if (runner.maintenance && !falls && by === 'runner') {
      this.#sim.violate('in maintenance no script runs', `${key} runs ${action}`);
    }
    const before = this.#running.get(key);
    if (before !== undefined) {
      this.#sim.violate('one script at a time', `${key} runs ${action} beside ${before}`);
    }
    this.#running.set(key, action);
    this.#excuses.scriptBegins(runner, service, action);
    if (action === 'start' || action === 'promote') this.#checkRise(runner, service, action);
    if (action === 'demote' || action === 'stop') this.#checkFall(runner, service, action);
  }

  #checkRise(runner: SimRunner, service: string, action: 'start' | 'promote'): void {
    const own = orderedServices(runner).find(({ name }) => name === service)?.priority;
    if (own === undefined) return;
    for (const lower of orderedServices(runner)) {
      const { name, priority } = lower;
      if (priority === undefined || priority >= own || isLeftBehind(runner, lower)) continue;
      const reached = this.#reached.get(`${runner.name}/${name}`) ?? 'down';
      if (reached === 'promoted' || (action === 'start' && reached === 'started')) continue;
      const text = `${runner.name}/${service} runs ${action} while ${name} is ${reached}`;
      this.#sim.violate('priorities are honoured', text);
    }
  }

  /**
   * Checks that every service of a higher priority is really down or about to be killed. A SIGKILL follows no order.
   */
  #checkFall(runner: SimRunner, service: string, action: 'demote' | 'stop'): void {
    const own = orderedServices(runner).find(({ name }) => name === service)?.priority;
    if (own === undefined || runner.deadman.killing) return;
    if (this.#excuses.mayFallAlone(runner, service, action)) return;
    const above = orderedServices(runner).filter(
      ({ name, priority = own }) => priority > own && !runner.deadman.freezes(name),
    );
    for (const { name } of above) {
      const { up, promoted, dying } = runner.scripts.standing(name);
      const starting = this.#running.get(`${runner.name}/${name}`) === 'start';
      const stands = action === 'demote' ? promoted : up || starting;
      if (!stands || dying) continue;
      const what = promoted ? 'promoted' : 'up';
      const text = `${runner.name}/${service} runs ${action} while ${name} is still ${what}`;
      this.#sim.violate('priorities are honoured', text);
    }
  }

  scriptDisturbed(runner: SimRunner, service: string, how: 'cut short' | 'killed'): void {
    if (how === 'killed') this.#falling.add(`${runner.name}/${service}`);
  }

  scriptEnded(runner: SimRunner, service: string, action: Action, succeeded: boolean): void {
    const key = `${runner.name}/${service}`;
    this.#running.delete(key);
    this.#excuses.scriptEnded(runner, service, action, succeeded);
    const hasRisen = succeeded && (action === 'start' || action === 'promote');
    if (hasRisen && runner.services.some(({ name }) => name === service))
      runner.scripts.arrive(service);
    const { up, promoted } = runner.scripts.standing(service);
    // M6: no process saw how the script ended, so the next process relies on the service's status.
    const isFound = !runner.alive && (action === 'promote' ? promoted : up);
    // M8: in maintenance a start or promotion never counts as failed.
    const rises = succeeded || runner.maintenance || isFound;
    if (action === 'start' && rises) this.#reached.set(key, 'started');
    if (action === 'promote' && rises) this.#reached.set(key, 'promoted');
    if (action === 'demote' && this.#reached.get(key) === 'promoted') {
      this.#reached.set(key, 'started');
    }
    if (action === 'stop') this.#reached.set(key, 'down');
    // F3: the status has found that an administrator has started it.
    if (action === 'status' && up && promoted) this.#reached.set(key, 'promoted');
    // A database that waits for data counts as started without a start.
    const isWaiting = action === 'status' && up && !promoted && runner.scripts.hasAgent(service);
    if (isWaiting) this.#reached.set(key, 'started');
  }

  promotionChanged(runner: SimRunner): void {
    if (runner.host.up) return;
    for (const known of [this.#reached, this.#running]) {
      for (const key of known.keys()) if (key.startsWith(`${runner.name}/`)) known.delete(key);
    }
  }
}
