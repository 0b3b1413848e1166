// How a standby's pg_hba.conf and pg_ident.conf differ from those that the primary has loaded (T5).
import { COPY_CONFIG, type Difference, shortened } from '../../core/rules/differences.ts';
import { keyOf, prefixLengthOf, type Refused, refusedRules } from './rule-matching.ts';
import type { AccessRule, NameMapping, ProfilePair } from './server-profile.ts';

const LINE_MAX = 160;
const RELOAD = 'SELECT pg_reload_conf()';

function lineOf({ type, databases, users, address, netmask, method, options }: AccessRule): string {
  const network = netmask === null ? address : `${address}/${prefixLengthOf(netmask)}`;
  return [type, databases.join(), users.join(), network, method, ...options]
    .filter(Boolean)
    .join(' ');
}

function shown(rule: AccessRule): string {
  return `"${shortened(lineOf(rule), LINE_MAX)}" (${rule.place})`;
}

/**
 * Leaves out the lines for the role koi. They differ while hosts come and go, and koi's logins have their own check.
 */
function withoutKoi(rules: readonly AccessRule[]): readonly AccessRule[] {
  return rules.filter(({ users }) => users.join() !== 'koi');
}

function isForOneAddress({ address, netmask }: AccessRule): boolean {
  return netmask !== null && prefixLengthOf(netmask) === (address?.includes(':') ? 128 : 32);
}

/**
 * Exchanges this host's address and the primary's in a line for a single address. Each host may have a line for itself,
 * or one for each of the others.
 */
function withHostsSwapped(rule: AccessRule, { here, primary }: ProfilePair): AccessRule {
  const addresses = [here.host.address, primary.host.address];
  const place = addresses.indexOf(rule.address ?? '');
  return place < 0 || !isForOneAddress(rule)
    ? rule
    : { ...rule, address: addresses[1 - place] || rule.address };
}

function areSame(one: readonly AccessRule[], other: readonly AccessRule[]): boolean {
  return one.length === other.length && one.map(keyOf).join('\n') === other.map(keyOf).join('\n');
}

/**
 * Returns the first `wanted` line whose clients the `own` lines may refuse. Undefined if there is none, and `unknown`
 * if the files are too long to compare.
 */
function firstRefusal(
  pair: ProfilePair,
  wanted: readonly AccessRule[],
  own: readonly AccessRule[],
): Refused | 'unknown' | undefined {
  if (areSame(wanted, own)) return undefined;
  const plain = refusedRules(wanted, own);
  const swapped = wanted.map((rule) => withHostsSwapped(rule, pair));
  const maySwap = plain.refused.length > 0 && swapped.some((rule, index) => rule !== wanted[index]);
  const other = maySwap ? refusedRules(swapped, own) : plain;
  const alsoSwapped = new Set(other.refused.map(({ index }) => index));
  const refusal = plain.refused.find(({ index }) => alsoSwapped.has(index));
  return refusal ?? (plain.isComplete && other.isComplete ? undefined : 'unknown');
}

/**
 * Describes a difference that admits more clients here, or the same ones in another way. Undefined if there is none.
 */
function otherLines(
  { here, primary }: ProfilePair,
  wanted: readonly AccessRule[],
  own: readonly AccessRule[],
): string | undefined {
  const addresses = [here.host.address, primary.host.address];
  const isShared = (rule: AccessRule) =>
    !(addresses.includes(rule.address ?? '') && isForOneAddress(rule));
  const onlyIn = (one: readonly AccessRule[], other: readonly AccessRule[]) => {
    const keys = new Set(other.map(keyOf));
    return one.find((rule) => isShared(rule) && !keys.has(keyOf(rule)));
  };
  const [lacking, further] = [onlyIn(wanted, own), onlyIn(own, wanted)];
  if (lacking !== undefined) return `only ${primary.host.name} has loaded ${shown(lacking)}`;
  if (further !== undefined) return `${primary.host.name} has not loaded ${shown(further)}`;
  const rejections = (rules: readonly AccessRule[]) =>
    rules.filter(isShared).map((rule) => (rule.method === 'reject' ? keyOf(rule) : ''));
  return rejections(wanted).join() === rejections(own).join()
    ? undefined
    : `the reject lines are in different positions than on ${primary.host.name}`;
}

function ruleDifference(pair: ProfilePair): Difference | undefined {
  const { here, primary } = pair;
  const name = 'pg_hba.conf';
  const wanted = withoutKoi(primary.access.loaded);
  const own = withoutKoi(here.access.next);
  const refusal = firstRefusal(pair, wanted, own);
  if (refusal === 'unknown') {
    const fact =
      otherLines(pair, wanted, own) ??
      `the lines of ${name} are in a different order than on ${primary.host.name}`;
    const text = `${fact}, and the file is too long to tell whether any clients would be rejected`;
    return { name, turnsAway: false, text, remedy: COPY_CONFIG };
  }
  const rule = wanted[refusal?.index ?? -1];
  if (rule !== undefined) {
    const admits = `${primary.host.name} admits clients through ${shown(rule)}`;
    const isEdited = !primary.access.next.map(keyOf).includes(keyOf(rule));

    const fault =
      refusal?.by === undefined
        ? 'no line on this host admits them'
        : `on this host, ${shown(refusal.by)} treats them differently`;
    const remedy = isEdited
      ? `The file on ${primary.host.name} no longer has that line: run ${RELOAD} there`
      : COPY_CONFIG;
    return { name, turnsAway: true, text: `${admits}, but ${fault}`, remedy };
  }
  const loaded = withoutKoi(here.access.loaded);
  if (!areSame(loaded, own) && firstRefusal(pair, wanted, loaded) !== undefined) {
    const text = `this server has not loaded the changes in ${here.access.file}`;
    return { name, turnsAway: false, text, remedy: `Run ${RELOAD}` };
  }
  const text = otherLines(pair, wanted, own);

  return text === undefined ? undefined : { name, turnsAway: false, text, remedy: COPY_CONFIG };
}

function mappingDifference({ here, primary }: ProfilePair): Difference | undefined {
  const lineIn = ({ map, systemUser, role }: NameMapping) => `${map} ${systemUser} ${role}`;
  const options = new Set(primary.access.loaded.flatMap((rule) => rule.options));
  const onlyIn = (one: readonly NameMapping[], other: readonly NameMapping[]) => {
    const lines = new Set(other.map(lineIn));
    return one.find((line) => options.has(`map=${line.map}`) && !lines.has(lineIn(line)));
  };
  const lacking = onlyIn(primary.mappings.loaded, here.mappings.next);
  const line = lacking ?? onlyIn(here.mappings.next, primary.mappings.loaded);
  if (line === undefined) return undefined;
  const { name } = primary.host;
  const who = lacking === undefined ? `${name} has not loaded` : `only ${name} has loaded`;
  return {
    name: 'pg_ident.conf',
    turnsAway: lacking !== undefined,
    text: `${who} the mapping "${shortened(lineIn(line), LINE_MAX)}" (${line.place})`,
    remedy: COPY_CONFIG,
  };
}

/**
 * Returns how this standby's pg_hba.conf and pg_ident.conf differ from the primary's: at most one difference for each.
 */
export function accessDifferences(pair: ProfilePair): readonly Difference[] {
  return [ruleDifference(pair), mappingDifference(pair)].filter((one) => one !== undefined);
}
