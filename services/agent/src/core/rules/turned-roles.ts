// T5: keeps reporting a standby's differences after it has taken over, which is when they begin to harm clients. The
// new primary forgets them when its host boots, so its standbys also report what it lacks.
import type { Instant } from '@koi/lib/base/time';
import type { Check } from '../facts/check.ts';
import { type Difference, describeDifferences, SERVES_CLIENTS, unintended } from './differences.ts';

/** The differences that a primary had when it took over from another host, and still has. */
export interface Inheritance {
  readonly from: string;
  readonly differences: readonly Difference[];
}

/**
 * Returns the `present` differences that cause clients to be rejected, and that already existed `before`. Any newer
 * difference was made on the former primary, and is that host's problem.
 */
export function stillRejectingClients(
  before: readonly Difference[],
  present: readonly Difference[],
): readonly Difference[] {
  const names = new Set(before.map(({ name }) => name));
  return present.filter(({ name, turnsAway }) => turnsAway && names.has(name));
}

/** Returns a failed check if the primary rejects clients that its predecessor accepted. Otherwise the list is empty. */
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
 * Returns a standby's differences, with a warning added for each thing that only its primary lacks. `reversed` are the
 * differences that the primary would have if it were this host's standby.
 */
export function withPrimaryWarnings(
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
