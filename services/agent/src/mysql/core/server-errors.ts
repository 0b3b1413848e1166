// Shortens a server's errors. Their text may repeat any part of a statement, and so a password or a user's
// data, while everybody can read koi's checks. So of such an error koi reports the number, with koi's own words.

const LOCKED = 'timed out waiting for a lock';
const NO_ROOM = 'the disk is full';

const WORDS: ReadonlyMap<number, string> = new Map([
  [1021, NO_ROOM],
  [1032, 'a row is missing'],
  [1045, 'the login was refused'],
  [1062, 'a key already exists'],
  [1146, 'a table is missing'],
  [1205, LOCKED],
  [1290, 'a server option forbids it'],
  [1470, 'a name or the password is too long'],
  [1819, "the password does not satisfy the server's password policy"],
  [3864, 'the hosts have different versions of MySQL'],
  [3865, 'the hosts have different operating systems'],
  [3866, 'the hosts have different platforms'],
  [3870, 'the primary has a plugin that the server receiving the copy does not have'],
  [3873, NO_ROOM],
]);

/** Returns "error NUMBER" for a server's error, followed by koi's own description if it has one. */
export function errorText(number: number): string {
  const words = WORDS.get(number);
  return words === undefined ? `error ${number}` : `error ${number}, ${words}`;
}

/** An error of the clone plugin that only wraps the primary's, whose number has no field of its own. */
const DONOR_ERROR = 3862;

/**
 * Returns the number of the primary's error that a clone error wraps in its `text`. For other errors returns `number`.
 */
export function unwrapCloneErrorNumber(number: number, text: string): number {
  const inner = number === DONOR_ERROR ? /: (\d{4,5}) :/.exec(text)?.[1] : undefined;
  return inner === undefined ? number : Number(inner);
}

/** Lines about a statement of the replication or of the init file. MySQL logs the latter as MY-000061. */
const ABOUT_A_STATEMENT = /\b(Slave|Replica)( SQL|:)|MY-000061|Bootstrap|Query:|\bnear '/;

/**
 * Redacts an `[ERROR]` line of the server's log: returns it without any SQL statement, and without the value of an
 * unknown option.
 */
export function redactLogLine(line: string): string {
  const option = /^.*?unknown variable '[\w.-]*(?==)/.exec(line)?.[0];
  if (option !== undefined) return `${option}'`;
  if (!ABOUT_A_STATEMENT.test(line)) return line;
  const number = /(?:code: (?:MY-0*)?|\[Server\] )(\d{4,5})\b/.exec(line)?.[1];
  const subject = '[ERROR] replication or a statement in the init file failed';
  return number === undefined ? subject : `${subject}: ${errorText(Number(number))}`;
}
