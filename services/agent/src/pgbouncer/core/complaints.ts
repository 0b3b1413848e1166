// Which of PgBouncer's words koi may repeat. PgBouncer quotes parts of the lines that it refuses, any such part may be
// a password, and everybody can read koi's checks. So koi repeats only the words that are known to be harmless.
import type { IniLine } from './ini.ts';

/** Patterns for complaints that contain no secret. Only the part that matches is repeated. */
const HARMLESS = [
  /^syntax error in (configuration|connection string|user settings)/,
  /^(unrecognized (connection|user) parameter|invalid (port|pool mode)|unknown section)/,
  // All of PgBouncer's longer names have this form, and a password in base64 has not.
  /^unknown parameter(: pgbouncer\/[a-z]+(_[a-z]+)+$)?/,
  /^load_init_file: (value without section|main section missing)/,
  /^database name "pgbouncer" is reserved/,
  /^(broken auth file|(username|password) too long in auth file)/,
  /^hba line \d+: (unsupported method(: buf=[a-z][a-z\d-]{1,13}$)?|[a-z]+( [a-z]+)*)/,
  /^could not parse (hba|ident) config line \d+/,
  // These quote only the names of files, addresses and ciphers.
  /^(could not (open|load)|cannot (listen|open)|failed to (load|parse listen_addr)|TLS setup|tls ).*/,
  /^invalid (client|server)_tls_.*/,
];

const LEFT_OUT =
  'an error that koi hides because it may contain a password (start PgBouncer manually to see it)';

/** A line of PgBouncer's log: time, process ID, level and text. The last two are captured. */
const LOG_LINE = /^\d\S+ \S+ \S+ \[\d+\] ([A-Z]+) (.*)$/s;

/**
 * Returns the part of a PgBouncer error message that is known to contain no password, or a placeholder if the message
 * is unknown.
 */
export function publicComplaint(text: string): string {
  // The name is one that PgBouncer knows, or that of a database or a user.
  const [, name] = /^invalid value .* for parameter (\w+) in configuration /s.exec(text) ?? [];
  if (name !== undefined) return `invalid value for parameter ${name}`;
  return HARMLESS.map((form) => form.exec(text)?.[0]).find(Boolean) ?? LEFT_OUT;
}

/**
 * Extracts the warnings and errors from PgBouncer's output, without parts that may contain a password. Fatal errors are
 * kept whole, since they quote no line.
 */
export function complaintsIn(output: string): readonly string[] {
  const lines = output.split('\n').filter((line) => line !== '');
  const logged = lines.flatMap((line) => {
    const [, level, text = ''] = LOG_LINE.exec(line) ?? [];
    return level === undefined ? [] : [{ level, text }];
  });
  // Without any log line, the program has not got as far as reading its files.
  if (logged.length === 0) return lines.filter((line) => !line.includes('='));
  return logged.flatMap(({ level, text }) => {
    if (level === 'FATAL') return [text];
    return level === 'WARNING' || level === 'ERROR' ? [publicComplaint(text)] : [];
  });
}

/**
 * Returns a message with the FILE:LINE that PgBouncer has refused and its complaint, or undefined if `output` names no
 * line. `lines` are those of the file that PgBouncer has read.
 */
export function refusedLineIn(output: string, lines: readonly IniLine[]): string | undefined {
  const [, number] = / ERROR .* in configuration \(.*:(\d+)\)/.exec(output) ?? [];
  const line = lines[Number(number) - 1];
  if (line === undefined) return undefined;
  const errors = output.split('\n').filter((text) => text.includes(' ERROR '));
  return `${line.place}: ${complaintsIn(errors.join('\n'))[0]}: correct that line`;
}
