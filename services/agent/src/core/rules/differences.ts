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

export interface Comparison {
  /** The last known ones. They stay if a later attempt fails. */
  readonly differences: readonly Difference[];
  /** Of the last complete comparison with this primary; undefined before the first. */
  readonly madeAt: Instant | undefined;
  /** Why the last attempt has failed, in whole or in part. */
  readonly failure?: string | undefined;
  /** Why the primary offers nothing to compare with, as under an earlier release. This host is not at fault. */
  readonly excuse?: string | undefined;
  /** For how long the primary has been up since `madeAt`: see comparison-wait.ts. */
  readonly uncomparedFor: Duration;
}

export interface Intentions {
  /** The setting `differs`. */
  readonly differs: readonly string[];
  /** It never takes over, so it gets only the warning. */
  readonly isReadReplica: boolean;
}

export const SERVES_CLIENTS = 'serves-same-clients';
export const SAME_SETTINGS = 'same-settings';

/** The remedy for whatever the primary's configuration files have. */
export const COPY_CONFIG = 'Type koi-setup copy-config';

/** The same for a server that cannot reload. A value that was only set at run time is in no file. */
export const COPY_AND_RESTART =
  "Once the primary's files have it, type koi-setup copy-config and koi-admin restart";

const NO_RESULT = 'no attempt has had a result for a minute, as the other checks may explain';

/** Comparisons are at most 20 s apart. */
const currentMax: Duration = 30_000;

/** Long enough for a new standby, and for a primary that is busy for half a minute. */
const uncomparedMax: Duration = 60_000;

/** A check has little room, and its remedy must not be cut off. */
const VALUE_MAX = 60;
const NAMES_MAX = 4;

export function shortened(text: string, max = VALUE_MAX): string {
  return text.length > max ? `${text.slice(0, max - 3)}...` : text;
}

/** As in "a, b and 3 more". */
export function listed(names: readonly string[], max: number): string {
  const more = names.length > max ? ` and ${names.length - max} more` : '';
  return `${names.slice(0, max).join(', ')}${more}`;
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
  return new Set(addresses.filter((one) => !/^((ip6-)?localhost|127\..*|::1|)$/i.test(one))).size;
}

/** `name`: the setting in which both servers have the address. */
export function unboundAddress(name: string, address: string, primary: string): Difference {
  const sysctl = `net.${address.includes(':') ? 'ipv6' : 'ipv4'}.ip_nonlocal_bind`;
  return {
    name,
    turnsAway: true,
    text: `${name} has ${address} here and on ${primary}, but this server could not bind it at its start`,
    remedy: `Listen on *, or set the sysctl ${sysctl} to 1 here, and restart the server`,
  };
}

/** Digits are compared as numbers, so 1.9 is older than 1.10. */
export function isOlder(version: string, than: string): boolean {
  const padded = (text: string) => text.replace(/\d+/g, (digits) => digits.padStart(12, '0'));
  return padded(version) < padded(than);
}

export function isOverdue({ uncomparedFor }: Pick<Comparison, 'uncomparedFor'>): boolean {
  return uncomparedFor >= uncomparedMax;
}

/** The first difference in full, and the names of the others. */
function describe([first, ...others]: readonly Difference[]): string | undefined {
  if (first === undefined) return undefined;
  const text = `${first.text}. ${first.remedy}, or add ${first.name} to the setting differs`;
  const names = [...new Set(others.map(({ name }) => name))].filter((name) => name !== first.name);
  return names.length === 0 ? text : `${text}. Further differences: ${listed(names, NAMES_MAX)}`;
}

/** A known difference fails at once. A missing comparison never passes, but only warns: it predicts nothing. */
export function differenceChecks(
  comparison: Comparison,
  { differs, isReadReplica }: Intentions,
  now: Instant,
): readonly Check[] {
  const { differences, madeAt, failure, excuse } = comparison;
  const intended = new Set(differs.map((name) => name.toLowerCase()));
  const open = differences.filter(({ name }) => !intended.has(name.toLowerCase()));
  const grave = open.filter(({ turnsAway }) => turnsAway);
  const slight = open.filter(({ turnsAway }) => !turnsAway);
  const isCurrent =
    (failure ?? excuse) === undefined && madeAt !== undefined && now - madeAt <= currentMax;
  const isMissing = !isCurrent && isOverdue(comparison);
  const gap = `koi cannot compare standby and primary: ${failure ?? excuse ?? NO_RESULT}`;
  const warnings = [
    (failure !== undefined || isMissing) && gap,
    describe(isReadReplica ? [...grave, ...slight] : slight),
  ];
  const check = (name: string, result: Check['result'], text = ''): readonly Check[] => {
    const triedAt = madeAt ?? now;
    const meaning = result === 'failed' && ({ prevents: 'some-clients' } as const);
    if (text !== '') return [{ name, result, triedAt, text, ...meaning }];
    return isCurrent ? [{ name, result: 'passed', triedAt, text }] : [];
  };
  return [
    ...(isReadReplica ? [] : check(SERVES_CLIENTS, 'failed', describe(grave))),
    ...check(SAME_SETTINGS, 'warning', warnings.filter(Boolean).join('. ')),
  ];
}
