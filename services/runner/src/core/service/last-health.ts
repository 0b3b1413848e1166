// Keeps the health that the last status of a service has reported, and the rules that its scripts have named.
import type { Instant } from '@koi/lib/base/time';
import {
  CHECK_RESULTS,
  CHECKS_MAX,
  type Check,
  type Health,
  LAGS_MAX,
  type Readings,
  type ScriptRule,
} from '@koi/lib/protocol/service-health';

/**
 * The most checks, and the most lags, of all services together. A report that is too large for a message would cost
 * the lease.
 */
export const ENTRIES_MAX = 128;

const NOTHING: Health = { checks: [], lags: [], progress: undefined };

type TriedCheck = Omit<Check, 'age'> & { readonly triedAt: Instant };

export class LastHealth {
  /** Rises with each change. 0: the service has never reported its health. */
  version = 0;
  /** The worst come first, so that no limit drops a failed check for a better one. */
  #checks: readonly TriedCheck[] = [];
  #notPassed: readonly Check[] = [];
  #work: Omit<Health, 'checks'> = NOTHING;
  #statusAt: Instant = 0;
  #statusRule: ScriptRule | undefined;
  #otherRule: ScriptRule | undefined;

  /**
   * Takes in the end of a status, and returns the checks whose result has changed. A status that was interrupted takes
   * nothing back: it may not have reached its reports.
   */
  note(reported: Health | undefined, isComplete: boolean, now: Instant): readonly CheckChange[] {
    if (reported === undefined && (this.version === 0 || !isComplete)) return [];
    const { checks, lags, ...work } = reported ?? NOTHING;
    const before = this.#checks;
    const fresh = checks.map(({ age = 0, ...check }) => ({ ...check, triedAt: now - age }));
    const kept = isComplete ? [] : before.filter(({ name }) => !named(fresh, name));
    this.#checks = [...fresh, ...kept].sort(worstFirst).slice(0, CHECKS_MAX);
    this.#notPassed = this.#checks
      .filter(({ result }) => result !== 'passed')
      .map(({ triedAt: _, ...check }) => check);
    if (isComplete || this.version === 0) {
      this.#work = { ...work, lags: lags.slice(0, LAGS_MAX) };
      this.#statusAt = now;
    }
    this.version += 1;
    return changesBetween(before, this.#checks);
  }

  /** Takes in the end of any script that was not interrupted. */
  noteRule(action: string, rule: string | undefined, now: Instant): void {
    const before = action === 'status' ? this.#statusRule : this.#otherRule;
    if (rule === undefined && before === undefined) return;
    const found = rule === undefined ? undefined : { action, rule };
    if (action === 'status') this.#statusRule = found;
    else this.#otherRule = found;
    if (this.version === 0) this.#statusAt = now;
    this.version += 1;
  }

  /** The service has changed its role, so the work of the last one is over. The checks stay until the next status. */
  endWork(): void {
    if (this.version === 0) return;
    this.#work = NOTHING;
    this.version += 1;
  }

  /** `share`: how many of `ENTRIES_MAX` this service may use. */
  notPassed(share: number): readonly Check[] {
    return this.#notPassed.length <= share ? this.#notPassed : this.#notPassed.slice(0, share);
  }

  readings(share: number, now: Instant): Omit<Readings, 'service'> {
    const rules = [this.#statusRule, this.#otherRule].filter((rule) => rule !== undefined);
    return {
      ...this.#work,
      ...(rules.length > 0 && { rules }),
      statusAge: now - this.#statusAt,
      checks: this.#checks
        .slice(0, share)
        .map(({ name, result, triedAt }) => ({ name, result, text: '', age: now - triedAt })),
      lags: this.#work.lags.slice(0, share),
    };
  }
}

/** A check with a new result, or the name of one that had not passed and is no longer reported. */
export type CheckChange = Check | Pick<Check, 'name'>;

function changesBetween(before: readonly Check[], after: readonly Check[]): readonly CheckChange[] {
  const changed = after.filter(
    (check) => findingOf(check) !== findingOf(named(before, check.name)),
  );
  const gone = before.filter(({ name, result }) => result !== 'passed' && !named(after, name));
  return [...changed, ...gone.map(({ name }) => ({ name }))];
}

/** A failure is news also if the check was only awaited before. */
function findingOf(check: Check | undefined): Check['result'] | 'awaited' {
  return check?.untried ? 'awaited' : (check?.result ?? 'passed');
}

function named(checks: readonly Check[], name: string): Check | undefined {
  return checks.find((check) => check.name === name);
}

export function worstFirst(a: Check, b: Check): number {
  return CHECK_RESULTS.indexOf(a.result) - CHECK_RESULTS.indexOf(b.result);
}
