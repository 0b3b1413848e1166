// The options in a server's configuration. The server itself has read the files, with their groups, includes and
// quotes: this only follows its rules for names.

export interface ServerOption {
  /** The option's name as the administrator has written it. */
  readonly written: string;
  /** The normalized name: in lower case, with dashes, and without `loose-`. */
  readonly name: string;
  readonly value: string;
}

/** Parses the options in the output of the server's `--print-defaults`, whose first line is a title. */
export function optionsIn(output: string): readonly ServerOption[] {
  const words = output
    .slice(output.indexOf('\n'))
    .replace(/ ?\n$/, '')
    .split(/\s--(?=\w)/);
  return words.slice(1).map((word) => {
    const [written = '', ...rest] = word.split('=');
    const name = written
      .toLowerCase()
      .replaceAll('_', '-')
      .replace(/^loose-/, '');
    return { written, name, value: rest.join('=') };
  });
}

/**
 * The shortest prefix that counts as an option's name, since MariaDB accepts abbreviations. No other option of this
 * length is a prefix of one that koi asks for.
 */
const ABBREVIATION_MIN = 12;

/** Returns the last option with the name `full` or an abbreviation of it, or undefined if there is none. */
export function optionNamed(
  options: readonly ServerOption[],
  full: string,
): ServerOption | undefined {
  return options.findLast(
    ({ name }) => name === full || (name.length >= ABBREVIATION_MIN && full.startsWith(name)),
  );
}

const FILTER = /^(binlog-(do|ignore)|replicate-(do|ignore|wild|rewrite))/;

/**
 * Returns a replication filter or skip-errors option, with which a standby would not get all changes. Undefined if
 * there is none.
 */
export function filterIn(options: readonly ServerOption[]): ServerOption | undefined {
  const skips = ['slave', 'replica'].map((word) => optionNamed(options, `${word}-skip-errors`));
  return (
    options.find(({ name }) => FILTER.test(name)) ??
    skips.find((option) => option !== undefined && !/^(off)?$/i.test(option.value))
  );
}

/**
 * Whether the options turn the binary log off, as `skip-log-bin` does. With --help, MariaDB then shows a log named 0,
 * which it would not write.
 */
export function turnsLogOff(options: readonly ServerOption[]): boolean {
  const last = options.findLast(({ name }) => /^((skip|disable)-)?log-bin$/.test(name));
  return last !== undefined && last.name !== 'log-bin';
}

/** Whether the options turn the binary log on without naming it, so that the server names it after the host. */
export function leavesLogUnnamed(options: readonly ServerOption[]): boolean {
  const isNamed = Boolean(optionNamed(options, 'log-basename')?.value);
  return !isNamed && !turnsLogOff(options) && optionNamed(options, 'log-bin')?.value === '';
}

const EXPIRIES = ['binlog-expire-logs-seconds', 'expire-logs-days'];

/**
 * Returns the command-line options for the size and expiry of logs that koi adds unless the configuration has them.
 * `hasLog`: the server has a binary log without koi.
 */
export function defaultOptions(
  options: readonly ServerOption[],
  hasLog: boolean,
): readonly string[] {
  const unless = (names: readonly string[], value: string) =>
    names.some((name) => optionNamed(options, name)) ? [] : [`--${names[0]}=${value}`];
  return [
    // A primary reads a log from its beginning for each standby that connects, while commits wait.
    ...unless(['max-binlog-size'], '64M'),
    // koi reads the relay log at each start.
    ...unless(['max-relay-log-size'], '16M'),
    // MariaDB would keep the log for ever. MySQL has these 30 days by default.
    ...(hasLog ? [] : unless(EXPIRIES, '2592000')),
  ];
}

/**
 * Returns the warning that creating triggers and functions needs SUPER once koi turns the binary log on. Undefined if
 * the log is on already (`hasLog`), or if log_bin_trust_function_creators is on.
 */
export function logWarning(options: readonly ServerOption[], hasLog: boolean): string | undefined {
  const trust = optionNamed(options, 'log-bin-trust-function-creators')?.value ?? 'off';
  if (hasLog || /^(1|on|true|)$/i.test(trust)) return undefined;
  return (
    'koi turns on the binary log, after which only users with SUPER can create triggers and functions. ' +
    'If your applications create them, set log_bin_trust_function_creators = 1 on all hosts'
  );
}

/** The files of InnoDB's system tablespace. */
export function systemFilesIn(options: readonly ServerOption[]): readonly string[] {
  const list = optionNamed(options, 'innodb-data-file-path')?.value || 'ibdata1';
  return list.split(';').map((file) => file.replace(/:.*/, ''));
}

const INNODB_PLACES = ['data-home-dir', 'log-group-home-dir', 'undo-directory'];

/**
 * Returns an option that puts InnoDB's files outside the data directory, or undefined if there is none. A copy has
 * these files in the data directory.
 */
export function outsideOption(
  options: readonly ServerOption[],
  isDataDirectory: (path: string) => boolean,
): ServerOption | undefined {
  const places = INNODB_PLACES.map((name) => optionNamed(options, `innodb-${name}`));
  const isOutside = (file: string) => !isDataDirectory(file.replace(/[^/]*$/, ''));
  return systemFilesIn(options).some(isOutside)
    ? optionNamed(options, 'innodb-data-file-path')
    : places.find((option) => option !== undefined && !isDataDirectory(option.value));
}

/**
 * Returns the file name for the value of an option such as `relay_log_index`: adds `.index` unless the value has an
 * extension. Unlike the server's variable, it keeps any extension.
 */
export function indexNamed(value: string): string {
  return /\.[^/]*$/.test(value) ? value : `${value}.index`;
}
