// Lets the cases of one manager use the same cluster, since starting and filling it takes longer than many a case.
import { CONNECTION_SETTINGS } from './application.ts';
import type { PostgresManager } from './managed-postgres.ts';
import { Trial } from './outage-trial.ts';

export class ReusedTrial {
  readonly #manager: PostgresManager;
  #trial: Trial | undefined;

  constructor(manager: PostgresManager) {
    this.#manager = manager;
  }

  /** Starts the cluster unless it runs, and then prints the versions and settings. */
  async open(): Promise<Trial> {
    if (this.#trial !== undefined) return this.#trial;
    console.log(`${this.#manager.name}: ${this.#manager.describe()}`);
    this.#trial = await Trial.open(this.#manager);
    console.log(`  servers: ${await this.#trial.describe()}`);
    console.log(`  application: ${CONNECTION_SETTINGS}`);
    return this.#trial;
  }

  async close(): Promise<void> {
    const trial = this.#trial;
    this.#trial = undefined;
    await trial?.close();
  }
}
