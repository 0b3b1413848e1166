// How a replica differs from its master in what clients depend on (T5).
import {
  bothValues,
  COPY_AND_RESTART,
  countNetworkAddresses,
  type Difference,
  shortened,
  unboundAddress,
} from '../../core/rules/differences.ts';
import { missesClients } from '../../core/rules/listening.ts';
import { withPrimaryWarnings } from '../../core/rules/turned-roles.ts';
import { userDifferences } from './user-differences.ts';
import type { Categories } from './user-rights.ts';

/** What a running server reports. A part is undefined if the server refuses its command, or lacks it. */
export interface RedisProfile {
  readonly host: string;
  readonly version: string;
  readonly config: ReadonlyMap<string, string> | undefined;
  /** The lines of ACL LIST. */
  readonly users: readonly string[] | undefined;
  readonly userNames?: readonly string[] | undefined;
  /** The version of each loaded module, by name. */
  readonly modules: ReadonlyMap<string, number> | undefined;
  /**
   * The commands that the server knows by their usual names. The new names of renamed commands are secrets, and no
   * server reports them.
   */
  readonly commands: ReadonlySet<string> | undefined;
}

export interface RedisPair {
  readonly here: RedisProfile;
  readonly master: RedisProfile;
  /** The user of koi. */
  readonly user: string;
  readonly categories?: Categories;
  /** This host's certificate for clients, if it has expired. */
  readonly expiredFile: string | undefined;
  /** The addresses to which the group's services send clients. */
  readonly clientAddresses?: readonly string[];
  /** The numeric addresses in its bind, except loopback and the hosts' own. */
  readonly movable?: readonly string[];
  /** The addresses of `movable` that this server has not bound. */
  readonly unbound?: readonly string[];
}

/** These belong to one host or to its role, or koi decides them. Names with `slave` repeat those with `replica`. */
const OF_ONE_HOST = [
  '.*(file|filename|dir|dirname|pass|cpulist|slave.*)',
  'replicaof|master(auth|user)|primary(auth|user)|replica-(priority|read-only|announce.*|ignore-.*)',
  'min-replicas-.*|bind-source-addr|syslog-ident|unixsocket.*|availability-zone|cluster-announce-.*',
];

const OWN_SETTING = new RegExp(`^(${OF_ONE_HOST.join('|')})$`);

/** Matches the settings whose values may be shown. A module's setting has a dot, and may be a password. */
const PUBLIC_NAMES = /^[^.]*$/;

/** The limits for which a lower value than the master's makes clients fail. */
const LIMITS = ['maxclients', 'databases', 'proto-max-bulk-len', 'client-query-buffer-limit'];

/**
 * Splits a value of `bind` into addresses, without the hyphen that makes one optional. An empty value gives `*`, since
 * Redis 6.2 then listens everywhere.
 */
export function addressesIn(bind = ''): readonly string[] {
  return (bind || '*').split(' ').map((address) => address.replace(/^-/, ''));
}

/** Counts the addresses of a host's own configuration. koi puts its optional ones before them. */
function reachOfBind(bind: string): number {
  return countNetworkAddresses(addressesIn(bind.replace(/^(-[^* ]+ )+/, '')));
}

/** Whether a setting's value `own`, in place of the master's `wanted`, would turn clients away. */
function turnsAway(name: string, own: string, wanted: string, { here }: RedisPair): boolean {
  if (LIMITS.includes(name)) return Number(own) < Number(wanted);
  const isOn = (other: string) => (here.config?.get(other) ?? '0') !== '0';
  switch (name) {
    case 'maxmemory':
      return own !== '0' && (wanted === '0' || Number(own) < Number(wanted));
    // One of the two refuses writes when its memory is full, and the other one removes keys.
    case 'maxmemory-policy':
      return isOn('maxmemory') && [own, wanted].includes('noeviction');
    case 'tls-port':
      return wanted !== '0';
    case 'tls-auth-clients':
      return isOn('tls-port') && own === 'yes';
    case 'bind':
      return reachOfBind(own) <= reachOfBind(wanted);
    case 'protected-mode':
      return (
        own === 'yes' &&
        here.users?.some((line) => /^user default .*\bnopass\b/.test(line)) === true
      );
    case 'notify-keyspace-events':
      return own === '';
    default:
      return name === 'port';
  }
}

function settingDifferences(pair: RedisPair): readonly Difference[] {
  const { here, master } = pair;
  return [...(master.config ?? [])].flatMap(([name, wanted]) => {
    const own = here.config?.get(name) ?? wanted;
    const hasSameReach = name === 'bind' && reachOfBind(own) === reachOfBind(wanted);
    const isAlike =
      hasSameReach && !missesClients(addressesIn(own), addressesIn(wanted), pair.clientAddresses);
    if (own === wanted || isAlike || OWN_SETTING.test(name)) return [];
    return {
      name,
      turnsAway: turnsAway(name, own, wanted, pair),
      text: PUBLIC_NAMES.test(name)
        ? bothValues(name, own, wanted, master.host)
        : `${name} has a different value here than on ${master.host}`,
      remedy:
        name === 'bind'
          ? 'Make sure that bind is alike on both hosts, and run koi-admin restart'
          : COPY_AND_RESTART,
    };
  });
}

function moduleDifferences({ here: { modules }, master }: RedisPair): readonly Difference[] {
  if (modules === undefined) return [];
  return [...(master.modules ?? [])].flatMap(([name, wanted]) => {
    const own = modules.get(name);
    if (own === wanted) return [];
    return {
      name,
      turnsAway: own === undefined || own < wanted,
      text: bothValues(
        `the module ${shortened(name)}`,
        own === undefined ? 'missing' : `version ${own}`,
        `version ${wanted}`,
        master.host,
      ),
      remedy:
        'Install the same version of the module, and run koi-setup copy-config and koi-admin restart',
    };
  });
}

function commandDifferences({ here, master }: RedisPair): readonly Difference[] {
  const { commands } = here;
  if (commands === undefined) return [];
  const isSameVersion = here.version === master.version;
  return [...(master.commands ?? [])]
    .filter((name) => !commands.has(name))
    .map((name) => ({
      name,
      // Every upgrade would otherwise end READY for commands that no client knows yet.
      turnsAway: isSameVersion,
      text: `${master.host} has the command ${shortened(name.toUpperCase())}, but this server does not`,
      remedy: isSameVersion
        ? 'To get the same rename-command settings, run koi-setup copy-config and koi-admin restart'
        : 'Install the same version on all hosts',
    }));
}

function addressDifferences(pair: RedisPair): readonly Difference[] {
  const { movable = [], unbound = [], master } = pair;
  const wanted = addressesIn(master.config?.get('bind'));
  // One file for all hosts may name the address of each in a further network. Redis does not tell which the master has.
  const hasOwn = movable.some((address) => wanted.includes(address) && !unbound.includes(address));
  return unbound
    .filter((address) => wanted.includes(address))
    .map((address) => ({ ...unboundAddress('bind', address, master.host), turnsAway: !hasOwn }));
}

function certificateDifferences({ expiredFile, master }: RedisPair): readonly Difference[] {
  if (expiredFile === undefined || (master.config?.get('tls-port') ?? '0') === '0') return [];
  const text = `the certificate ${expiredFile} has expired`;
  const remedy = 'Replace it and run koi-admin restart';
  return [{ name: 'tls-cert-file', turnsAway: true, text, remedy }];
}

/** Returns the users, passwords, modules and commands that `here` lacks. */
function missingHere(pair: RedisPair): readonly Difference[] {
  const modules = moduleDifferences(pair);
  return [
    ...userDifferences(pair.here, pair.master, pair.user, pair.categories),
    ...modules,
    // A module that is missing explains its commands.
    ...(modules.some((one) => one.turnsAway) ? [] : commandDifferences(pair)),
  ];
}

/**
 * Returns how this replica differs from its master in users, modules, commands, settings and bound addresses, and
 * reports an expired certificate.
 */
export function redisDifferences(pair: RedisPair): readonly Difference[] {
  const { here, master } = pair;
  const differences = [
    ...missingHere(pair),
    ...settingDifferences(pair),
    ...addressDifferences(pair),
    ...certificateDifferences(pair),
  ];
  return withPrimaryWarnings(
    differences,
    missingHere({ ...pair, here: master, master: here }),
    master.host,
  );
}
