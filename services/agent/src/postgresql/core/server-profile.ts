// What clients depend on in one server (T5). Each agent describes its own server, and a standby compares that with the
// primary's description.

import type { Member } from '../../core/facts/invocation.ts';
import type { Certificates } from '../../core/facts/server-certificates.ts';

export interface ProfileSetting {
  readonly name: string;
  readonly value: string;
  /** The value in the host's files, or else the built-in one. A restart or a reload may still be missing. */
  readonly filed: string;
  /** The files have a line for it. */
  readonly isSet: boolean;
  /** The files have another value, which needs a restart. */
  readonly isPending: boolean;
  /** Whether the setting is a string. Only those can be secrets. */
  readonly isText: boolean;
}

/** A line of pg_hba.conf. */
export interface AccessRule {
  readonly place: string;
  readonly type: string;
  readonly databases: readonly string[];
  readonly users: readonly string[];
  readonly address: string | null;
  readonly netmask: string | null;
  readonly method: string;
  /** Without the values that may be secret. */
  readonly options: readonly string[];
  /** A hash of the options with all their values. */
  readonly digest: string;
}

/** A line of pg_ident.conf. */
export interface NameMapping {
  readonly place: string;
  readonly map: string;
  readonly systemUser: string;
  readonly role: string;
}

/**
 * The lines of pg_hba.conf or pg_ident.conf. koi tracks which are loaded, since PostgreSQL's views show only the files.
 */
export interface RuleFile<Line> {
  readonly file: string;
  readonly loaded: readonly Line[];
  /** What a reload would leave in force. A takeover reloads. */
  readonly next: readonly Line[];
}

/** The version of the library that sorts texts, as the catalog has recorded it and as this host has it. */
export interface CollationVersions {
  readonly recorded: string | null;
  readonly actual: string | null;
}

export interface ProfileDatabase extends CollationVersions {
  readonly name: string;
  readonly locales: readonly string[];
}

/** The description of one server: its settings, access rules, certificates and installed software. */
export interface Profile extends Certificates {
  /** The major version. */
  readonly version: number;
  readonly settings: readonly ProfileSetting[];
  readonly access: RuleFile<AccessRule>;
  readonly mappings: RuleFile<NameMapping>;
  /** The control files, with their default versions. */
  readonly extensions: readonly { readonly name: string; readonly version: string }[];
  readonly libraryDirectory: string;
  readonly libraries: readonly string[];
  /** The host's locales, and the versions of its C library and of ICU. */
  readonly locales: readonly string[];
  readonly sorters: string;
  readonly databases: readonly ProfileDatabase[];
  /** The locales of databases that the server has failed to load. */
  readonly unusableLocales: readonly string[];
  /** The addresses in listen_addresses that the server has skipped, except the hosts' own. */
  readonly unboundAddresses: readonly string[];
  /** Whether the host's files list only loopback, so that koi adds the other addresses. 0.3.0 does not say that. */
  readonly isLocalOnly?: boolean | undefined;
}

/** A profile with its host. */
export interface HostProfile extends Profile {
  readonly host: Member;
}

/** The two profiles that a standby compares. */
export interface ProfilePair {
  readonly here: HostProfile;
  readonly primary: HostProfile;
  /** The addresses to which the group's services send clients. */
  readonly clientAddresses?: readonly string[];
}

/** One reading of a file of rules. The server refuses the whole file if it has a mistake. */
export interface RuleReading<Line> {
  readonly file: string;
  readonly lines: readonly Line[];
  readonly hasMistake: boolean;
}

/**
 * Returns which lines of pg_hba.conf or pg_ident.conf are loaded, and which a reload would leave in force, after a new
 * reading of the file. Without an earlier state, the file is the best guess at the loaded rules.
 */
export function ruleFileAfter<Line>(
  before: RuleFile<Line> | undefined,
  { file, lines, hasMistake }: RuleReading<Line>,
  hasReloaded: boolean,
): RuleFile<Line> {
  const loaded = before === undefined || (hasReloaded && !hasMistake) ? lines : before.loaded;
  return { file, loaded, next: hasMistake ? loaded : lines };
}

/**
 * Returns a library's name without quotes, `$libdir/` and `.so`, as a list of preloaded libraries or a function's
 * definition may have them.
 */
export function libraryName(written: string): string {
  return written.trim().replace(/^"?(\$libdir\/)?|(\.so)?"?$/g, '');
}
