// The settings that koi decides. The server reads the host's own configuration through a file of koi's, with defaults
// before it and koi's changing values after it. What never changes is on the command line, which overrides all files.
import type { Duration } from '@koi/lib/base/time';
import type { CommitPolicy } from '@koi/lib/protocol/in-sync-set';
import { addedAddresses, type NeededAddresses } from '../../core/rules/listening.ts';
import type { SynchronousStandbys } from '../../core/synchronous/facts/snapshot.ts';

export type ServerSettings = ReadonlyMap<string, string>;

/**
 * The "mirrored" settings: a standby needs them at least as high as its primary, or it does not start or stops
 * replaying.
 */
export const MIRRORED = [
  'max_connections',
  'max_worker_processes',
  'max_wal_senders',
  'max_prepared_transactions',
  'max_locks_per_transaction',
] as const;

/** The host's own settings that `overridesOf` looks at. */
export const HOST_SETTINGS = [
  ...MIRRORED,
  'synchronous_commit',
  'restore_command',
  'recovery_end_command',
  'wal_level',
  'listen_addresses',
  'sync_replication_slots',
  'hot_standby_feedback',
] as const;

/**
 * The settings that koi puts on every server's command line. The empty ones matter because a restored backup may
 * contain a recovery target, and a copied standby its slot: every standby would use them.
 */
export const FIXED: ServerSettings = new Map([
  ['hot_standby', 'on'],
  ['wal_log_hints', 'on'],
  ['full_page_writes', 'on'],
  ['wal_retrieve_retry_interval', '500ms'],
  ['recovery_target_timeline', 'latest'],
  ['recovery_target', ''],
  ['recovery_target_lsn', ''],
  ['recovery_target_name', ''],
  ['recovery_target_time', ''],
  ['recovery_target_xid', ''],
  ['primary_slot_name', ''],
]);

export const STANDBY_NAMES_SETTING = 'synchronous_standby_names';

export const DELAY = 'recovery_min_apply_delay';

/**
 * Returns the settings that delay a standby's replay by this time. They go into koi's file, since a delay has to end
 * without a restart. A delay also turns hot_standby_feedback off, which would keep the primary from removing dead rows
 * for as long.
 */
export function delaySettings(delay: Duration): ServerSettings {
  return new Map([
    [DELAY, `${delay}`],
    ...(delay > 0 ? [['hot_standby_feedback', 'off'] as const] : []),
  ]);
}

/** koi's defaults, which the host's own configuration may override. */
export const DEFAULTS: ServerSettings = new Map([
  // A reserve until the slots exist. It is small, since pg_rewind fetches all WAL of the primary.
  ['wal_keep_size', '128MB'],
]);

/** Returns the value in single quotes, escaped as in PostgreSQL's configuration files. */
export function quoted(value: string): string {
  return `'${value.replaceAll('\\', '\\\\').replaceAll("'", "''")}'`;
}

/** Formats settings as lines of a configuration file: `name = 'value'`. */
export function settingLines(settings: ServerSettings): string {
  return [...settings].map(([name, value]) => `${name} = ${quoted(value)}\n`).join('');
}

/** A line of a configuration file: the name, perhaps an equals sign, and a quoted or a plain value. */
const SETTING_LINE =
  /^[ \t\r]*([\w.\x80-\xff]+)[ \t\r]*=?[ \t\r]*(?:'((?:[^'\\]|\\.|'')*)'|([^ \t\r#]+))?/s;

const ESCAPES: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' };

function unescaped(text: string): string {
  return text.replace(/''|\\([0-7]{1,3})|\\(.)/gs, (_, octal?: string, letter = "'") =>
    octal === undefined
      ? (ESCAPES[letter] ?? letter)
      : String.fromCharCode(Number.parseInt(octal, 8)),
  );
}

function sets(line: string, name: string): boolean {
  return SETTING_LINE.exec(line)?.[1]?.toLowerCase() === name.toLowerCase();
}

/** Returns a setting's last value in the text of one configuration file, or undefined. Includes are not followed. */
export function settingIn(text: string, name: string): string | undefined {
  const line = text.split('\n').findLast((one) => sets(one, name));
  const [, , inQuotes, plain] = SETTING_LINE.exec(line ?? '') ?? [];
  return inQuotes === undefined ? plain : unescaped(inQuotes);
}

/** Returns the text of a configuration file without the lines that set `name`. */
export function withoutSetting(text: string, name: string): string {
  const lines = text.split(/(?<=\n)/);
  return lines.filter((line) => !sets(line, name)).join('');
}

/**
 * Returns the text of a configuration file with this setting at its end, instead of earlier lines for it. An editor may
 * have left the last line without a line break, which is then added.
 */
export function withSetting(text: string, name: string, value: string): string {
  const others = withoutSetting(text, name).replace(/[^\n]$/, '$&\n');
  return `${others}${settingLines(new Map([[name, value]]))}`;
}

/** Returns the value for synchronous_standby_names, such as `ANY 1 ("b", "c")`. It is empty if there are no hosts. */
export function standbyNamesText({ needed, hosts }: SynchronousStandbys): string {
  return hosts.length === 0 ? '' : `ANY ${needed} (${hosts.map((host) => `"${host}"`).join(', ')})`;
}

/** Returns the name of the replication slot through which this host follows a primary, such as `koi_db_1`. */
export function slotOf(host: string): string {
  return `koi_${host.toLowerCase().replace(/[^a-z0-9]/g, '_')}`;
}

/** The safe values of synchronous_commit. With others, a commit is confirmed before a standby has it on disk. */
export const WAITING_VALUES: readonly string[] = ['on', 'true', 'yes', '1', 'remote_apply'];

/** Whether this value of synchronous_commit makes a commit wait until a standby has it on disk. */
export function waitsForDisks(synchronousCommit: string): boolean {
  return WAITING_VALUES.includes(synchronousCommit.toLowerCase());
}

/**
 * Returns a restore_command or recovery_end_command as koi stores it in a file: %f, %p and %r become placeholders such
 * as `@koi-f@`, which koi's wrapper command fills in, and %% becomes %.
 */
export function storedCommand(command: string): string {
  return command.replace(/%([%fpr])/g, (_, letter) => (letter === '%' ? '%' : `@koi-${letter}@`));
}

/** Splits a value of listen_addresses. */
export function addressesIn(value: string): readonly string[] {
  return value.split(/[\s,"]+/).filter(Boolean);
}

export interface HostFacts {
  readonly own: ServerSettings;
  readonly commits: CommitPolicy;
  readonly host: string;
  readonly addresses: NeededAddresses;
  readonly hostCount: number;
  readonly isReadReplica: boolean;
  /** While this file exists, a standby uses the host's restore_command. */
  readonly archiveSwitch: string;
  /** The file that has that command, as `storedCommand` gives it. Every user can read the server's command line. */
  readonly commandFile: string;
  /** The same for its recovery_end_command. */
  readonly endCommandFile: string;
}

export interface Overrides {
  readonly settings: ServerSettings;
  /** A sentence for each of the host's values that is replaced. */
  readonly notes: readonly string[];
}

/**
 * Returns the settings that koi puts on the command line because the host's own values would break a guarantee or keep
 * standbys away, with notes for the log.
 */
export function overridesOf({
  own,
  commits,
  host,
  addresses,
  hostCount,
  isReadReplica,
  archiveSwitch,
  commandFile,
  endCommandFile,
}: HostFacts): Overrides {
  const settings = new Map<string, string>();
  const notes: string[] = [];
  const value = (name: (typeof HOST_SETTINGS)[number]) => own.get(name) ?? '';
  const replace = (name: (typeof HOST_SETTINGS)[number], wanted: string, why: string) => {
    settings.set(name, wanted);
    if (value(name) !== wanted)
      notes.push(`the server runs with ${name} = ${wanted} instead of ${value(name)}: ${why}`);
  };
  // With `synchronous: off`, the administrator decides whether commits wait.
  if (commits !== 'off') {
    const safe = value('synchronous_commit') === 'remote_apply' ? 'remote_apply' : 'on';
    replace(
      'synchronous_commit',
      safe,
      'commits would not be safe otherwise. To use your own value, set synchronous: off',
    );
  }
  // An archive that hangs would delay each start and each takeover. A standby gets the WAL from its primary.
  if (value('restore_command') !== '') {
    const command = `sed 's,@koi-f@,%f,g; s,@koi-p@,%p,g; s,@koi-r@,%r,g' ${commandFile}`;
    settings.set('restore_command', `test -e ${archiveSwitch} || exit 1; eval "$(${command})"`);
  }
  // T2: PostgreSQL would give the promotion up if the command is missing, or is killed.
  if (value('recovery_end_command') !== '') {
    const command = `sed 's,@koi-r@,%r,g' ${endCommandFile}`;
    settings.set('recovery_end_command', `(eval "$(${command})") || exit 1`);
  }
  if (value('wal_level') === 'minimal') replace('wal_level', 'replica', 'standbys require it');
  const listened = addressesIn(value('listen_addresses'));
  const added = addedAddresses(listened, addresses);
  if (added.length > 0) {
    const why = 'the other hosts and the clients connect to those addresses';
    replace('listen_addresses', [...listened, ...added].join(','), why);
  }
  // Logical slots follow the primary only if each standby has a slot there.
  if (value('sync_replication_slots') === 'on' && isReadReplica) {
    replace('sync_replication_slots', 'off', "a read replica's slot could fill the primary's disk");
  } else if (value('sync_replication_slots') === 'on') {
    replace('hot_standby_feedback', 'on', 'sync_replication_slots requires it');
    settings.set('primary_slot_name', slotOf(host));
  }
  if (own.has('max_wal_senders') && Number(value('max_wal_senders')) < hostCount) {
    replace('max_wal_senders', `${hostCount}`, 'the other hosts need to replicate from this one');
  }
  return { settings, notes };
}

/** Returns the entries of `least` whose value in `own` is lower: the mirrored settings that a standby has to raise. */
export function settingsBelow(least: ServerSettings, own: ServerSettings): ServerSettings {
  return new Map(
    [...least].filter(([name, value]) => Number(own.get(name) ?? value) < Number(value)),
  );
}
