// T5: how a standby differs from its primary, as two checks. Each database finds its own differences.
import type { Duration, Instant } from '@koi/lib/base/time';
import type { Check } from '../facts/check.ts';

export interface Difference {
  /** The word with which the setting `differs` declares it as intended: a setting, a file, an extension. */
  readonly name: string;
  /** Whether clients of the primary would be refused, or get errors, after a takeover by this host. */
  readonly turnsAway: boolean;
  /** What differs. Checks are public, so it has no secret. */
  readonly text: string;
  readonly remedy: string;
}

/** The state of a standby's periodic comparison with its primary. */
export interface Comparison {
  /** The last known differences. They stay if a later attempt fails. */
  readonly differences: readonly Difference[];
  /** The time of the last complete comparison with this primary; undefined before the first. */
  readonly madeAt: Instant | undefined;
  /** Why the last attempt has failed, in whole or in part. */
  readonly failure?: string | undefined;
  /** Why the primary offers nothing to compare with, such as another major version. This host is not at fault. */
  readonly excuse?: string | undefined;
  /** For how long the primary has been up since `madeAt`: see comparison-wait.ts. */
  readonly uncomparedFor: Duration;
}

export interface Intentions {
  /** The setting `differs`. */
  readonly differs: readonly string[];
  /** A read replica never takes over, so its differences are only warnings. */
  readonly isReadReplica: boolean;
}

export const SERVES_CLIENTS = 'serves-same-clients';
export const SAME_SETTINGS = 'same-settings';

/** The remedy for a difference in the configuration files. */
export const COPY_CONFIG = 'Run koi-setup copy-config';

/** The same for a server that cannot reload. A value that was only set at run time is in no file. */
export const COPY_AND_RESTART =
  "Make sure that the value is in the primary's configuration files, " +
  'then run koi-setup copy-config and koi-admin restart';

const NO_RESULT = 'no attempt has finished in the last minute. The other checks may show why';

/** The age up to which a comparison counts as current. Comparisons are at most 20 s apart. */
const CURRENT_MAX: Duration = 30_000;

/**
 * The time without a comparison after which a check warns. It suffices for a new standby, and for a primary that is
 * busy for half a minute.
 */
const UNCOMPARED_MAX: Duration = 60_000;

/**
 * Limits on a value's length and on the number of names. A check has little room, and its remedy must not be cut off.
 */
const VALUE_MAX = 60;
const NAMES_MAX = 4;

/** Truncates a text to at most `max` characters. A truncated text ends with "...". */
export function shortened(text: string, max = VALUE_MAX): string {
  return text.length > max ? `${text.slice(0, max - 3)}...` : text;
}

/** Joins the first `max` names and counts the rest, as in "a, b and 3 more". */
export function listed(names: readonly string[], max: number): string {
  const more = names.length > max ? ` and ${names.length - max} more` : '';
  return `${names.slice(0, max).join(', ')}${more}`;
}

/**
 * Describes a setting that differs from the primary's, as in "port is 1 here, and 2 on a". Only for values that are not
 * secret.
 */
export function bothValues(name: string, here: string, there: string, primary: string): string {
  const shown = (value: string) => (value === '' ? 'empty' : shortened(value));
  return `${name} is ${shown(here)} here, and ${shown(there)} on ${primary}`;
}

/**
 * Counts the distinct listen addresses other than loopback. Returns infinity for `*` or `0.0.0.0`, but not for the IPv6
 * wildcard, which admits no IPv4 client. Each host has its own addresses, so only their number can be compared.
 */
export function countNetworkAddresses(addresses: readonly string[]): number {
  if (addresses.includes('*') || addresses.includes('0.0.0.0')) return Number.POSITIVE_INFINITY;
  return new Set(addresses.filter((one) => !/^((ip6-)?localhost|127\..*|::1|)$/i.test(one))).size;
}

/**
 * Returns the difference to report if this server could not bind an address that both servers have in the setting
 * `name`.
 */
export function unboundAddress(name: string, address: string, primary: string): Difference {
  const sysctl = `net.${address.includes(':') ? 'ipv6' : 'ipv4'}.ip_nonlocal_bind`;
  return {
    name,
    turnsAway: true,
    text:
      `${name} includes ${address} both here and on ${primary}, ` +
      'but this server could not bind to that address when it started',
    remedy: `Listen on *, or set the sysctl ${sysctl} to 1 on this host. Then restart the server`,
  };
}

/** Whether `version` is older than `than`. Digits are compared as numbers, so 1.9 is older than 1.10. */
export function isOlder(version: string, than: string): boolean {
  const padded = (text: string) => text.replace(/\d+/g, (digits) => digits.padStart(12, '0'));
  return padded(version) < padded(than);
}

/** Whether the standby has gone for a minute or more without a comparison while its primary was up. */
export function isOverdue({ uncomparedFor }: Pick<Comparison, 'uncomparedFor'>): boolean {
  return uncomparedFor >= UNCOMPARED_MAX;
}

/** Leaves out the differences that the setting `differs` names. */
export function unintended(
  differences: readonly Difference[],
  differs: readonly string[],
): readonly Difference[] {
  const intended = new Set(differs.map((name) => name.toLowerCase()));
  return differences.filter(({ name }) => !intended.has(name.toLowerCase()));
}

/** Describes the first difference in full, and names the others. Undefined if there are none. */
export function describeDifferences([first, ...others]: readonly Difference[]): string | undefined {
  if (first === undefined) return undefined;
  const text =
    `${first.text}. ${first.remedy}. If the difference is intended, ` +
    `add ${first.name} to the "differs" setting`;
  const names = [...new Set(others.map(({ name }) => name))].filter((name) => name !== first.name);
  return names.length === 0 ? text : `${text}. Other differences: ${listed(names, NAMES_MAX)}`;
}

/**
 * Turns a standby's comparison with its primary into up to two checks. `serves-same-clients` fails at once for a
 * difference that would turn clients away, and `same-settings` warns of the others. Differences that `differs` names
 * are ignored. A missing comparison never passes, but only warns: it predicts nothing.
 */
export function differenceChecks(
  comparison: Comparison,
  { differs, isReadReplica }: Intentions,
  now: Instant,
): readonly Check[] {
  const { differences, madeAt, failure, excuse } = comparison;
  const open = unintended(differences, differs);
  const grave = open.filter(({ turnsAway }) => turnsAway);
  const slight = open.filter(({ turnsAway }) => !turnsAway);
  const isCurrent =
    (failure ?? excuse) === undefined && madeAt !== undefined && now - madeAt <= CURRENT_MAX;
  const isMissing = !isCurrent && isOverdue(comparison);
  const gap = `koi cannot compare the standby with the primary: ${failure ?? excuse ?? NO_RESULT}`;
  const warnings = [
    (failure !== undefined || isMissing) && gap,
    describeDifferences(isReadReplica ? [...grave, ...slight] : slight),
  ];
  const check = (name: string, result: Check['result'], text = ''): readonly Check[] => {
    const triedAt = madeAt ?? now;
    const meaning = result === 'failed' && ({ prevents: 'some-clients' } as const);
    if (text !== '') return [{ name, result, triedAt, text, ...meaning }];
    return isCurrent ? [{ name, result: 'passed', triedAt, text }] : [];
  };
  return [
    ...(isReadReplica ? [] : check(SERVES_CLIENTS, 'failed', describeDifferences(grave))),
    ...check(SAME_SETTINGS, 'warning', warnings.filter(Boolean).join('. ')),
  ];
}
