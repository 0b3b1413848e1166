// The options in a server's configuration. The server itself has read the files, with their groups, includes and
// quotes: this only follows its rules for names.

export interface ServerOption {
  /** As the administrator has written it. */
  readonly written: string;
  /** With dashes, and without `loose-`. */
  readonly name: string;
  readonly value: string;
}

/** From the output of `--print-defaults`, whose first line is a title. */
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

/** MariaDB accepts the start of a name. No other option is so long a start of one that koi asks for. */
const ABBREVIATION_MIN = 12;

/** The last one counts. */
export function optionNamed(
  options: readonly ServerOption[],
  full: string,
): ServerOption | undefined {
  return options.findLast(
    ({ name }) => name === full || (name.length >= ABBREVIATION_MIN && full.startsWith(name)),
  );
}

const FILTER = /^(binlog-(do|ignore)|replicate-(do|ignore|wild|rewrite))/;

/** The option with which a standby would not get all changes. */
export function filterIn(options: readonly ServerOption[]): ServerOption | undefined {
  const skips = ['slave', 'replica'].map((word) => optionNamed(options, `${word}-skip-errors`));
  return (
    options.find(({ name }) => FILTER.test(name)) ??
    skips.find((option) => option !== undefined && !/^(off)?$/i.test(option.value))
  );
}

/** With --help, MariaDB then shows a log named 0, which it would not write. */
export function turnsLogOff(options: readonly ServerOption[]): boolean {
  const last = options.findLast(({ name }) => /^((skip|disable)-)?log-bin$/.test(name));
  return last !== undefined && last.name !== 'log-bin';
}

const EXPIRIES = ['binlog-expire-logs-seconds', 'expire-logs-days'];

/** The options that koi adds unless the configuration has them. `hasLog`: it has a binary log without koi. */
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

/** What applications can no longer do once koi has turned the binary log on. */
export function logWarning(options: readonly ServerOption[], hasLog: boolean): string | undefined {
  if (hasLog || optionNamed(options, 'log-bin-trust-function-creators')) return undefined;
  return (
    'koi turns the binary log on, and then only users with SUPER can create triggers and functions. ' +
    'If your applications do that, set log_bin_trust_function_creators = 1 on all hosts'
  );
}

/** The files of InnoDB's system tablespace. */
export function systemFilesIn(options: readonly ServerOption[]): readonly string[] {
  const list = optionNamed(options, 'innodb-data-file-path')?.value || 'ibdata1';
  return list.split(';').map((file) => file.replace(/:.*/, ''));
}

const INNODB_PLACES = ['data-home-dir', 'log-group-home-dir', 'undo-directory'];

/** The option that puts files of InnoDB elsewhere. A copy has them in the data directory. */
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

/** The file that an option such as `relay_log_index` names. Unlike the server's variable, it keeps any extension. */
export function indexNamed(value: string): string {
  return /\.[^/]*$/.test(value) ? value : `${value}.index`;
}
