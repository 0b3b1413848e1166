// Recognises the files that are only valid together with their neighbours. Mixing two hosts' versions of them damages
// a database, a repository or a mailbox, even if no file is replaced.
import { headerOf, namesIn, openBelow, statusOf } from '../own-host/user-files.ts';

const SQLITE_HEADER = 'SQLite format 3\0';

/** The headers of a write-ahead log in both byte orders, and of a rollback journal. */
const SQLITE_LOG_HEADERS = [
  '\x37\x7f\x06\x82',
  '\x37\x7f\x06\x83',
  '\xd9\xd5\x05\xf9\x20\xa1\x63\xd7',
];

const REPOSITORY_PARTS = ['HEAD', 'objects', 'refs'];

const MAILBOX_INDEXES = [
  /^dovecot(\.(list\.|map\.)?index|\.mailbox\.log|-uidlist|-uidvalidity|-keywords)/,
  /^courier(imapuiddb|imapkeywords|pop3dsizelist)/,
  /^cyrus\.(index|header|cache|expunge|squat|annotations)/,
];

/** Cyrus and Dovecot's dbox name their mails by numbers that the index hands out. */
const NUMBERED_MAIL = /^(\d+\.|[um]\.\d+)$/;

/**
 * If `name` is a part of a SQLite database in one of these directories, returns all names that its parts can have, with
 * the database itself last. SQLite applies any log that it finds next to a database, even that of another version.
 */
export function databasePartsOf(
  name: string,
  directories: readonly string[],
): readonly string[] | undefined {
  const begins = (file: string, headers: readonly string[]) =>
    directories
      .map((directory) => headerOf(`${directory}/${file}`))
      .some((found) => headers.some((header) => found.startsWith(header)));
  const database = begins(name, [SQLITE_HEADER])
    ? name
    : name.replace(/(?<=.)-(wal|shm|journal)$/, '');
  const logs = ['-wal', '-shm', '-journal'].map((suffix) => database + suffix);
  const isDatabase =
    /.-(wal|shm)$/.test(name) ||
    begins(database, [SQLITE_HEADER]) ||
    logs.some((log) => begins(log, SQLITE_LOG_HEADERS));
  return isDatabase ? [...logs, database] : undefined;
}

/** Whether merging the directory `copy` into `live` would mix two versions of a Git repository. */
export function mixesRepositories(live: string, copy: string, below: string): boolean {
  const partsIn = (path: string) => REPOSITORY_PARTS.filter((name) => statusOf(`${path}/${name}`));
  const present = partsIn(live).length;
  const all = REPOSITORY_PARTS.length;
  return (
    present === all || (present > 0 && (below.endsWith('.git') || partsIn(copy).length === all))
  );
}

/**
 * Returns a test for whether a name in a live directory belongs to a mailbox's index, or to a mail that the index has
 * numbered.
 */
export function mailboxPartsIn(names: readonly string[]): (name: string) => boolean {
  const isIndex = (name: string) => MAILBOX_INDEXES.some((pattern) => pattern.test(name));
  const hasIndex = names.some(isIndex);
  return (name) => isIndex(name) || (hasIndex && NUMBERED_MAIL.test(name));
}

/** Returns the part of a mail's name that stays when its flags change, or when it moves from `new` to `cur`. */
export function mailIdOf(name: string): string {
  return name.replace(/[:,].*/s, '');
}

/** Returns the path of each mail in a maildir by its id, or nothing if the directory is not a maildir. */
export function mailsIn(directory: string): ReadonlyMap<string, string> {
  const mails = new Map<string, string>();
  // In this order, a mail that a client is just moving is seen at least once.
  for (const folder of ['new', 'cur']) {
    using open = openBelow(directory, folder);
    if (open === undefined) return new Map();
    for (const name of namesIn(open.path)) mails.set(mailIdOf(name), `/${folder}/${name}`);
  }
  return mails;
}
