// Decides which settings a host keeps when it takes the primary's files.
import { countNetworkAddresses } from '../../core/rules/differences.ts';
import { type Line, lastValue, type Tree } from './configuration-tree.ts';

/** Determines whether a setting is copied from the primary. A `shared` setting is, unless `differs` names it. */
export type SettingKind =
  /** The setting belongs to one host, or koi decides it. */
  | 'host'
  /** The setting must fit the data, so only a host that gets a copy of the data may take it. */
  | 'data'
  /** It names a certificate or a key. A host that has none of its own takes the primary's path. */
  | 'file'
  /** The addresses on which the server listens. */
  | 'address'
  | 'shared';

/** What a database knows of its settings. */
export interface SettingRules {
  kindOf(name: string): SettingKind;
  /** Whether the package writes this line for each host. Files that a package ships are known by their checksums. */
  isDefault?(line: Line): boolean;
}

/** The facts about this host and the primary that decide which settings this host keeps. */
export interface Hosts {
  readonly rules: SettingRules;
  readonly own: Pick<Tree, 'lines'>;
  readonly primary: Pick<Tree, 'lines'>;
  /** The service's setting `differs`: the names that are meant to differ between hosts. */
  readonly differs: readonly string[];
  /** Whether this host's data will be replaced by a copy of the primary's. */
  readonly isNew: boolean;
  /** Maps each address of the primary to this host's address in the same network. */
  readonly addresses: ReadonlyMap<string, string>;
}

/** Debian's stand-in for a certificate. */
const PLACEHOLDER = /\/ssl-cert-snakeoil\.\w+$/;

const ADDRESS = /(?<![\w.:-])(-?)([\w.:*][\w.:*-]*)/g;

const WILDCARD = /^(\*|0\.0\.0\.0|::\*?)$/;

function addressesIn(tree: Hosts['own'], name: string): readonly string[] {
  return [...(lastValue(tree, name) ?? '').matchAll(ADDRESS)].map(([, , address = '']) => address);
}

/** Whether the address is neither a loopback address nor a wildcard. */
function isSpecific(address: string): boolean {
  return countNetworkAddresses([address]) === 1 && !WILDCARD.test(address);
}

/** Whether this host keeps its own list of listen addresses in the setting `name`. */
function keepsAddresses(name: string, { own, primary, isNew, addresses }: Hosts): boolean {
  const given = addressesIn(primary, name);
  if (given.some((address) => isSpecific(address) && !addresses.has(address))) return true;
  // A wildcard fits every host. But it opens further networks, and nobody confirms the files of a new standby.
  if (!isNew && given.some((address) => WILDCARD.test(address))) return false;
  return addressesIn(own, name).some(isSpecific);
}

/**
 * Whether `differs` lists this setting or file as an intended difference. Case is ignored, and `-` equals `_`. In a
 * name such as `user alice`, the first word is ignored too.
 */
export function isDeclaredToDiffer(name: string, differs: readonly string[]): boolean {
  const plain = (word: string) => word.toLowerCase().replaceAll('-', '_');
  return differs.some((word) => plain(word) === plain(name.slice(name.indexOf(' ') + 1)));
}

/** Whether this host keeps its own value of the setting `name` when it copies the primary's configuration. */
export function keepsOwn(name: string, hosts: Hosts): boolean {
  const { rules, own, differs, isNew } = hosts;
  if (name === '') return false;
  if (isDeclaredToDiffer(name, differs)) return true;
  switch (rules.kindOf(name)) {
    case 'host':
      return true;
    case 'data':
      return !isNew;
    case 'file': {
      const path = lastValue(own, name) ?? '';
      return path !== '' && !PLACEHOLDER.test(path);
    }
    case 'address':
      return keepsAddresses(name, hosts);
    default:
      return false;
  }
}

/** Returns advice if this host's list lacks an address of the primary's, such as a virtual one; otherwise undefined. */
function addressNote(name: string, { own, primary, addresses }: Hosts): string | undefined {
  const present = addressesIn(own, name);
  const lacking = addressesIn(primary, name)
    .map((address) => addresses.get(address) ?? address)
    .filter((address) => countNetworkAddresses([address]) > 0 && !present.includes(address));
  if (lacking.length === 0 || countNetworkAddresses(present) === Number.POSITIVE_INFINITY)
    return undefined;
  const place =
    own.lines.findLast((line) => line.name === name)?.place ?? 'the configuration files';
  const remedy = `edit ${place} on this host, or use * on the primary and run \`koi-setup copy-config\``;
  return `will not have ${lacking.join(', ')} added to ${name}. If clients need that, ${remedy}`;
}

/**
 * Returns notes that tell the user which settings this host keeps, and which listen addresses it therefore lacks.
 * `names` are the kept settings for which the primary has other values.
 */
export function keptNotes(names: readonly string[], hosts: Hosts): readonly string[] {
  if (names.length === 0) return [];
  const lists = names.filter(
    (name) => hosts.rules.kindOf(name) === 'address' && !isDeclaredToDiffer(name, hosts.differs),
  );
  return [
    `keeps its own ${names.join(', ')}`,
    ...lists.flatMap((name) => addressNote(name, hosts) ?? []),
  ];
}

/**
 * Returns a line of the primary with the listen addresses in its text replaced by this host's. Lines of other settings
 * are returned unchanged.
 */
export function withOwnAddresses(line: Line, { rules, addresses }: Hosts): Line {
  if (rules.kindOf(line.name) !== 'address') return line;
  const own = (_: string, mark: string, address: string) =>
    `${mark}${addresses.get(address) ?? address}`;
  return { ...line, text: line.text.replace(ADDRESS, own) };
}
