// What a running server reports about its configuration, and what follows from it.
import type { Instant } from '@koi/lib/base/time';
import { narrower } from '../../core/rules/listening.ts';
import { MIRRORED } from './server-settings.ts';

/** The settings that the agent fetches from the server. A check can read no others. */
export const WATCHED = [
  ...MIRRORED,
  'synchronous_commit',
  'synchronized_standby_slots',
  'sync_replication_slots',
  'recovery_min_apply_delay',
  'default_transaction_read_only',
  'archive_mode',
  'archive_command',
  'restore_command',
  'wal_segment_size',
  'fsync',
  'ssl',
  'ssl_cert_file',
  'ssl_key_file',
  'ssl_ca_file',
] as const;

export type WatchedSetting = (typeof WATCHED)[number];

/** A line of a configuration file, as in pg_file_settings. */
export interface FileLine {
  readonly name: string | null;
  readonly setting: string | null;
  readonly place: string | null;
  readonly error: string | null;
}

/** A setting of the running server, as in pg_settings. */
export interface RunningSetting {
  readonly name: string;
  readonly setting: string;
  readonly source: string;
  readonly isPending: boolean;
}

export interface Configuration {
  readonly readAt: Instant;
  /** Whether a reload would apply anything. PostgreSQL applies nothing if one line is unreadable or unknown. */
  readonly loads: boolean;
  /** The lines with errors, and those of the settings that concern koi, in the order in which they are read. */
  readonly lines: readonly FileLine[];
  readonly settings: readonly RunningSetting[];
  /** The file and line of the first error in pg_hba.conf. The server's text about it may quote a password. */
  readonly ruleError: string | null;
  /** A role or database with a synchronous_commit of its own that does not wait for a standby's disk. */
  readonly asyncCommitRole: string | null;
  /** The logical subscriptions with such a synchronous_commit, each with its database. Theirs is `off` by default. */
  readonly asyncCommitSubscriptions: readonly string[];
  /**
   * The file on which the archiver is stuck: its last attempt has failed, or the file has waited for a minute without
   * any progress.
   */
  readonly unarchived: string | null;
  /** The WAL that a new primary could not archive for its predecessor, until an administrator clears that note. */
  readonly gap: string | null;
}

/** Returns a setting's value as pg_settings shows it in koi's session, or undefined if the agent has not fetched it. */
export function runningValue(
  { settings }: Configuration,
  name: WatchedSetting,
): string | undefined {
  return settings.find((one) => one.name === name)?.setting;
}

/** Returns the size of a WAL segment in bytes, or 0 if it is not known. */
export function segmentBytesOf(configuration: Configuration | undefined): number {
  return Number((configuration && runningValue(configuration, 'wal_segment_size')) ?? 0);
}

/** Whether PostgreSQL reads this value of a Boolean setting as true. It accepts any unambiguous prefix of a word. */
export function isOn(value: string | undefined): boolean {
  return /^(on|t|tr|tru|true|y|ye|yes|1)$/i.test(value ?? '');
}

/**
 * Returns a setting's last value in the configuration files, even if the command line overrides it. Undefined if no
 * fetched line sets it.
 */
export function fileValue({ lines }: Configuration, name: WatchedSetting): string | undefined {
  return lines.findLast((line) => line.name === name)?.setting ?? undefined;
}

/**
 * Returns a setting's server-wide value, or undefined if that is unknown. If the agent's own session overrides it, as
 * for the role postgres or its database, the value comes from the files.
 */
export function serverValue(
  configuration: Configuration,
  name: WatchedSetting,
): string | undefined {
  const running = configuration.settings.find((one) => one.name === name);
  const isOwn = running !== undefined && /user|database|client/.test(running.source);
  return isOwn ? fileValue(configuration, name) : running?.setting;
}

/**
 * Returns the sorted names of the settings that wait for a restart, without those that koi replaces on the command
 * line. A standby keeps the mirrored settings as high as its primary's: they count until the server has the host's own
 * values.
 */
export function pendingSettings(
  configuration: Configuration,
  hostCount: number,
): readonly string[] {
  const pending = configuration.settings.filter(({ name, setting, source, isPending }) => {
    const mirrored = MIRRORED.find((one) => one === name);
    const own = mirrored && fileValue(configuration, mirrored);
    // With a leading zero, a number is octal.
    if (/^(0|[1-9]\d*)$/.test(own ?? '')) {
      return Number(setting) !== Math.max(Number(own), name === 'max_wal_senders' ? hostCount : 0);
    }
    if (!isPending || source === 'command line') return false;
    // A session keeps this flag if the line that has caused it is removed again.
    return (
      source === 'configuration file' || configuration.lines.some((line) => line.name === name)
    );
  });
  return pending
    .map(({ name, setting }) =>
      name === 'listen_addresses' && setting === '*' ? narrower(name) : name,
    )
    .toSorted();
}

/** The first line that keeps the server from loading its files, or else from starting with them. */
export function firstMistake({ lines, settings, loads }: Configuration): FileLine | undefined {
  return lines.find(({ name, place, error }) => {
    if (error === null) return false;
    // PostgreSQL reports a setting that needs a restart as an error, too: without a place if its line was removed.
    return (
      !loads || (place !== null && !settings.some((one) => one.name === name && one.isPending))
    );
  });
}
