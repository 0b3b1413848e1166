// K6: holds the last comparison of one service's packages and paths, and reports it as health checks.
import type { Instant } from '@koi/lib/base/time';
import { type Check, COMPARISON_CHECK } from '@koi/lib/protocol/service-health';
import type { ComparisonChecks } from '../facts/input.ts';

/** Keeps koi from READY until a standby has been compared with the master. */
export const AWAITED_COMPARISON: Check = {
  name: COMPARISON_CHECK,
  result: 'failed',
  text: "its packages and paths have not been compared with the master's yet",
  untried: true,
};

export class Comparison {
  /** Rises with each result. */
  version = 0;
  #checks: ComparisonChecks | undefined;

  /** Stores a result, and returns the checks of the present role whose findings have changed. */
  note(checks: ComparisonChecks, isStandby: boolean): readonly Check[] {
    const before = this.#all(isStandby);
    this.#checks = checks;
    this.version += 1;
    const textBefore = ({ name }: Check) => before.find((one) => one.name === name)?.text ?? '';
    return this.#all(isStandby).filter(
      (check) => !check.untried && check.text !== textBefore(check),
    );
  }

  /** Whether this host's packages or paths differed from those of the master from which it took over. */
  get differsFromPredecessor(): boolean {
    return this.#checks?.differsFromPredecessor === true;
  }

  /** The master from which this host took over, if its own files may be the wrong ones. */
  get unlikeHost(): string | undefined {
    return this.#checks?.unlikeHost;
  }

  notPassed(isStandby: boolean): readonly Check[] {
    return this.#all(isStandby).filter(({ result }) => result !== 'passed');
  }

  /** Returns the checks with their ages, for the service's readings. */
  readings(isStandby: boolean, now: Instant): readonly Check[] {
    const age = now - (this.#checks?.surveyedAt ?? now);
    return this.#all(isStandby).map(({ name, result }) => ({ name, result, text: '', age }));
  }

  #all(isStandby: boolean): readonly Check[] {
    if (this.#checks === undefined) return isStandby ? [AWAITED_COMPARISON] : [];
    return isStandby ? this.#checks.standby : this.#checks.master;
  }
}
