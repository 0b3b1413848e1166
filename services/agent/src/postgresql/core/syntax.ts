// Parses and classifies the lines of PostgreSQL's configuration files, for their copy to another host.
import {
  commentLine,
  type Include,
  type Line,
  type Syntax,
  splitLines,
} from '../../configuration/core/configuration-tree.ts';
import type { SettingKind, SettingRules } from '../../configuration/core/kept-settings.ts';
import { HIDDEN, shownValue } from '../../configuration/core/line-difference.ts';
import { withOwnRules } from './access-rules.ts';
import { includesInRules } from './rule-includes.ts';
import { INCLUDES, parametersIn } from './upgrade-configuration.ts';

const KOI_RULES = "koi's rules";
const RULE = 'access rule:';
const UNREADABLE = 'unreadable line:';

const OF_ONE_HOST = [
  'data_directory|(hba|ident|external_pid)_file|unix_socket_directories|log_directory',
  'cluster_name|bonjour_name|primary_(conninfo|slot_name)|promote_trigger_file',
  'recovery_(target.*|min_apply_delay)|synchronous_standby_names|synchronized_standby_slots',
  KOI_RULES,
];

const OWN_SETTING = new RegExp(`^(${OF_ONE_HOST.join('|')})$`);

/**
 * Patterns for the lines that initdb and Debian's pg_createcluster write. Any value matches where it depends on the
 * host.
 */
const DEFAULTS = [
  'max_connections=100|shared_buffers=128MB|max_wal_size=1GB|min_wal_size=80MB',
  'autovacuum_worker_slots=16|include_dir=conf.d|log_line_prefix=%m \\[%p\\] (%q%u@%d )?',
  '(port|ssl|ssl_(cert|key)_file|dynamic_shared_memory_type|(log_)?timezone|datestyle|lc_\\w+)=.*',
  'default_text_search_config=.*|password_encryption=.*|log_file_mode=0640',
  // Red Hat's family.
  'log_destination=stderr|logging_collector=on|log_filename=postgresql-%a.log',
  'log_rotation_age=1d|log_rotation_size=0|log_truncate_on_rotation=on',
  `${RULE}=(local (all|replication) (all|postgres)|host (all|replication) all (127.0.0.1/32|::1/128)) [\\w-]+`,
];

const DEFAULT_LINE = new RegExp(`^(${DEFAULTS.join('|')})$`);

/** Extensions whose settings may be shown. Any other name with a dot may be an application's, and its value a key. */
const PUBLIC_PREFIX = /^(pg_stat_statements|auto_explain|cron|pgaudit|timescaledb|plpgsql)\./;

function kindOf(name: string): SettingKind {
  if (OWN_SETTING.test(name)) return 'host';
  if (name === 'listen_addresses') return 'address';
  return /^ssl_\w+_(file|dir)$/.test(name) ? 'file' : 'shared';
}

export const POSTGRES_RULES: SettingRules = {
  kindOf,
  isDefault: ({ name, value }) => DEFAULT_LINE.test(`${name}=${value}`),
};

/** Returns a setting's value for display, hidden as far as it may be a secret. */
export function shownSetting(name: string, value: string): string {
  const isForeign = name.includes('.') && !PUBLIC_PREFIX.test(name);
  return isForeign && !/^(on|off|true|false|-?\d{0,6})$/.test(value)
    ? HIDDEN
    : shownValue(name, value);
}

function includeOf(name: string, path: string, syntax: Syntax): Include {
  return name === 'include_dir'
    ? { path, syntax, takes: (entry) => /^[^.].*\.conf$/s.test(entry) }
    : { path, syntax, isOptional: name === 'include_if_exists' };
}

function isRemark(text: string): boolean {
  return /^[ \t\r]*(#|$)/.test(text);
}

function settingLine(text: string): Line {
  if (isRemark(text)) return commentLine(text);
  const [parameter] = parametersIn(text);
  if (parameter === undefined) return { text, name: UNREADABLE, value: text, shown: HIDDEN };
  const { name, value } = parameter;
  const line = { text, name, value, shown: `${name} = ${shownSetting(name, value) || "''"}` };
  return INCLUDES.includes(name) ? { ...line, includes: [includeOf(name, value, SETTINGS)] } : line;
}

/** postgresql.conf, postgresql.auto.conf, and what they include. */
export const SETTINGS: Syntax = { linesIn: (text) => splitLines(text).map(settingLine) };

/**
 * Returns a rule for display, without secret options: those of LDAP and RADIUS have passwords. A list may continue
 * after a space, so the rest of the line is hidden.
 */
function shownRule(rule: string): string {
  return rule.replace(/(?<= )(?!(?:map|clientcert|clientname)=)("?\w+=).*/s, `$1${HIDDEN}`);
}

function ruleLine(text: string): Line {
  const [written = ''] = /^(?:"[^"]*"|[^#])*/.exec(text.replace(/\\\r*\n/g, '')) ?? [];
  const words = written.match(/(?:"[^"]*"|[^ \t\r])+/g) ?? [];
  if (words.length === 0) return commentLine(text);
  const value = words.join(' ');
  if (withOwnRules(text, []).trim() === '')
    return { text, name: KOI_RULES, value: '', shown: value, isFirst: true };
  const [first = ''] = words;
  const kind = words.length === 2 && INCLUDES.includes(first) ? first : 'include';
  const includes = includesInRules(text).map((path) => includeOf(kind, path, ACCESS_RULES));
  const line = { text, name: RULE, value, shown: shownRule(value) };
  return includes.length === 0 ? line : { ...line, includes };
}

/** pg_hba.conf, pg_ident.conf, and the lists of names that they include. A backslash at its end continues a line. */
export const ACCESS_RULES: Syntax = {
  linesIn: (text) => splitLines(text, /(?<!\\\r*)\n/).map(ruleLine),
};
