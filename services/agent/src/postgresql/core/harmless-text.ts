// Filters PostgreSQL's messages. Anybody can read the checks, and a message may quote any part of a
// password, a connection string or a command. So only parts that are known to be harmless are kept.

/** PostgreSQL's own words have no other characters. A value starts with a quotation mark, in any language. */
const WORDS = '[A-Za-z0-9 _,.:;()/+-]';

/** In quotation marks after these words stands the name of a file, a setting or a server. */
const NOUNS = 'file|directory|library|parameter|socket|server at';
const NAME = String.raw`(?<=\b(?:${NOUNS}) )"(?:/[^"\n]*|[\w/.:$+-]+)"|(?<=\buser )"(?:koi|postgres)"`;

const HARMLESS_START = new RegExp(`^(?:${WORDS}|${NAME})*`);

/** The first of these in a line of the server's log is its kind. A line that starts with a tab continues another. */
const LOG_LINE =
  /^(?!\t).*?\b(DEBUG|LOG|INFO|NOTICE|WARNING|ERROR|FATAL|PANIC|DETAIL|HINT|QUERY|CONTEXT|STATEMENT): {2}(.*)$/;

/**
 * Cuts a message of PostgreSQL off before the first quoted value, which may be a secret, and appends "…". Names of
 * files and settings stay. The rest is dropped, since the value may contain quotes itself.
 */
export function harmlessPart(message: string): string {
  const [start = ''] = HARMLESS_START.exec(message) ?? [];
  return start === message ? message : `${start}…`;
}

function messagesIn(log: string, kinds: readonly string[]): readonly string[] {
  return log.split('\n').flatMap((line) => {
    const [, kind = '', message = ''] = LOG_LINE.exec(line) ?? [];
    return kinds.includes(kind) ? [harmlessPart(message)] : [];
  });
}

/**
 * Returns the FATAL and PANIC messages in a server's log, each cut off before any quoted value. They show why its
 * processes have ended. An ERROR concerns a client's statement, and may have any text.
 */
export function fatalMessagesIn(log: string): readonly string[] {
  return messagesIn(log, ['FATAL', 'PANIC']);
}

/**
 * Returns why `postgres -C` has failed, from its standard error and without quoted values. It logs each mistake, or
 * prints one line if it cannot read the file.
 */
export function configurationMistakesIn(errors: string): string {
  return messagesIn(errors, ['LOG', 'FATAL']).join('; ') || harmlessPart(errors);
}

/**
 * Returns the part of pg_rewind's standard error that is safe to show: its own lines, and the fatal messages of the
 * server that it has run. Those lose their quoted values, since that server reads the host's configuration.
 */
export function rewindMessagesIn(errors: string): string {
  const own = errors.split('\n').filter((line) => line.startsWith('pg_rewind: '));
  return [...fatalMessagesIn(errors), ...own].join('\n') || harmlessPart(errors);
}
