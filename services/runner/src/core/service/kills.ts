// Kills services: at once if their time is over, or as soon as the deadman allows it if a script has failed (M4).
import type { Effect, Say } from '../facts/effect.ts';
import type { KillReach } from '../facts/input.ts';
import type { ServiceFailure } from './failure-recovery.ts';
import { beginKill, endKill, isKillUnfinished } from './kill-transitions.ts';
import type { Service } from './service.ts';
import type { ServiceList } from './service-list.ts';

export class Kills {
  readonly #list: ServiceList;
  readonly #emit: (effect: Effect) => void;
  readonly #say: Say;
  /** The services to kill, with the reason, as soon as the deadman has finished. */
  readonly #due = new Map<string, string>();

  constructor(list: ServiceList, emit: (effect: Effect) => void) {
    this.#list = list;
    this.#emit = emit;
    this.#say = (level, text) => emit({ kind: 'log', level, text });
    // The previous process may have ended before a kill had finished.
    for (const { name, killing } of list.all) {
      if (killing) this.request(name, 'the previous koi-runner did not finish killing it');
    }
  }

  /** Queues a service for the next `killDue`. */
  request(name: string, reason: string): void {
    this.#due.set(name, reason);
  }

  /** Repeats the kills that have not finished: the processes may be gone now, or the kill may succeed now. */
  repeatUnfinished(): void {
    for (const service of this.#list.all) {
      if (isKillUnfinished(service)) this.request(service.name, 'it survived the last kill');
    }
  }

  killDue(): void {
    for (const [name, reason] of this.#due) {
      const service = this.#list.find(name);
      if (service?.killing === true) this.#kill(service, reason);
    }
    this.#due.clear();
  }

  /** M4: kills all services that may be promoted, or a choice of them. Returns the new failures. */
  killPromoted(reason: string, isMeant = (_service: Service) => true): readonly ServiceFailure[] {
    const failures: ServiceFailure[] = [];
    for (const service of this.#list.all) {
      if (!service.promoted || !isMeant(service)) continue;
      const action = service.running?.action ?? 'demote';
      const text = `${service.name} had to be killed: ${reason}`;
      if (beginKill(service, text)) failures.push({ service: service.name, action, text });
      this.#kill(service, reason);
    }
    return failures;
  }

  /** Kills all services at the daemon's end. F2: one without failover does not fail the next process's host. */
  killAll(reason: string): void {
    for (const service of this.#list.all) {
      if (service.state === 'stopped' && service.running === undefined) continue;
      beginKill(service, reason);
      if (service.isOptional) service.restarts.stage = 'failed';
      this.#kill(service, reason);
    }
  }

  onKilled(name: string, reach: KillReach | undefined): void {
    const service = this.#list.find(name);
    if (service === undefined) return;
    const { promoted } = service;
    endKill(service, reach);
    if (!promoted) return;
    const isOpen = service.promoted || service.leftover !== undefined;
    const left = isOpen ? 'but its stop script must also succeed' : 'so it is no longer promoted';
    this.#say('info', `${name}: no process of it is left, ${left}`);
  }

  #kill(service: Service, reason: string): void {
    this.#say('error', `${service.name} is killed: ${reason}`);
    this.#emit({ kind: 'kill', service: service.name, reason });
    // If the service survives this, the self-fence hook runs at the end of demoteGrace (M4).
  }
}
