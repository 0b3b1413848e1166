// Parses the configuration files of MariaDB and MySQL, and classifies their settings for a copy to another host.
import {
  commentLine,
  type Line,
  type Syntax,
  splitLines,
} from '../../configuration/core/configuration-tree.ts';
import type { SettingKind, SettingRules } from '../../configuration/core/kept-settings.ts';
import { shownValue } from '../../configuration/core/line-difference.ts';

/** The section of mysqld-auto.cnf whose variables MySQL encrypts with a key of the host. */
const SENSITIVE = 'mysql_sensitive_variables';

/** The patterns of the settings that belong to one host. */
const OF_ONE_HOST = [
  'server_(id|uuid)|gtid_domain_id|auto_increment_offset|report_(host|port)|user|(super_)?read_only',
  '(base|data|tmp|plugin_|lc_messages_|character_sets_|(slave|replica)_load_tmp|innodb_tmp)dir',
  '(mysqlx_)?socket|pid_file|log_error|(general_log|slow_query_log|log_slow_query)_file|log_basename',
  '((skip|disable)_)?log_bin|log_bin_index|relay_log(_index)?|(master|relay_log)_info_file',
  'innodb_(data_home_dir|log_group_home_dir|undo_directory)|aria_log_dir_path|secure_file_priv',
  '(admin|mysqlx_bind)_address|wsrep_node_.*',
  SENSITIVE,
];

const OWN_SETTING = new RegExp(`^(${OF_ONE_HOST.join('|')})$`);

const OF_THE_DATA = /^(lower_case_table_names|innodb_(page_size|data_file_path|undo_tablespaces))$/;

const FILES =
  /^((admin_|mysqlx_)?ssl_(ca|capath|cert|key|crl|crlpath)|init_file|file_key_management_filename)$/;

const SERVER_HEADING = /^\[(mysqld|server|mariadbd?|client-server|galera|mysql_\w+)(-[\d.]+)?\]$/;

function kindOf(name: string): SettingKind {
  if (OWN_SETTING.test(name)) return 'host';
  if (OF_THE_DATA.test(name)) return 'data';
  if (name === 'bind_address') return 'address';
  return FILES.test(name) ? 'file' : 'shared';
}

export const MYSQL_RULES: SettingRules = { kindOf };

/** Whether a line of an option file is in a group that the server reads, such as [mysqld]. */
export function isForServer({ heading = '' }: Line): boolean {
  return SERVER_HEADING.test(heading);
}

function shownOption(name: string, value: string): string {
  return value === '' ? name : `${name} = ${shownValue(name, value)}`;
}

/** Parses one line of an option file. A comment may start in the middle of a line, but not within quotes. */
function optionLine(text: string): Line {
  const [, directive, path = ''] = /^\s*!(include(?:dir)?)[ \t]+(.*\S)/s.exec(text) ?? [];
  if (directive !== undefined) {
    const takes = (name: string) => name.endsWith('.cnf');
    const include = { path, syntax: OPTIONS, ...(directive === 'includedir' && { takes }) };
    const name = `!${directive}`;
    return { text, name, value: path, shown: `${name} ${path}`, includes: [include] };
  }
  if (/^\s*([#;[]|$)/.test(text)) return commentLine(text);
  const [option = ''] = /^(?:"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[^#])*/s.exec(text) ?? [];
  const [written = '', ...rest] = option.split('=');
  const name = written
    .trim()
    .toLowerCase()
    .replaceAll('-', '_')
    .replace(/^loose_/, '');
  const value = rest
    .join('=')
    .trim()
    .replace(/^(["'])(.*)\1$/s, '$2');
  const shown = shownOption(name.split(/\s/)[0] ?? '', value);
  return { text, name: name || '=', value, shown };
}

/** my.cnf, and what it includes. */
export const OPTIONS: Syntax = {
  needsAbsolutePaths: true,
  linesIn(text) {
    let heading: string | undefined;
    return splitLines(text).map((one) => {
      const group = /^\s*\[([^\]]*)\]/.exec(one)?.[1];
      if (group !== undefined) heading = `[${group.trimEnd().toLowerCase()}]`;
      return { ...optionLine(one), ...(heading && { heading }) };
    });
  },
};

function entriesOf(value: unknown): readonly (readonly [string, unknown])[] {
  return typeof value === 'object' && value !== null ? Object.entries(value) : [];
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text.trim() || '{}');
  } catch {
    // The parser's message would quote the file.
    throw new Error(
      'mysqld-auto.cnf is not valid JSON: remove it, and repeat your SET PERSIST statements',
    );
  }
}

/** mysqld-auto.cnf, which SET PERSIST writes. Each variable stands for a line, and its section for the heading. */
export const PERSISTED: Syntax = {
  linesIn(text) {
    const sections = entriesOf(parsed(text));
    if (sections.some(([name, version]) => name === 'Version' && version !== 2))
      throw new Error(
        'mysqld-auto.cnf has an unknown format: run any SET PERSIST statement to rewrite it',
      );
    return sections.flatMap(([section, variables]) =>
      entriesOf(variables).map(([variable, entry]) => {
        const name = section === SENSITIVE ? SENSITIVE : variable;
        const value = `${entriesOf(entry).find(([key]) => key === 'Value')?.[1] ?? ''}`;
        const text = `${JSON.stringify(variable)}:${JSON.stringify(entry)}`;
        return { text, name, value, shown: shownOption(name, value), heading: `[${section}]` };
      }),
    );
  },
  textOf(lines) {
    const variables = lines.filter(({ name }) => name !== '');
    const sections = [...Map.groupBy(variables, ({ heading = '' }) => heading.slice(1, -1))].map(
      ([section, all]) => `${JSON.stringify(section)}:{${all.map(({ text }) => text).join()}}`,
    );
    return `{${['"Version":2', ...sections].join()}}`;
  },
};

/**
 * Normalizes an option's value for a comparison with the running server's: a size becomes bytes, a boolean 1 or 0, and
 * any other value a sorted list in lower case.
 */
export function plainValue(value: string): string {
  const [, digits, unit = ''] = /^(\d+(?:\.\d+)?)([kmgt]?)$/i.exec(value) ?? [];
  if (digits !== undefined)
    return `${Number(digits) * 1024 ** (unit === '' ? 0 : 'kmgt'.indexOf(unit.toLowerCase()) + 1)}`;
  if (/^(on|true|)$/i.test(value)) return '1';
  if (/^(off|false)$/i.test(value)) return '0';
  return value
    .toLowerCase()
    .split(/\s*,\s*/)
    .toSorted()
    .join();
}
