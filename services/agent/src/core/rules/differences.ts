// T5: how a standby differs from its primary, as two checks. Each database finds its own differences.
import type { Instant } from '@koi/lib/base/time';
import type { Check } from '../facts/snapshot.ts';

export interface Difference {
  /** The word with which the setting `differs` declares it as intended: a setting, a file, an extension. */
  readonly name: string;
  /** Whether clients of the primary would be refused, or get errors, after a takeover by this host. */
  readonly turnsAway: boolean;
  /** What differs. Checks are public, so it has no secret. */
  readonly text: string;
  readonly remedy: string;
}

export interface Comparison {
  readonly differences: readonly Difference[];
  /** Why a part could not be compared. That does not endanger a takeover. */
  readonly failure?: string | undefined;
  readonly triedAt: Instant;
}

export interface Intentions {
  /** The setting `differs`. */
  readonly differs: readonly string[];
  /** It never takes over, so it gets only the warning. */
  readonly isReadReplica: boolean;
}

export const SERVES_CLIENTS = 'serves-same-clients';
export const SAME_SETTINGS = 'same-settings';

/** A check has little room, and its remedy must not be cut off. */
const VALUE_MAX = 60;
const NAMES_MAX = 4;

export function shortened(text: string, max = VALUE_MAX): string {
  return text.length > max ? `${text.slice(0, max - 3)}...` : text;
}

/** As in "port is 1 here, and 2 on a". Only for public values. */
export function bothValues(name: string, here: string, there: string, primary: string): string {
  const shown = (value: string) => (value === '' ? 'empty' : shortened(value));
  return `${name} is ${shown(here)} here, and ${shown(there)} on ${primary}`;
}

/**
 * On how many addresses of the network a server listens. Each host has its own ones, so only their number can be
 * compared. A wildcard of IPv6 alone admits no client of IPv4.
 */
export function reachOf(addresses: readonly string[]): number {
  if (addresses.includes('*') || addresses.includes('0.0.0.0')) return Number.POSITIVE_INFINITY;
  return addresses.filter((one) => !/^(localhost|127\..*|::1|)$/.test(one)).length;
}

/** The first difference in full, and the names of the others. */
function describe([first, ...others]: readonly Difference[]): string | undefined {
  if (first === undefined) return undefined;
  const text = `${first.text}. ${first.remedy}, or add ${first.name} to the setting differs`;
  const names = [...new Set(others.map(({ name }) => name))];
  if (names.length === 0) return text;
  const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : '';
  return `${text}. Further differences: ${names.slice(0, NAMES_MAX).join(', ')}${more}`;
}

export function differenceChecks(
  { differences, failure, triedAt }: Comparison,
  { differs, isReadReplica }: Intentions,
): readonly Check[] {
  const intended = new Set(differs.map((name) => name.toLowerCase()));
  const open = differences.filter(({ name }) => !intended.has(name.toLowerCase()));
  const grave = open.filter(({ turnsAway }) => turnsAway);
  const slight = open.filter(({ turnsAway }) => !turnsAway);
  const check = (name: string, result: Check['result'], text: string | undefined): Check =>
    text === undefined
      ? { name, result: 'passed', triedAt, text: '' }
      : { name, result, triedAt, text };
  const warnings = [
    failure && `koi cannot compare this server with the primary: ${failure}`,
    describe(isReadReplica ? [...grave, ...slight] : slight),
  ];
  return [
    ...(isReadReplica ? [] : [check(SERVES_CLIENTS, 'failed', describe(grave))]),
    check(SAME_SETTINGS, 'warning', warnings.filter(Boolean).join('. ') || undefined),
  ];
}
