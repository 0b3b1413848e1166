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
  /** The checks, worst first, so that no limit drops a failed check for a better one. */
  #checks: readonly TriedCheck[] = [];
  #notPassed: readonly Check[] = [];
  /** The rest of the reported health, such as lags and progress. */
  #work: Omit<Health, 'checks'> = NOTHING;
  #statusAt: Instant = 0;
  #statusRule: ScriptRule | undefined;
  #otherRule: ScriptRule | undefined;

  /**
   * Stores the health that a status has reported, and returns the checks whose result has changed. An interrupted
   * status removes no checks: it may have ended before it reported them.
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

  /** Stores the rule that a script has named for its result. Called for every script that was not interrupted. */
  noteRule(action: string, rule: string | undefined, now: Instant): void {
    const before = action === 'status' ? this.#statusRule : this.#otherRule;
    if (rule === undefined && before === undefined) return;
    const found = rule === undefined ? undefined : { action, rule };
    if (action === 'status') this.#statusRule = found;
    else this.#otherRule = found;
    if (this.version === 0) this.#statusAt = now;
    this.version += 1;
  }

  /** Clears lags and progress, because the service has changed its role. The checks stay until the next status. */
  endWork(): void {
    if (this.version === 0) return;
    this.#work = NOTHING;
    this.version += 1;
  }

  /** Returns the checks that have not passed, worst first. `share`: how many of `ENTRIES_MAX` this service may use. */
  notPassed(share: number): readonly Check[] {
    return this.#notPassed.length <= share ? this.#notPassed : this.#notPassed.slice(0, share);
  }

  /** Returns the health for a report, with current ages, and at most `share` checks and lags. */
  readings(share: number, now: Instant): Omit<Readings, 'service'> {
    const rules = [this.#statusRule, this.#otherRule].filter((rule) => rule !== undefined);
    return {
      ...this.#work,
      ...(rules.length > 0 && { rules }),
      statusAge: now - this.#statusAt,
      checks: this.#checks.slice(0, share).map(({ name, result, text, triedAt }) => ({
        name,
        result,
        text: result === 'passed' ? text : '',
        age: now - triedAt,
      })),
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

/**
 * Returns a check's result for comparison. An untried check is `awaited`, so that its later failure counts as a change.
 */
function findingOf(check: Check | undefined): Check['result'] | 'awaited' {
  return check?.untried ? 'awaited' : (check?.result ?? 'passed');
}

function named(checks: readonly Check[], name: string): Check | undefined {
  return checks.find((check) => check.name === name);
}

/** Compares two checks for sorting, so that the worse result comes first. */
export function worstFirst(a: Check, b: Check): number {
  return CHECK_RESULTS.indexOf(a.result) - CHECK_RESULTS.indexOf(b.result);
}
