// All differences between a standby and its primary (T5).
import type { Difference } from '../../core/rules/differences.ts';
import { withPrimaryWarnings } from '../../core/rules/turned-roles.ts';
import { accessDifferences } from './access-differences.ts';
import { certificateDifferences } from './certificate-differences.ts';
import { installedDifferences, type Usage } from './installed-differences.ts';
import type { ProfilePair } from './server-profile.ts';
import { addressDifferences, settingDifferences } from './setting-differences.ts';

/**
 * Returns all differences between this standby and the primary in access rules, installed software, settings and
 * certificates; none if their major versions differ. A check shows the first one in full, so a missing package comes
 * before the setting that would load it.
 */
export function profileDifferences(
  pair: ProfilePair,
  usages: readonly Usage[],
): readonly Difference[] {
  // In a major upgrade the standbys get the new version a moment after the primary.
  if (pair.here.version !== pair.primary.version) return [];
  const turned = { here: pair.primary, primary: pair.here };
  const differences = [
    ...accessDifferences(pair),
    ...installedDifferences(pair, usages),
    ...settingDifferences(pair),
    ...addressDifferences(pair),
    ...certificateDifferences(pair),
  ];
  // Differences in rules and settings are the same in both directions, and the primary checks its own installation. So
  // only addresses and certificates are compared in reverse.
  const reversed = [...addressDifferences(turned), ...certificateDifferences(turned)];
  return withPrimaryWarnings(differences, reversed, pair.primary.host.name);
}
