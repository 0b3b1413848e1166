// How a standby's settings differ from those of the primary (T5).
import {
  bothValues,
  COPY_CONFIG,
  countNetworkAddresses,
  type Difference,
  unboundAddress,
} from '../../core/rules/differences.ts';
import { missesClients } from '../../core/rules/listening.ts';
import { isOn } from './configuration-facts.ts';
import {
  type HostProfile,
  libraryName,
  type ProfilePair,
  type ProfileSetting,
} from './server-profile.ts';
import { MIRRORED } from './server-settings.ts';

/** These belong to one host or to its role, or koi decides them. */
const OF_ONE_HOST = [
  '.*_(file|directory|directories)',
  'ssl_(crl_dir|passphrase_command.*)',
  'cluster_name|application_name|log_filename|syslog_ident|bonjour_name|max_stack_depth',
  'dynamic_library_path|extension_control_path|client_encoding',
  '(primary|recovery|transaction_(read|isol|defer)).*',
  'restore_command|archive_cleanup_command|hot_standby(_feedback)?|sync_replication_slots',
  'synchronous_standby_names|synchronized_standby_slots|(max_slot_)?wal_keep_size|wal_recycle',
];

const OWN_SETTING = new RegExp(`^(${OF_ONE_HOST.join('|')})$`);

/**
 * Whether a setting should be the same on a standby and its primary. False if it belongs to one host or role, or to
 * koi.
 */
export function isComparedSetting(name: string): boolean {
  return !OWN_SETTING.test(name);
}

const PRELOADING = /^(shared|session|local)_preload_libraries$/;

/** The string settings whose values may be shown. Others may be commands, or have passwords. */
const PUBLIC_TEXTS =
  /^(listen_addresses|search_path|timezone|datestyle|lc_\w+|default_\w+|\w+_preload_libraries)$/;

/** With less of these, clients are refused or get errors. */
const LIMITS: readonly string[] = [
  ...MIRRORED,
  'max_replication_slots',
  'max_logical_replication_workers',
  'max_active_replication_origins',
  'max_pred_locks_per_transaction',
];

/** Splits a setting's comma-separated value into its items, without quotes and a library's `$libdir/` and `.so`. */
export function listIn(value: string): readonly string[] {
  return value.split(',').map(libraryName).filter(Boolean);
}

/** Returns the libraries in a list without their directories, since they may be named either way. */
function librariesIn(value: string): readonly string[] {
  return listIn(value).map((path) => path.slice(path.lastIndexOf('/') + 1));
}

/** Whether clients that work with the value `there` would fail with the value `here`. */
function turnsAway(name: string, here: string, there: string): boolean {
  if (LIMITS.includes(name)) return Number(here) < Number(there);
  if (PRELOADING.test(name))
    return librariesIn(there).some((one) => !librariesIn(here).includes(one));
  if (name === 'listen_addresses')
    return countNetworkAddresses(listIn(here)) < countNetworkAddresses(listIn(there));
  if (name === 'wal_level') return there === 'logical';
  if (name === 'ssl' || name === 'track_commit_timestamp') return isOn(there) && !isOn(here);
  if (name === 'default_transaction_read_only') return isOn(here) && !isOn(there);
  return name === 'port';
}

function areAlike(name: string, here: string, there: string): boolean {
  if (here === there) return true;
  if (PRELOADING.test(name)) return listIn(here).join() === listIn(there).join();
  return (
    name === 'listen_addresses' &&
    countNetworkAddresses(listIn(here)) === countNetworkAddresses(listIn(there))
  );
}

/** Whether this host's files have a mirrored setting lower than both the running primary and the primary's files. */
function isFiledLower({ name, filed }: ProfileSetting, wanted: ProfileSetting): boolean {
  const isLower = Number(filed) < Math.min(Number(wanted.filed), Number(wanted.value));
  return isLower && MIRRORED.some((one) => one === name);
}

/**
 * Returns the names of the limits, such as max_connections, that this standby's files set lower than the primary has
 * them. No restart applies those values: a standby has to keep as much as its primary.
 */
export function raisedLimits({ here, primary }: ProfilePair): readonly string[] {
  const isRaised = (own: ProfileSetting) =>
    primary.settings.some((wanted) => wanted.name === own.name && isFiledLower(own, wanted));
  return here.settings.filter(isRaised).map(({ name }) => name);
}

/**
 * Returns a difference if the host's files have a lower limit than the primary. koi starts a standby with the primary's
 * value, which hides the lower one. A switchover to this host would apply it.
 */
function hiddenLimit(
  own: ProfileSetting,
  wanted: ProfileSetting,
  primary: string,
): Difference | undefined {
  const { name, filed } = own;
  if (!isFiledLower(own, wanted)) return undefined;
  return {
    name,
    turnsAway: true,
    text:
      `${name} is ${filed} in this host's configuration, but ${wanted.value} on ${primary}. ` +
      `The server is using ${own.value} only because it has to while it is a standby`,
    remedy: COPY_CONFIG,
  };
}

function remedyFor(
  own: ProfileSetting,
  wanted: ProfileSetting,
  { here, primary }: ProfilePair,
): string {
  const hasValue = own.filed === wanted.filed && own.isPending;
  // Without the library, the server would not start again.
  const lacked = (PRELOADING.test(own.name) ? listIn(wanted.value) : []).find(
    (library) => primary.libraries.includes(library) && !here.libraries.includes(library),
  );
  if (lacked !== undefined) {
    const command = hasValue ? 'koi-admin restart' : 'koi-setup copy-config';
    return `Install the package that provides ${lacked}.so on ${primary.host.name} here too, and run ${command}`;
  }
  if (hasValue) return 'The configuration already has the right value: run koi-admin restart';
  // The copy leaves a host its own addresses.
  return own.name === 'listen_addresses'
    ? "Add this host's addresses to it, and run koi-admin restart"
    : COPY_CONFIG;
}

/**
 * Compares the addresses that koi has chosen for two servers that are configured for localhost. The primary may have
 * more, such as a virtual address that has been removed since its start.
 */
function chosenAddresses(
  own: ProfileSetting,
  wanted: ProfileSetting,
  { primary, clientAddresses }: ProfilePair,
): Difference | undefined {
  if (!missesClients(listIn(own.value), listIn(wanted.value), clientAddresses)) return undefined;
  const text = bothValues(own.name, own.value, wanted.value, primary.host.name);
  return { name: own.name, turnsAway: true, text, remedy: 'Run koi-admin restart' };
}

function differenceIn(
  own: ProfileSetting,
  wanted: ProfileSetting,
  pair: ProfilePair,
): Difference | undefined {
  const primary = pair.primary.host.name;
  const { name } = own;
  if (name === 'listen_addresses' && pair.here.isLocalOnly && pair.primary.isLocalOnly !== false)
    return chosenAddresses(own, wanted, pair);
  // A takeover reloads, and that is enough to turn TLS off.
  const value = name === 'ssl' && !isOn(own.filed) ? 'off' : own.value;
  if (areAlike(name, value, wanted.value)) return hiddenLimit(own, wanted, primary);
  const haveSameFiles = own.filed === wanted.filed;
  const isGrave = turnsAway(name, value, wanted.value);
  // In a rolling restart the standbys get a new value first. Each host shows which restart it needs.
  if (haveSameFiles && (wanted.isPending || (own.isPending && !isGrave))) return undefined;
  const isPublic = !(own.isText || wanted.isText) || PUBLIC_TEXTS.test(name);
  return {
    name,
    turnsAway: isGrave,
    text: isPublic
      ? bothValues(name, value, wanted.value, primary)
      : `${name} has a different value here than on ${primary}`,
    remedy: remedyFor(own, wanted, pair),
  };
}

/**
 * Returns the settings that differ between this standby and the primary, each with whether it would turn clients away
 * after a takeover, and a remedy.
 */
export function settingDifferences(pair: ProfilePair): readonly Difference[] {
  const { here, primary } = pair;
  const own = new Map(here.settings.map((setting) => [setting.name, setting]));
  const wanted = new Map(primary.settings.map((setting) => [setting.name, setting]));
  return [...new Set([...wanted.keys(), ...own.keys()])].flatMap((name) => {
    const [one, other] = [own.get(name), wanted.get(name)];
    // A library or a newer minor version brings settings of its own. They count only if somebody has set them.
    if ((one === undefined || other === undefined) && !(one ?? other)?.isSet) return [];
    const unset = { name, value: '', filed: '', isSet: false, isPending: false, isText: true };
    return differenceIn(one ?? unset, other ?? unset, pair) ?? [];
  });
}

/**
 * Returns a difference for each address in listen_addresses that the primary has bound and this standby could not.
 * PostgreSQL only logs an address that its host lacks, such as a virtual one, and never tries it again.
 */
export function addressDifferences({ here, primary }: ProfilePair): readonly Difference[] {
  const name = 'listen_addresses';
  const boundOnlyBy = (one: HostProfile, other: HostProfile) =>
    listIn(one.settings.find((setting) => setting.name === name)?.value ?? '').filter(
      (address) =>
        other.unboundAddresses.includes(address) && !one.unboundAddresses.includes(address),
    );
  const lacking = boundOnlyBy(primary, here);
  // One file for all hosts may name the address of each in a further network. Then each binds its own.
  if (lacking.length <= boundOnlyBy(here, primary).length) return [];
  return lacking.map((address) => unboundAddress(name, address, primary.host.name));
}
