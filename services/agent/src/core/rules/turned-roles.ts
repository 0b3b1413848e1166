// T5: what becomes of a standby's differences when it takes over, and the harm begins. The new primary goes on
// reporting them. Its memory ends with its agent, so its standbys also name what it lacks.
import type { Instant } from '@koi/lib/base/time';
import type { Check } from '../facts/check.ts';
import { type Difference, describeDifferences, SERVES_CLIENTS, unintended } from './differences.ts';

/** The differences with which a primary has taken over from another host, and which it still has. */
export interface Inheritance {
  readonly from: string;
  readonly differences: readonly Difference[];
}

/**
 * Returns the `present` differences that turn clients away, and did so `before`. A later change on the former primary
 * is that host's own difference.
 */
export function stillTurningAway(
  before: readonly Difference[],
  present: readonly Difference[],
): readonly Difference[] {
  const names = new Set(before.map(({ name }) => name));
  return present.filter(({ name, turnsAway }) => turnsAway && names.has(name));
}

/** Returns the failed check of a primary that turns away clients of its predecessor, or else no check. */
export function inheritanceChecks(
  inheritance: Inheritance | undefined,
  differs: readonly string[],
  triedAt: Instant,
): readonly Check[] {
  if (inheritance === undefined) return [];
  const { from, differences } = inheritance;
  // A standby's remedy would copy the faulty configuration over the good one.
  const remedy = `Correct that here, or switch back to ${from}, before you run koi-setup copy-config`;
  const text = describeDifferences(
    unintended(differences, differs).map((one) => ({ ...one, remedy })),
  );
  if (text === undefined) return [];
  return [
    {
      name: SERVES_CLIENTS,
      result: 'failed',
      prevents: 'some-clients',
      triedAt,
      text: `this host has taken over although ${text}`,
    },
  ];
}

/**
 * Adds to a standby's differences a warning for each thing that only its primary lacks. `reversed` are the differences
 * that the primary would have as this host's standby.
 */
export function withLacksOfPrimary(
  differences: readonly Difference[],
  reversed: readonly Difference[],
  primary: string,
): readonly Difference[] {
  const named = new Set(differences.map(({ name }) => name));
  const lacks = reversed.filter(({ name, turnsAway }) => turnsAway && !named.has(name));
  return [
    ...differences,
    ...lacks.map(({ name }) => ({
      name,
      turnsAway: false,
      text: `${primary} differs in ${name}, and so may reject clients that this server would accept`,
      remedy: `Correct that on ${primary}`,
    })),
  ];
}
