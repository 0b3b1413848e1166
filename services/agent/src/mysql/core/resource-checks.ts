// The checks of a MariaDB or MySQL that works, but lacks something for some queries.
import type { Instant } from '@koi/lib/base/time';
import type { Check } from '../../core/facts/check.ts';
import { type CheckRule, evaluateChecks } from '../../core/rules/check-table.ts';

export interface ResourceFacts {
  readonly isPrimary: boolean;
  /** The error with which the server has answered a query of koi. */
  readonly queryError: string | undefined;
  /** Why it cannot write temporary files. */
  readonly temporaryFault: string | undefined;
}

const CHECKS: readonly CheckRule<ResourceFacts>[] = [
  {
    name: 'writes-temporary-files',
    prevents: 'serving',
    // A standby needs them for large transactions.
    isWarning: ({ isPrimary }) => isPrimary,
    failure: ({ temporaryFault }) =>
      temporaryFault &&
      `large statements will fail: ${temporaryFault}. Free up space there, or change tmpdir`,
  },
  {
    name: 'answers-all-queries',
    prevents: 'serving',
    // A promotion needs those queries.
    isWarning: ({ isPrimary }) => isPrimary,
    failure: ({ queryError }) =>
      queryError &&
      `the server is running, but koi cannot check it: ${queryError}. Fix the cause of that error`,
  },
];

/**
 * Returns the results of the checks that the server can write temporary files and answers all of koi's queries. On a
 * primary their failures are only warnings.
 */
export function resourceChecks(facts: ResourceFacts, triedAt: Instant): readonly Check[] {
  return evaluateChecks(CHECKS, facts, triedAt);
}
