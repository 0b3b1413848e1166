// The scripts of the service that replicates its data, in the plans that have one.
import type { CommitPolicy } from '@koi/lib/protocol/in-sync-set';
import type { ScriptReport } from '../../../services/runner/src/core/facts/input.ts';
import type { ScriptOrder } from './script-order.ts';
import type { SimStore } from './sim-store.ts';

/** The service's name. The other services of a host replicate nothing. */
export const DATABASE = 's1';

type Environment = ScriptOrder['environment'];

export class SimDatabase {
  readonly store: SimStore;
  readonly #commits: CommitPolicy;

  constructor(store: SimStore, commits: CommitPolicy) {
    this.store = store;
    this.#commits = commits;
  }

  isReady(service: string): boolean {
    return service !== DATABASE || this.store.isReady;
  }

  /** Undefined: it is another service, which replicates nothing. */
  status(service: string, environment: Environment): ScriptReport | undefined {
    return service === DATABASE ? this.store.status(environment, this.#commits) : undefined;
  }

  /** Why another host has to be promoted; undefined: this one is. */
  promote(service: string, environment: Environment): string | undefined {
    return service === DATABASE ? this.store.promote(environment) : undefined;
  }

  /** Simulates the success of another script, and returns its report. */
  ends({ service, action, environment }: ScriptOrder): ScriptReport {
    if (service !== DATABASE) return {};
    if (action === 'start') this.store.start();
    if (action === 'stop') this.store.stop();
    if (action === 'master-changed') this.store.follow(environment.master);
    return action === 'demote' ? this.store.demote(environment.reason !== 'lost-lease') : {};
  }

  kill(service: string): void {
    if (service === DATABASE) this.store.stop();
  }
}
