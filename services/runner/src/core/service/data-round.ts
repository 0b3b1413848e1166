// Answers the leader's question how much data each host has now, which it asks before it chooses a master, and before
// it makes one step down (M15). Each service that reports its data runs its status script again, and the report says
// when all have answered.
import type { Service } from './service.ts';

export class DataRound {
  /** The number of the last question that was answered; 0: none. */
  answered = 0;
  #asked = 0;
  /** Services that have not answered, and whether their status script has started since the question. */
  readonly #waiting = new Map<string, boolean>();

  /**
   * Starts a new round if the leader's question has a new number: each service that reports its data gets a status run.
   */
  ask(number: number, services: Iterable<Service>): void {
    if (number === 0 || number === this.#asked) return;
    this.#asked = number;
    this.#waiting.clear();
    for (const { name, data, objection, status } of services) {
      if (data === '' || objection !== '') continue;
      status.due = true;
      this.#waiting.set(name, false);
    }
    this.#settle();
  }

  /** Whether the leader waits for a status of this service. */
  awaits(service: string): boolean {
    return this.#waiting.has(service);
  }

  /** Records that a service's status script has started. */
  begins(service: string): void {
    if (this.#waiting.has(service)) this.#waiting.set(service, true);
  }

  /** Records that a service's status script has ended. It counts as an answer only if it started after the question. */
  ended(service: string): void {
    if (this.#waiting.get(service) !== true) return;
    this.#waiting.delete(service);
    this.#settle();
  }

  #settle(): void {
    if (this.#waiting.size === 0) this.answered = this.#asked;
  }
}
