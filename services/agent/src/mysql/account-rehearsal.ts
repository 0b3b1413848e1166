// Gives a standby the accounts that its own standbys would need, so that a promotion has to change none (T1).
import type { Duration } from '@koi/lib/base/time';
import { synchronousStandbysFor } from '../core/synchronous/rules/synchronous-standbys.ts';
import type { Chore } from '../io/database.ts';
import { now } from '../io/waiting.ts';
import { ERRORS, errorNumberOf } from './server/session.ts';
import { hasExactStandbyAccounts, setStandbyAccounts } from './steps/confirming-accounts.ts';
import type { MysqlServer } from './steps/flavor.ts';

const COMPARE_EVERY: Duration = 30_000;

export class AccountRehearsal {
  readonly #server: MysqlServer;
  /** When the accounts were last compared or corrected, and for which hosts. */
  #settled = { at: Number.NEGATIVE_INFINITY, hosts: '' };

  constructor(server: MysqlServer) {
    this.#server = server;
  }

  /** Makes the next call compare the accounts again. Called when the server is no longer a standby. */
  forget(): void {
    this.#settled.at = Number.NEGATIVE_INFINITY;
  }

  /**
   * Returns a chore that gives this standby the koi-HOST accounts that it would need as the primary, or undefined if
   * there is nothing to do.
   */
  async dueWork(): Promise<Chore | undefined> {
    const { instance } = this.#server;
    const { invocation, isReadReplica } = instance;
    const { inSync, host, master } = invocation;
    if (instance.dialect.opensForAccounts) return undefined;
    if (inSync === undefined || master === undefined || isReadReplica) return undefined;
    const members = [...new Set([...inSync.members, host])];
    const { hosts } = synchronousStandbysFor(invocation, { ...inSync, members, next: [] });
    const settled = { at: now(), hosts: hosts.toSorted().join() };
    if (settled.hosts === this.#settled.hosts && settled.at - this.#settled.at < COMPARE_EVERY)
      return undefined;
    if (await hasExactStandbyAccounts(instance, hosts).catch(unlessLocked)) {
      this.#settled = settled;
      return undefined;
    }
    return async () => {
      await setStandbyAccounts(instance, hosts).catch(unlessLocked);
      this.#settled = settled;
    };
  }
}

/**
 * Ignores a lock timeout, and rethrows any other error. A backup may keep its lock for now: a promotion would end it.
 */
function unlessLocked(error: unknown): true {
  if (errorNumberOf(error) !== ERRORS.lockTimeout) throw error;
  return true;
}
