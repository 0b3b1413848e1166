// Follow or copy: what the comparison with a primary that takes writes means for a standby. The common rules order a
// copy after `diverged` and `removed` (A7).
import { firstRule, type NamedRule } from '../../core/rules/rule-table.ts';
import type { Finding } from '../../core/synchronous/facts/step.ts';

export interface StandbyFacts {
  /** Whether the primary has all that the standby has received. Of a read replica, only executed transactions count. */
  readonly isContained: boolean;
  /** Whether an administrator has paused the replay. Only a read replica can be paused. */
  readonly isPaused: boolean;
  /** The error of a transaction at which it has failed before, and which it has fetched again. */
  readonly repeatedError: string | undefined;
  /** Of a read replica: only its relay log has what it executes next. */
  readonly needsRelayLog: boolean;
  /** Why it receives nothing, and whether the primary has said that its binary log begins too late. */
  readonly receiveError: string | undefined;
  readonly lacksLog: boolean;
  /** It has to execute its relay log before it changes its source. */
  readonly hasBacklog: boolean;
}

export interface StandbyFate {
  readonly finding: Extract<Finding, 'follows' | 'diverged' | 'removed'>;
  readonly detail?: string;
}

function fate(finding: StandbyFate['finding'], detail?: string): StandbyFate {
  return { finding, ...(detail !== undefined && { detail }) };
}

export const STANDBY_FATE_RULES: readonly NamedRule<StandbyFacts, StandbyFate>[] = [
  {
    name: 'spare-a-paused-replica',
    about: 'A paused read replica is not copied, since somebody may be rescuing rows from it.',
    move: ({ isContained, isPaused }) =>
      !isContained && isPaused
        ? fate(
            'follows',
            'it has changes that the primary does not have, and will get a new copy when it is resumed',
          )
        : undefined,
  },
  {
    name: 'has-other-changes',
    about: 'A standby with transactions that the primary lacks is copied.',
    move: ({ isContained }) => (isContained ? undefined : fate('diverged')),
  },
  {
    name: 'fails-again',
    about: 'A standby that fails twice at the same transaction is copied.',
    move: ({ repeatedError }) =>
      repeatedError === undefined
        ? undefined
        : fate('diverged', `cannot execute a transaction from the primary: ${repeatedError}`),
  },
  {
    name: 'use-the-own-relay-log',
    about: "A read replica first executes its relay log if the primary's binary log begins later.",
    move: ({ needsRelayLog }) =>
      needsRelayLog
        ? fate(
            'follows',
            "it is executing its relay log first, because the primary's binary log does not go back far enough",
          )
        : undefined,
  },
  {
    name: 'primary-lacks-the-log',
    about: 'A standby is copied if the primary has said that it lacks the binary log for it.',
    move: ({ lacksLog, receiveError }) => (lacksLog ? fate('removed', receiveError) : undefined),
  },
  {
    name: 'can-follow',
    about: 'Any other standby keeps its data, and follows.',
    move: ({ hasBacklog, receiveError }) =>
      fate(
        'follows',
        hasBacklog ? 'it is first executing what it has already received' : receiveError,
      ),
  },
];

/**
 * Decides whether a standby can follow the primary with its data, or needs a copy because it has diverged or the
 * primary's log is gone. Returns the finding with the name of its rule.
 */
export function decideStandbyFate(facts: StandbyFacts) {
  return firstRule(STANDBY_FATE_RULES, facts);
}
