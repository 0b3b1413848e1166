// T5: how a MariaDB or MySQL standby would serve the primary's clients differently.
import {
  bothValues,
  COPY_AND_RESTART,
  countNetworkAddresses,
  type Difference,
  isOlder,
  shortened,
} from '../../core/rules/differences.ts';
import { missesClients } from '../../core/rules/listening.ts';
import { withPrimaryWarnings } from '../../core/rules/turned-roles.ts';

/** What a running server reports. Every host can read this of every other. */
export interface ServerTraits {
  /** By the names in `COMPARED`. `time_zone` is the present distance from UTC. */
  readonly values: ReadonlyMap<string, string>;
  readonly hasTls: boolean;
  readonly version: string;
  /** The most connections that it has had at once. */
  readonly connectionsUsed: number;
  /** The addresses on which it listens. */
  readonly addresses: readonly string[];
  /** The active plugins. */
  readonly plugins: readonly { readonly name: string; readonly type: string }[];
}

/** What the replicated data need, as the standby's own tables show it. */
export interface Needs {
  readonly accounts: readonly { readonly host: string; readonly plugin: string }[];
  /** The libraries of functions that this host lacks. */
  readonly lackedLibraries: readonly string[];
}

export interface Servers {
  readonly own: ServerTraits;
  readonly primary: ServerTraits;
  readonly primaryName: string;
  readonly needs: Needs;
  /** The addresses to which the group's services send clients. */
  readonly clientAddresses?: readonly string[];
}

/** Whether a variable's value on this standby (`here`) would turn away clients that the primary (`there`) serves. */
type TurnsAway = (here: string, there: string, servers: Servers) => boolean;

const never = () => false;
const always = () => true;
const isOnHere: TurnsAway = (here) => here === '1';

/** Whether an account's host is a DNS name, and not an address, a pattern of addresses, or a network. */
function isHostName(host: string): boolean {
  return host !== 'localhost' && !host.includes(':') && /[a-z]/i.test(host);
}

/** The variables that are compared, each with the test of whether a difference turns clients away. */
const VARIABLES: Readonly<Record<string, TurnsAway>> = {
  require_secure_transport: isOnHere,
  max_connections: (here, there, { primary }) =>
    Number(here) < Math.min(Number(there), primary.connectionsUsed),
  max_user_connections: (here, there, { primary }) =>
    here !== '0' &&
    Number(here) < Math.min(Number(there) || Number.POSITIVE_INFINITY, primary.connectionsUsed),
  max_allowed_packet: (here, there) => Number(here) < Number(there),
  // The server lists the modes for which ANSI stands. The word itself changes little but SHOW CREATE.
  sql_mode: (here, there) => without(here, 'ANSI') !== without(there, 'ANSI'),
  lower_case_table_names: always,
  skip_name_resolve: (here, _, { needs }) =>
    here === '1' && needs.accounts.some(({ host }) => isHostName(host)),
  local_infile: (here) => here === '0',
  tls_version: never,
  time_zone: never,
  character_set_server: never,
  collation_server: never,
  event_scheduler: never,
  wait_timeout: never,
};

export const COMPARED = Object.keys(VARIABLES);

/** Tables of the primary may need a plugin of these types. */
const OF_TABLES = ['STORAGE ENGINE', 'ENCRYPTION', 'KEYRING', 'DATA TYPE', 'FTPARSER', 'FUNCTION'];

function ofVariables(servers: Servers): readonly Difference[] {
  const { own, primary, primaryName } = servers;
  return Object.entries(VARIABLES).flatMap(([name, turnsAway]) => {
    // The server lists the modes for which TRADITIONAL stands, in its own order.
    const [here = '', there = ''] = [own, primary].map(({ values }) =>
      without(values.get(name) ?? '', 'TRADITIONAL'),
    );
    if (here === there) return [];
    const [shownHere, shownThere] =
      name === 'sql_mode' ? [without(here, there), without(there, here)] : [here, there];
    const text = bothValues(
      name === 'sql_mode' ? 'the differing part of sql_mode' : name,
      shownHere,
      shownThere,
      primaryName,
    );
    return [
      {
        name,
        turnsAway: turnsAway(here, there, servers),
        text,
        remedy: COPY_AND_RESTART,
      },
    ];
  });
}

/** Removes the words of `other` from a comma-separated list. The whole lists are too long for a check's text. */
function without(list: string, other: string): string {
  return list
    .split(',')
    .filter((word) => !other.split(',').includes(word))
    .join();
}

function ofPlugins({ own, primary, primaryName, needs }: Servers): readonly Difference[] {
  const lacked = primary.plugins.filter(
    ({ name }) => !own.plugins.some((one) => one.name === name),
  );
  return lacked.map(({ name, type }) => ({
    name: shortened(name),
    turnsAway: OF_TABLES.includes(type) || needs.accounts.some(({ plugin }) => plugin === name),
    text: `${primaryName} has the plugin ${shortened(name)}, but this server does not`,
    remedy: 'Install its package, load it with plugin_load_add, and run koi-setup copy-config',
  }));
}

/** Returns the server's version without the packager's suffix. */
function releaseOf({ version }: ServerTraits): string {
  return /^\d+\.\d+\.\d+/.exec(version)?.[0] ?? '';
}

function ofHost({
  own,
  primary,
  primaryName,
  needs,
  clientAddresses,
}: Servers): readonly Difference[] {
  const libraries = needs.lackedLibraries.map((library) => ({
    name: shortened(library),
    turnsAway: true,
    text: `a function in mysql.func needs ${shortened(library)}, which is not in plugin_dir`,
    remedy: 'Install that file and restart the server',
  }));
  const others = [
    primary.hasTls &&
      !own.hasTls && {
        name: 'ssl_cert',
        turnsAway: true,
        text: `${primaryName} offers TLS, but this server does not`,
        remedy: 'Give this server a certificate',
      },
    countNetworkAddresses(own.addresses) < countNetworkAddresses(primary.addresses) && {
      name: 'bind_address',
      // Clients may not use the primary's other addresses.
      turnsAway: missesClients(own.addresses, primary.addresses, clientAddresses),
      text: `${primaryName} listens on more addresses than this server`,
      remedy: 'Make sure that bind_address is alike on both hosts, and run koi-admin restart',
    },
    // An upgrade passes through this state.
    isOlder(releaseOf(own), releaseOf(primary)) && {
      name: 'version',
      turnsAway: false,
      text: bothValues('the version', own.version, primary.version, primaryName),
      remedy: 'Upgrade this server',
    },
  ];
  return [...libraries, ...others.filter((one) => one !== false)];
}

/**
 * Returns how a standby differs from the primary in plugins, libraries, TLS, addresses, version and variables. Each
 * difference has a remedy, and states whether it would turn clients away after a takeover.
 */
export function serverDifferences(servers: Servers): readonly Difference[] {
  const { own, primary, primaryName, needs } = servers;
  // A difference in a variable is the same in both directions, so only plugins and hosts are compared in reverse.
  const swapped = {
    own: primary,
    primary: own,
    primaryName,
    needs: { ...needs, lackedLibraries: [] },
  };
  return withPrimaryWarnings(
    [...ofPlugins(servers), ...ofHost(servers), ...ofVariables(servers)],
    [...ofPlugins(swapped), ...ofHost(swapped)],
    primaryName,
  );
}
